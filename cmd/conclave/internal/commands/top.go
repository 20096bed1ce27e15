package commands

import (
	"cmp"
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

// What an operator can do about the heaviest.
const (
	slowTenant = "To slow a tenant down, add to its policy: limits: {total_writes_per_s: N}"
	stopUser   = "To stop a user: conclave policy revoke --user USER --key KEY"
)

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
		Short: "Show the tenants, rooms, users and addresses that cause the most load",
		Long: `Show the tenants, rooms, users and addresses with the most writes and bytes in the last
minute, and their open sockets, summed over all nodes. A tenant is the rooms under one
policy. Messages and writes that a limit refuses count too. On a terminal the tables
refresh until Ctrl-C.

` + slowTenant + "\n" + stopUser,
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
	table := func(loads []wire.Load, names func(wire.Load) []any, headings ...any) {
		cli.Row(w, append([]any{"WRITES/MIN", "BYTES/MIN", "SOCKETS"}, headings...)...)
		for _, l := range loads {
			cli.Row(w, append([]any{l.Writes, l.Bytes, l.Sockets}, names(l)...)...)
		}
		cli.Row(w)
	}
	name := func(l wire.Load) []any { return []any{cmp.Or(l.Name, "(no policy)")} }
	table(top.Tenants, name, "TENANT")
	table(top.Rooms, name, "ROOM")
	table(top.Addresses, name, "ADDRESS")
	if len(top.Users) > 0 { // there are none without tokens
		table(top.Users, func(l wire.Load) []any { return []any{l.Name, cli.Cell(l.Key)} }, "USER", "KEY")
	}
	cli.PrintLine(w, slowTenant)
	if len(top.Users) > 0 {
		cli.PrintLine(w, stopUser)
	}
	if len(top.Missing) > 0 {
		cli.PrintLine(w, "No figures from %s: see conclave cluster status", strings.Join(top.Missing, ", "))
	}
}
