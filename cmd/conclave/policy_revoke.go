package main

import (
	"io"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/cli"
)

// newPolicyRevoke makes `policy revoke`.
func newPolicyRevoke(conn *cli.Connection) *cobra.Command {
	var (
		user, key string
		length    time.Duration
	)
	cmd := &cobra.Command{
		Use:   "revoke --user USER | --key ID",
		Short: "Refuse the tokens that a user has, or that a key has signed",
		Long: `Refuse all tokens that a user has now, or that were signed with a key until now, and close
the connections that were made with them. Tokens with a later time of issue (iat) are
accepted.

LiveKit's server renews its participants' tokens by itself. So all LiveKit tokens of a
revoked user, and all webhooks of a revoked key, are refused until --for is over or you
run conclave policy unrevoke.`,
		Args: cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			revoke, name := h.RevokeUser, user
			if (user == "") == (key == "") {
				return cli.Usagef("want either --user or --key")
			} else if key != "" {
				revoke, name = h.RevokeKey, key
			}
			if err := revoke(cmd.Context(), name, length); err != nil {
				return err
			}
			answer := map[string]string{"revoked": name}
			return conn.Print(cmd.OutOrStdout(), answer, func(w io.Writer) { cli.Row(w, "revoked", name) })
		}),
	}
	f := cmd.Flags()
	f.StringVar(&user, "user", "", "the `user` whose tokens are refused")
	f.StringVar(&key, "key", "", "the `id` of the key whose tokens are refused")
	f.DurationVar(&length, "for", 24*time.Hour,
		"how long they are refused; only vendors' tokens can be valid for longer than 24 hours")
	return cmd
}
