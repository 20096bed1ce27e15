package main

import (
	"context"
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
		leaked    bool
	)
	cmd := &cobra.Command{
		Use:   "revoke --user USER | --key ID",
		Short: "Revoke the tokens of a user or of a signing key",
		Long: `Revoke all tokens issued so far to a user, or signed so far with a key, and close the
connections that use them. Tokens with a later issue time (iat) are accepted, unless
you pass --leaked: then the key is refused for good, also on nodes that still have it.

LiveKit's server renews its participants' tokens automatically. For that reason, all
LiveKit tokens of a revoked user, and all webhooks of a revoked key, are refused until
--for has elapsed or you run conclave policy unrevoke.`,
		Args: cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			revoke, name := h.RevokeUser, user
			if (user == "") == (key == "") {
				return cli.Usagef("want either --user or --key")
			} else if key != "" {
				revoke, name = h.RevokeKey, key
			}
			if leaked && key == "" {
				return cli.Usagef("--leaked needs --key, the id of the key whose secret has leaked")
			} else if leaked {
				revoke = func(ctx context.Context, id string, _ time.Duration) error { return h.RevokeLeakedKey(ctx, id) }
			}
			if err := revoke(cmd.Context(), name, length); err != nil {
				return err
			}
			answer := map[string]string{"revoked": name}
			return conn.Print(cmd.OutOrStdout(), answer, func(w io.Writer) { cli.Row(w, "revoked", name) })
		}),
	}
	f := cmd.Flags()
	f.StringVar(&user, "user", "", "the `user` whose tokens to revoke")
	f.StringVar(&key, "key", "", "the `id` of the key whose tokens to revoke")
	f.DurationVar(&length, "for", 24*time.Hour,
		"how long the revocation lasts; only vendors' tokens can be valid for longer than 24 hours")
	f.BoolVar(&leaked, "leaked", false, "with --key: also refuse the tokens that it signs later, with no time limit")
	cmd.MarkFlagsMutuallyExclusive("for", "leaked")
	return cmd
}

// newPolicyUnrevoke makes `policy unrevoke`.
func newPolicyUnrevoke(conn *cli.Connection) *cobra.Command {
	var user, key string
	cmd := &cobra.Command{
		Use:   "unrevoke --user USER | --key ID",
		Short: "End the revocation of a user or a key",
		Long: `End the revocation of a user or a key. All of its tokens that have not expired are
accepted again, including those from before the revocation.`,
		Args: cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			unrevoke, name := h.UnrevokeUser, user
			if (user == "") == (key == "") {
				return cli.Usagef("want either --user or --key")
			} else if key != "" {
				unrevoke, name = h.UnrevokeKey, key
			}
			lifted, err := unrevoke(cmd.Context(), name)
			if err != nil {
				return err
			}
			if !lifted {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: %q was not revoked, so nothing has changed", name)
			}
			answer := map[string]any{"unrevoked": name, "lifted": lifted}
			return conn.Print(cmd.OutOrStdout(), answer, func(w io.Writer) { cli.Row(w, "unrevoked", name) })
		}),
	}
	cmd.Flags().StringVar(&user, "user", "", "the `user` whose tokens are accepted again")
	cmd.Flags().StringVar(&key, "key", "", "the `id` of the key whose tokens and webhooks are accepted again")
	return cmd
}
