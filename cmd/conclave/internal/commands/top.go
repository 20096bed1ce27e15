package commands

import (
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// topRefresh is how often top asks again on a terminal.
const topRefresh = 2 * time.Second

// newTop makes `conclave top`.
func newTop() *cobra.Command {
	var (
		conn  cli.Connection
		order string
		limit int
		once  bool
	)
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show the rooms, users and addresses that cause the most load",
		Long: `Show the rooms, users and addresses with the most writes and bytes in the last minute,
and their open sockets, summed over all nodes. Messages and refused writes count too.
On a terminal the tables refresh until Ctrl-C.

To stop a user: conclave policy revoke --user USER`,
		Args: cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			if err := checkOrder(order, "writes", "bytes", "sockets"); err != nil {
				return err
			}
			out := cmd.OutOrStdout()
			live := cli.IsTerminal(out) && !once && !conn.AsJSON
			for {
				top, err := h.Top(cmd.Context(), order, limit)
				if err != nil {
					return err
				}
				if live {
					io.WriteString(out, "\x1b[H\x1b[J") // to the top, and clear
				}
				if err := conn.Print(out, top, func(w io.Writer) { printTop(w, top) }); err != nil || !live {
					return err
				}
				select {
				case <-cmd.Context().Done():
					return nil
				case <-time.After(topRefresh):
				}
			}
		}),
	}
	conn.Flags(cmd)
	f := cmd.Flags()
	f.StringVar(&order, "sort", "writes", "the `column` to sort by: writes, bytes or sockets")
	f.IntVar(&limit, "limit", 5, "the `number` of lines in each table, at most 100")
	f.BoolVar(&once, "once", false, "print the tables once, even on a terminal")
	return cmd
}

// checkOrder checks the value of --sort.
func checkOrder(order string, orders ...string) error {
	if !slices.Contains(orders, order) {
		return cli.Usagef("--sort: want one of %s, got %q", strings.Join(orders, ", "), order)
	}
	return nil
}

func printTop(w io.Writer, top *wire.Top) {
	table := func(of string, loads []wire.Load) {
		cli.Row(w, "WRITES/MIN", "BYTES/MIN", "SOCKETS", of)
		for _, l := range loads {
			cli.Row(w, l.Writes, l.Bytes, l.Sockets, l.Name)
		}
		cli.Row(w)
	}
	table("ROOM", top.Rooms)
	table("ADDRESS", top.Addresses)
	if len(top.Users) > 0 { // there are none without tokens
		table("USER", top.Users)
		cli.PrintLine(w, "To stop a user: conclave policy revoke --user USER")
	}
	if len(top.Missing) > 0 {
		cli.PrintLine(w, "No figures from %s: see conclave cluster status", strings.Join(top.Missing, ", "))
	}
}
