package commands

import (
	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"

	"github.com/spf13/cobra"
)

// newUpdate makes `conclave update`.
func newUpdate() *cobra.Command {
	var (
		conn cli.Connection
		p    writeFlags
		text bool
	)
	cmd := &cobra.Command{
		Use:   "update ROOM KEY VALUE",
		Short: "Append items to an array, or merge fields into an object",
		Long: `Merge a JSON value into the value of a key. An array's items are appended to an existing
array, and an object's fields are set in an existing object. Any other value replaces
the old one, and a missing key is created. If VALUE is -, it is read from standard
input. With --string, VALUE is a plain string instead of JSON.

The server computes the new value, so concurrent updates never overwrite each other.`,
		Example: `  conclave update demo blocked '["mallory"]'
  conclave update demo poll '{"ada":"pizza"}'`,
		Args: cobra.ExactArgs(3),
		RunE: changesRooms(&conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
			value, err := Argument(args[2], text, cmd.InOrStdin())
			if err != nil {
				return err
			}
			update := func(opts []client.WriteOption) (*wire.OpResult, error) {
				return computed(h.Update(cmd.Context(), args[0], args[1], value, opts...))
			}
			done, err := p.storeValue(cmd, h, args[0], client.UpdateOp(args[1], value), update)
			if err != nil {
				return err
			}
			return printWritten(cmd, &conn, done)
		}),
	}
	conn.Flags(cmd)
	p.flags(cmd)
	cmd.Flags().DurationVar(&p.ttl, "ttl", 0, "delete the key after this long; 0: leave its TTL as it is")
	cmd.Flags().StringVar(&p.bind, "bind", "", "delete the key when this `peer` leaves")
	cmd.Flags().BoolVar(&text, "string", false, "treat VALUE as a plain string instead of JSON")
	conn.Completes(cmd, cli.CompleteRooms, cli.CompleteKeys)
	return cmd
}
