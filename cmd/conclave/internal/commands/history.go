package commands

import (
	"cmp"
	"errors"
	"io"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// newHistory makes `conclave history`.
func newHistory() *cobra.Command {
	var (
		conn cli.Connection
		q    client.HistoryQuery
	)
	cmd := &cobra.Command{
		Use:   "history ROOM [KEY]",
		Short: "Show who recently changed or deleted keys",
		Long: `Show who changed or deleted a key, or any key of a room, oldest first. A node keeps
about a megabyte of a room's events, or as much as the room has if that is more, until
the room has been inactive for ten minutes or the node restarts. For an inactive
persistent room, it keeps the last 16 KiB.`,
		Example: `  conclave history demo seat`,
		Args:    cobra.RangeArgs(1, 2),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) (err error) {
			if q.Key, err = optionalKey(args); err != nil {
				return err
			}
			history, err := h.History(cmd.Context(), args[0], q)
			if errors.Is(err, client.ErrNoSession) {
				return wire.Errorf(wire.NoSession, "the room has no session, and a history ends with its session")
			}
			if err != nil {
				return err
			}
			if q.Key != "" && len(history.Events) == 0 {
				cli.PrintLine(cmd.ErrOrStderr(), "no changes of this key in the store %s", cmp.Or(q.Store, "default"))
			}
			return conn.Print(cmd.OutOrStdout(), history, func(w io.Writer) { printHistory(w, history) })
		}),
	}
	conn.Flags(cmd)
	f := cmd.Flags()
	f.StringVar(&q.Store, "store", "", "`name` of the store; default: \"default\" with KEY, all stores without")
	f.IntVar(&q.Limit, "limit", 100, "the `number` of changes, at most 1000; a transaction is always shown whole")
	f.Uint64Var(&q.Before, "before", 0, "only changes before this `revision`")
	conn.Completes(cmd, cli.CompleteRooms, cli.CompleteKeys)
	return cmd
}

// optionalKey returns KEY of the arguments ROOM [KEY]. An empty one may be a variable of a script that is not set.
func optionalKey(args []string) (string, error) {
	switch {
	case len(args) < 2:
		return "", nil
	case args[1] == "":
		return "", cli.Usagef("KEY is empty")
	}
	return args[1], nil
}

func printHistory(w io.Writer, h *wire.History) {
	if len(h.Events) > 0 {
		cli.Row(w, "REV", "AT", "KEY", "CHANGE", "USER", "BY", "VALUE")
	}
	for _, e := range h.Events {
		change, by := e.Type, wire.By{}
		if e.Reason != "" {
			change = e.Reason
		}
		if e.By != nil {
			by = *e.By
		}
		cli.Row(w, e.Rev, e.At, path(e.Store, e.Key), change, cli.Cell(by.User),
			author(&wire.By{Kind: by.Kind, Peer: by.Peer}), cli.Cell(shorten(e.Value)))
	}
	switch {
	case h.Next > 0:
		cli.PrintLine(w, "There are earlier changes: add --before %d", h.Next)
	case !h.Whole:
		cli.PrintLine(w, "This node has forgotten earlier changes. conclave get shows who wrote a key last.")
	}
}
