package commands

import (
	"io"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"

	"github.com/spf13/cobra"
)

// newDelete makes `conclave delete`. The conditions are those of put.
func newDelete() *cobra.Command {
	var (
		conn   cli.Connection
		p      writeFlags
		prefix string
	)
	cmd := &cobra.Command{
		Use:   "delete ROOM [KEY]",
		Short: "Delete a key, or all keys with a prefix",
		Long: `Delete a key. With --prefix instead of KEY, atomically delete all keys of a store that
begin with the prefix. It is not an error if there is nothing to delete.

To delete a locked key, pass --fence and --owner. --prefix deletes nothing if one of the
keys is locked.`,
		Example: `  conclave delete demo pinned
  conclave delete demo --prefix poll/1/`,
		Args: cobra.RangeArgs(1, 2),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			many := cmd.Flags().Changed("prefix")
			switch {
			case many && len(args) == 2:
				return cli.Usagef("want KEY or --prefix, not both")
			case !many && len(args) == 1:
				return cli.Usagef("want KEY or --prefix, as in: conclave delete demo pinned")
			case many && prefix == "":
				// In a script this may be an empty variable.
				return cli.Usagef("--prefix is empty: that would delete all keys of the store")
			}
			var done *client.Deleted
			var err error
			if many {
				done, err = h.DeletePrefix(cmd.Context(), args[0], prefix, withSession[client.WriteOption](p.session,
					openOption(p.lasting, 0), client.InStore(p.store), client.IdempotencyKey(p.idempotencyKey))...)
			} else {
				done, err = h.Delete(cmd.Context(), args[0], args[1], p.options(cmd, args[0], args[1])...)
			}
			if err != nil {
				return err
			}
			p.warnAfterWrite(cmd, h, args[0], done.Rev)
			return conn.Print(cmd.OutOrStdout(), done, func(w io.Writer) {
				cli.Row(w, "existed", done.Existed)
				cli.Row(w, "rev", done.Rev)
			})
		}),
	}
	conn.Flags(cmd)
	p.flags(cmd)
	cmd.Flags().StringVar(&prefix, "prefix", "", "delete all keys that begin with this `prefix`, instead of KEY")
	for _, condition := range []string{"if-rev", "if-version", "if-absent", "fence", "owner"} {
		cmd.MarkFlagsMutuallyExclusive("prefix", condition)
	}
	conn.Completes(cmd, cli.CompleteRooms, cli.CompleteKeys)
	return cmd
}
