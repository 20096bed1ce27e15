package commands

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/usertext"
)

// newAdd makes `conclave add`.
func newAdd() *cobra.Command {
	var (
		conn        cli.Connection
		p           writeFlags
		least, most string
		raw         bool
	)
	cmd := &cobra.Command{
		Use:   "add ROOM KEY NUMBER",
		Short: "Add to a number",
		Long: `Atomically add NUMBER to the value of a key, and print the sum. A missing key counts as 0.
If the sum would be beyond --min or --max, nothing changes, and the command exits with 1
and prints "conflict".`,
		Example: `  build=$(conclave add ci builds 1 --lasting --raw)
  conclave add shop stock --min 0 -- -1`,
		Args: cobra.ExactArgs(3),
		RunE: changesRooms(&conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
			by, err := number("NUMBER", args[2])
			if err != nil {
				return err
			}
			op := client.AddOp(args[1], by)
			var bounds []client.WriteOption
			for _, bound := range []struct {
				flag, text string
				field      *json.RawMessage
				option     func(any) client.WriteOption
			}{{"min", least, &op.Min, client.Min}, {"max", most, &op.Max, client.Max}} {
				if !cmd.Flags().Changed(bound.flag) {
					continue
				}
				n, err := number("--"+bound.flag, bound.text)
				if err != nil {
					return err
				}
				*bound.field, bounds = json.RawMessage(n), append(bounds, bound.option(n))
			}
			done, err := p.storeValue(cmd, h, args[0], op, func(opts []client.WriteOption) (*wire.OpResult, error) {
				return computed(h.Add(cmd.Context(), args[0], args[1], by, append(opts, bounds...)...))
			})
			if err != nil {
				return err
			}
			if raw {
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s\n", string(done.Value))
				return err
			}
			return printWritten(cmd, &conn, done)
		}),
	}
	conn.Flags(cmd)
	p.flags(cmd)
	f := cmd.Flags()
	f.StringVar(&least, "min", "", "refuse a sum below this `number`")
	f.StringVar(&most, "max", "", "refuse a sum above this `number`")
	f.DurationVar(&p.ttl, "ttl", 0, "delete the key this long after this write; 0: leave its TTL as it is")
	f.BoolVar(&raw, "raw", false, "print only the sum")
	conn.Completes(cmd, cli.CompleteRooms, cli.CompleteKeys)
	return cmd
}

// number returns a JSON number with all of its digits.
func number(name, text string) (json.Number, error) {
	n := json.Number(usertext.Trim(text))
	if _, err := json.Marshal(n); err != nil || n == "" {
		return "", cli.Usagef("%s: want a number such as 1, -2 or 0.5, got %q", name, text)
	}
	return n, nil
}
