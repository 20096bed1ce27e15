package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

func lastingFlag(cmd *cobra.Command, lasting *bool) {
	cmd.Flags().BoolVar(lasting, "lasting", false,
		"make the room persistent, and open it if it has no session; use it for backends and cron jobs")
}

func openFlag(cmd *cobra.Command, idle *time.Duration) {
	cmd.Flags().DurationVar(idle, "open", 0,
		"if the room has no session, open a temporary one that is deleted after this long without use")
}

// explainNoSession names the flags that open a room.
func explainNoSession(err error) error {
	if errors.Is(err, client.ErrNoSession) {
		return wire.Errorf(wire.NoSession, "the room has no live session; add --lasting to keep the room and its entries, "+
			"or --open 5m for a room that is deleted after that long without use")
	}
	return err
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

// lookUp returns a room for a hint, or nil if that fails or takes long.
func lookUp(cmd *cobra.Command, h *client.HTTP, name string) *client.RoomInfo {
	ctx, cancel := context.WithTimeout(cmd.Context(), 2*time.Second)
	defer cancel()
	room, _ := h.Room(ctx, name) // the caller may not be allowed to see it
	return room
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
