package main

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/cli"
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

// warnOfShortSession warns after a write whose TTL may outlast the session, which takes the key with it.
func (p *writeFlags) warnOfShortSession(cmd *cobra.Command, h *client.HTTP, room string) {
	if p.ttl == 0 || p.lasting || p.bind != "" {
		return
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), 2*time.Second)
	defer cancel()
	life := p.open // the best guess for a caller that may not see the room
	if info, err := h.Room(ctx, room); err == nil {
		if info.Lasting {
			return
		}
		life = time.Duration(cmp.Or(info.IdleMs, info.LingerMs)) * time.Millisecond
	}
	if p.ttl > life {
		cli.PrintLine(cmd.ErrOrStderr(), "warning: the key may be gone before its --ttl, because the room's session "+
			"can end after %v without use; add --lasting to keep it", life)
	}
}
