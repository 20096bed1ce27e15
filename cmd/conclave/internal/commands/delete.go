package commands

import (
	"cmp"
	"errors"
	"io"

	"conclave/client"
	"conclave/client/wire"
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
		RunE: changesRooms(&conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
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
			op, del, target := client.DeletePrefixOp(prefix), h.DeletePrefix, prefix
			if !many {
				op, del, target = client.DeleteOp(args[1]), h.Delete, args[1]
			}
			result, err := p.write(cmd, h, args[0], op, func(opts []client.WriteOption) (*wire.OpResult, error) {
				done, err := del(cmd.Context(), args[0], target, opts...)
				if err != nil {
					return nil, err
				}
				return &wire.OpResult{Existed: &done.Existed, Rev: done.Rev}, nil
			})
			if errors.Is(err, client.ErrNoSession) && p.ifRev+p.ifVersion+p.fence == 0 && p.session == "" {
				result, err = &wire.OpResult{Existed: new(false)}, nil // there is nothing to delete
			}
			if err != nil {
				return err
			}
			done := client.Deleted{Existed: *cmp.Or(result.Existed, new(bool)), Rev: result.Rev}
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
