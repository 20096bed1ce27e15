package commands

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
)

func lastingFlag(cmd *cobra.Command, lasting *bool) {
	cmd.Flags().BoolVar(lasting, "lasting", false,
		"make the room persistent, and open it if it has no session; use it for backends and cron jobs")
}

// openOption returns the option for --lasting and --open.
func openOption(lasting bool, idle time.Duration) client.RequestOption {
	if lasting {
		return client.OpenLasting()
	}
	return client.OpenSession(idle)
}

// withSession adds the option for --session, if that flag was given. O is any kind of option that it can be.
func withSession[O any](session string, opts ...O) []O {
	if option, ok := client.InSession(session).(O); ok && session != "" {
		return append(opts, option)
	}
	return opts
}

// lookUp returns a room for a warning or a hint, or nil if that fails or takes long.
func lookUp(cmd *cobra.Command, h *client.HTTP, name string) *client.RoomInfo {
	ctx, cancel := context.WithTimeout(cmd.Context(), 2*time.Second)
	defer cancel()
	room, _ := h.Room(ctx, name) // the caller may not be allowed to see it
	return room
}

// isAttended reports whether a person reads the warnings. Otherwise they would cost scripts a request, and cron a mail.
func isAttended(cmd *cobra.Command) bool {
	asJSON, _ := cmd.Flags().GetBool("json")
	return !asJSON && cli.IsTerminal(cmd.ErrOrStderr())
}

// deletion says when a room is deleted, and how to prevent that. It returns "" for a room that stays.
func deletion(r *client.RoomInfo) string {
	when := r.EndsAt + " unless it is written to"
	switch {
	case r.Lasting && r.SilenceMs == 0, r.StartedAt == "": // the latter hides its settings from this caller
		return ""
	case !r.Lasting && (r.Counts.Peers > 0 || r.IdleMs == 0) && r.EndsAt == "":
		when = fmt.Sprintf("%v after its last peer has left", millis(r.LingerMs))
	case !r.Lasting && r.EndsAt != "":
		when = r.EndsAt + " unless it is in use"
	case r.EndsAt == "":
		when = cli.FormatSilence(millis(cmp.Or(r.SilenceMs, r.IdleMs))) + " after its last use"
	}
	return when + "; to keep it: conclave room open " + cli.ShellWords(r.Room) + " --silence never"
}

// warnOfDeletion follows a command with --lasting, whose user expects the room to stay.
func warnOfDeletion(cmd *cobra.Command, h *client.HTTP, name string) {
	if !isAttended(cmd) {
		return
	}
	if room := lookUp(cmd, h, name); room != nil && deletion(room) != "" {
		cli.PrintLine(cmd.ErrOrStderr(), "warning: the room will be deleted: %s", deletion(room))
	}
}

// warnAfterWrite warns if the room may take the key with it sooner than the writer expects.
func (p *writeFlags) warnAfterWrite(cmd *cobra.Command, h *client.HTTP, name string, rev uint64) {
	if p.lasting {
		warnOfDeletion(cmd, h, name)
		return
	}
	hasTTL, mayOpen := p.ttl != 0 && p.bind == "", isAttended(cmd) && !cmd.Flags().Changed("open")
	if !hasTTL && !mayOpen {
		return
	}
	life, opened := p.open, false // the best guess for a caller that may not see the room
	if room := lookUp(cmd, h, name); room != nil {
		if room.Lasting {
			return
		}
		life = millis(cmp.Or(room.IdleMs, room.LingerMs))
		opened = strings.HasPrefix(room.Session+"-", "s"+strconv.FormatUint(rev, 36)+"-") // it names its first revision
	}
	switch {
	case hasTTL && p.ttl > life:
		cli.PrintLine(cmd.ErrOrStderr(), "warning: the key may be gone before its --ttl, because the room's session "+
			"can end after %v without use; add --lasting to keep it", life)
	case mayOpen && opened:
		cli.PrintLine(cmd.ErrOrStderr(), "warning: this opened a temporary room, which is deleted after %v without a "+
			"write, or after its last peer; add --lasting to keep it", life)
	}
}
