package commands

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// newLogLevel makes `conclave log-level`.
func newLogLevel() *cobra.Command {
	var conn cli.Connection
	cmd := &cobra.Command{
		Use:   "log-level [debug|info|warn|error]",
		Short: "Show or change a node's log level",
		Long: `Show a node's log level, or change it at runtime. Other nodes are not affected. After a
restart, the node returns to its configured level (serve --log-level).`,
		Example:   `  conclave log-level debug --server n1.internal --ca ca.crt`,
		Args:      cobra.MaximumNArgs(1),
		ValidArgs: []string{"debug", "info", "warn", "error"},
	}
	cmd.RunE = conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
		if len(conn.Servers) != 1 {
			return cli.Usagef("--server: want one node, got %d", len(conn.Servers))
		}
		if len(args) == 1 {
			if err := h.SetLogLevel(cmd.Context(), args[0]); err != nil {
				return err
			}
		}
		level, err := h.LogLevel(cmd.Context())
		if err != nil {
			return err
		}
		return conn.Print(cmd.OutOrStdout(), wire.LogLevel{Level: level}, func(w io.Writer) { fmt.Fprintln(w, level) })
	})
	conn.Flags(cmd)
	return cmd
}
