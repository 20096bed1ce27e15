package commands

import (
	"cmp"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// newPolicyRevoke makes `policy revoke`.
func newPolicyRevoke(conn *cli.Connection) *cobra.Command {
	var (
		user, key     string
		length        time.Duration
		leaked, force bool
	)
	cmd := &cobra.Command{
		Use:   "revoke [--user USER] [--key ID]",
		Short: "Revoke the tokens of a user or of a signing key",
		Long: `Revoke all tokens issued so far to a user, or signed so far with a key, and close the
connections that use them. Tokens with a later issue time (iat) are accepted, unless
you pass --leaked: then the key is refused for good, also on nodes that still have it.

--user alone revokes that user under every key. If each tenant has its own key, their
users may have the same ids: add --key to revoke only one of them.

LiveKit's server renews its participants' tokens automatically. For that reason, all
LiveKit tokens of a revoked user, and all webhooks of a revoked key, are refused until
--for has elapsed or you run conclave policy unrevoke.`,
		Args: cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			if user == "" && key == "" {
				return cli.Usagef("want --user, --key or both")
			}
			if leaked && user != "" {
				return cli.Usagef("--leaked needs --key, the id of the key whose secret has leaked, and no --user")
			}
			request := wire.Revoke{User: user, Key: key, Leaked: leaked, Force: force && key != ""}
			if !leaked {
				request.ForMs = length.Milliseconds()
			}
			var keys []wire.SigningKey
			if user == "" { // afterwards, this caller may be locked out
				status, err := h.Cluster(cmd.Context())
				if err != nil && !force {
					return err
				} else if err == nil {
					keys = status.Keys
				}
			}
			revoked, err := h.Revoke(cmd.Context(), request)
			if e, ok := errors.AsType[*wire.Error](err); ok && e.Details["reason"] == "unknown_key" {
				return cli.Usagef("%s", e.Message)
			} else if err != nil {
				return err
			}
			explainRevocation(cmd.ErrOrStderr(), keys, key, leaked)
			answer := map[string]string{"revoked": cmp.Or(user, key)}
			if user != "" && key != "" {
				answer["key"] = key
			}
			if revoked.Until != "" {
				answer["until"] = revoked.Until
			}
			return conn.Print(cmd.OutOrStdout(), answer, func(w io.Writer) {
				cli.Row(w, "revoked", revokedName(user, key))
				if revoked.Until != "" {
					cli.Row(w, "until", revoked.Until)
				}
			})
		}),
	}
	f := cmd.Flags()
	f.StringVar(&user, "user", "", "the `user` whose tokens to revoke")
	f.StringVar(&key, "key", "", "the `id` of the key whose tokens to revoke; with --user, only that user's")
	f.DurationVar(&length, "for", 24*time.Hour,
		"how long the revocation lasts; only vendors' tokens can be valid for longer than 24 hours")
	f.BoolVar(&leaked, "leaked", false, "with --key: also refuse the tokens that it signs later, with no time limit")
	f.BoolVar(&force, "force", false, "with --key: revoke it although the node's keys file lacks it")
	cmd.MarkFlagsMutuallyExclusive("for", "leaked")
	return cmd
}

// revokedName returns what a revocation is about.
func revokedName(user, key string) string {
	if user != "" && key != "" {
		return user + " of the key " + key
	}
	return cmp.Or(user, key)
}

// explainRevocation says what the revocation of a key has not done.
func explainRevocation(w io.Writer, keys []wire.SigningKey, id string, leaked bool) {
	var revoked *wire.SigningKey
	var valid []string
	operator := false
	for i, k := range keys {
		if k.ID == id {
			revoked = &keys[i]
		} else if !k.Leaked {
			valid, operator = append(valid, k.ID), operator || k.Operator
		}
	}
	if revoked != nil && revoked.Leaked {
		cli.PrintLine(w, "warning: %q was already revoked for good, so check the id", id)
	}
	if len(valid) > 0 {
		cli.PrintLine(w, "These keys remain valid: %s.", strings.Join(valid, ", "))
	}
	if !leaked {
		return
	}
	cli.PrintLine(w, "Restoring an older backup would undo this. To prevent that, run conclave init rotate-key %s --leaked, "+
		"or add the id to the file %s beside each node's keys file.", id, cli.LeakedKeysFile)
	if revoked != nil && revoked.Operator && !operator {
		cli.PrintLine(w, "warning: this was the last operator's key. To get back in, run that rotate-key command and copy "+
			"the files to the nodes, or add a key with a new id and roles: [operator] to each keys file. No restart is needed.")
	}
}

// newPolicyUnrevoke makes `policy unrevoke`.
func newPolicyUnrevoke(conn *cli.Connection) *cobra.Command {
	var user, key string
	cmd := &cobra.Command{
		Use:   "unrevoke [--user USER] [--key ID]",
		Short: "End the revocation of a user or a key",
		Long: `End the revocation of a user or a key. All of its tokens that have not expired are
accepted again, including those from before the revocation.

Pass the same --user and --key as to revoke: conclave policy revocations lists them.`,
		Args: cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			if user == "" && key == "" {
				return cli.Usagef("want --user, --key or both")
			}
			name := revokedName(user, key)
			lifted, err := h.Unrevoke(cmd.Context(), user, key)
			if err != nil {
				return err
			}
			if !lifted {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: %q was not revoked with exactly these flags, so nothing has "+
					"changed; conclave policy revocations shows each user with its key", name)
			}
			answer := map[string]any{"unrevoked": cmp.Or(user, key), "lifted": lifted}
			if user != "" && key != "" {
				answer["key"] = key
			}
			return conn.Print(cmd.OutOrStdout(), answer, func(w io.Writer) { cli.Row(w, "unrevoked", name) })
		}),
	}
	cmd.Flags().StringVar(&user, "user", "", "the `user` whose tokens are accepted again")
	cmd.Flags().StringVar(&key, "key", "", "the `id` of the key whose tokens and webhooks are accepted again")
	return cmd
}
