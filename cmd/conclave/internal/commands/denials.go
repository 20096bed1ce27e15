package commands

import (
	"cmp"
	"io"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// newPolicyRevocations makes `policy revocations`.
func newPolicyRevocations(conn *cli.Connection) *cobra.Command {
	return &cobra.Command{
		Use:   "revocations",
		Short: "List the users and keys whose tokens are revoked",
		Long:  `List the revocations that are in force. conclave policy unrevoke ends one.`,
		Args:  cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			all, err := h.Revocations(cmd.Context())
			if err != nil {
				return err
			}
			return conn.Print(cmd.OutOrStdout(), wire.Revocations{Revocations: all}, func(w io.Writer) {
				if len(all) > 0 {
					cli.Row(w, "USER", "KEY", "REVOKED", "UNTIL")
				}
				for _, r := range all {
					cli.Row(w, cli.Cell(r.User), cli.Cell(r.Key), cmp.Or(r.At, "as leaked"), cmp.Or(r.Until, "for good"))
				}
			})
		}),
	}
}

// listBans runs `peers ROOM barred`.
func listBans(cmd *cobra.Command, h *client.HTTP, conn *cli.Connection, room string) error {
	all, err := h.Barred(cmd.Context(), room)
	if err != nil {
		return err
	}
	return conn.Print(cmd.OutOrStdout(), wire.Bans{Barred: all}, func(w io.Writer) {
		if len(all) > 0 {
			cli.Row(w, "USER", "UNTIL")
		}
		for _, ban := range all {
			cli.Row(w, cli.Cell(ban.User), cmp.Or(ban.Until, "the session ends"))
		}
	})
}
