package commands

import (
	"cmp"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// newLocks makes `conclave locks`.
func newLocks() *cobra.Command {
	var (
		conn  cli.Connection
		store string
		end   bool
		fence uint64
	)
	cmd := &cobra.Command{
		Use:   "locks ROOM [KEY]",
		Short: "Show the holders and waiters of a room's locks, or break a lock",
		Long: `Show the holders of a lock, or of all locks in a room, followed by the waiters in queue
order. UNTIL is when a lease expires unless it is renewed. With --break, the holders of
KEY lose the lock, and the next waiter acquires it. Add the holder's --fence, so that a
late command cannot end the next holder's lock.`,
		Example: `  conclave locks jobs
  conclave locks jobs report --break --fence 42`,
		Args: cobra.RangeArgs(1, 2),
		RunE: changesRooms(&conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
			key, err := optionalKey(args)
			fenced, in := cmd.Flags().Changed("fence"), client.InStore(cmp.Or(store, "default"))
			switch {
			case err != nil:
				return err
			case end && key == "":
				return cli.Usagef("--break needs the KEY of one lock")
			case fenced && !end:
				return cli.Usagef("--fence needs --break")
			case fenced && fence == 0:
				return cli.Usagef("--fence needs a holder's number from the column FENCE, not 0")
			case fenced:
				err := h.BreakFence(cmd.Context(), args[0], key, fence, in)
				return conn.PrintDone(cmd, "broken", key, err)
			case end:
				return conn.PrintDone(cmd, "broken", key, h.Break(cmd.Context(), args[0], key, in))
			}
			prefix := ""
			if store+key != "" {
				prefix = cmp.Or(store, "default") + "/" + key
			}
			locks, err := h.WhoLocks(cmd.Context(), args[0], client.Prefix(prefix))
			if err != nil {
				return err
			}
			locks = slices.DeleteFunc(locks, func(l wire.Lock) bool { return key != "" && l.Key != key })
			return conn.Print(cmd.OutOrStdout(), client.LocksPage{Locks: locks}, func(w io.Writer) { printLocks(w, locks) })
		}),
	}
	conn.Flags(cmd)
	cmd.Flags().StringVar(&store, "store", "", "`name` of the store; default: \"default\" with KEY, all stores without")
	cmd.Flags().BoolVar(&end, "break", false, "take the lock on KEY from its holders")
	cmd.Flags().Uint64Var(&fence, "fence", 0, "with --break, end only the grant with this fencing `token`")
	conn.Completes(cmd, cli.CompleteRooms, cli.CompleteKeys)
	return cmd
}

func printLocks(w io.Writer, locks []wire.Lock) {
	if len(locks) > 0 {
		cli.Row(w, "KEY", "STATE", "USER", "OWNER", "SINCE", "UNTIL", "FENCE", "DATA")
	}
	in := func(ms int64) string { return time.Now().Add(millis(ms)).UTC().Format(time.RFC3339) }
	for _, l := range locks {
		line := func(state, owner string, who wire.Who, rest ...any) {
			owner = peerName(&wire.Peer{Peer: owner, Name: who.Name})
			cli.Row(w, append([]any{path(l.Store, l.Key), state, cli.Cell(cmp.Or(who.User, who.Address)), owner},
				rest...)...)
		}
		for _, h := range l.Holders {
			until := "-"
			if h.ExpiresInMs != nil {
				until = in(*h.ExpiresInMs)
			}
			line(lockState("holds", h.Passive), h.Owner, h.Who, h.Since, until, h.Fence, cli.Cell(shorten(h.Data)))
		}
		if len(l.Holders) == 0 {
			line("delayed", "-", wire.Who{}, "-", known(l.DelayEndsInMs > 0, in(l.DelayEndsInMs)), "-", "-")
		}
		for _, waiter := range l.Queue {
			line(lockState("waits", waiter.Passive), waiter.Owner, waiter.Who, waiter.Since, "-", "-", "-")
		}
	}
}

func lockState(state string, isPassive bool) string {
	if isPassive {
		return state + ",passive"
	}
	return state
}
