package commands

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/roomfile"
)

// openRoom opens a room. If it is open already, stderr says which flags have changed nothing. That is no error:
// programs open a room to be sure that it is there.
func openRoom(cmd *cobra.Command, h *client.HTTP, name string, opts []client.OpenOption) (*client.RoomInfo, error) {
	room, opened, err := h.EnsureRoom(cmd.Context(), name, opts...)
	if err != nil {
		return nil, err
	}
	var kept []string
	remedy := ""
	if asked, _ := cmd.Flags().GetString("profile"); asked != "" && asked != room.Profile {
		kept = append(kept, fmt.Sprintf("profile %s (not %s)", room.Profile, asked))
		remedy = roomfile.HowToRaise(cmd.Context(), h, room, asked)
	}
	for _, has := range []struct {
		flag string
		ms   int64
	}{{"grace", room.GraceMs}, {"linger", room.LingerMs}, {"idle", room.IdleMs}} {
		asked, _ := cmd.Flags().GetDuration(has.flag)
		given := cmd.Flags().Changed(has.flag) && (has.flag != "idle" || asked != 0)
		if given && (asked-millis(has.ms)).Abs() >= time.Millisecond {
			kept = append(kept, fmt.Sprintf("%s %v (not %v)", has.flag, millis(has.ms), asked))
		}
	}
	stores, _ := cmd.Flags().GetString("stores")
	if stores != "" && !opened {
		kept = append(kept, "its content (not --stores)")
	}
	if len(kept) > 0 {
		cli.PrintLine(cmd.ErrOrStderr(), "warning: the room was open already, and keeps %s%s",
			strings.Join(kept, ", "), remedy)
	}
	return room, nil
}
