package commands

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/cobra"

	"conclave/access/token"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/usertext"
)

// newToken makes `conclave token`.
func newToken() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Create access tokens (JWTs)",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newTokenNew())
	return cmd
}

func newTokenNew() *cobra.Command {
	var (
		c                        token.Claims
		keysFile, id, privateKey string
		vars                     []string
	)
	cmd := &cobra.Command{
		Use:   "new [--keys FILE --key ID] --user USER --role ROLE --room ROOM",
		Short: "Print a new signed token",
		Long: `Print a new token, signed with a key from the servers' keys file, or else with CONCLAVE_KEY
and CONCLAVE_SECRET. It needs no server, and is meant for people and scripts: an app signs
its tokens with any JSON Web Token (JWT) library.

If the keys file would refuse the token, the command prints the reason instead.`,
		Example: `  conclave token new --keys keys.yaml --key acme --user ada --role guest --room demo
  conclave token new --keys keys.yaml --key ops --private-key ops.key --user eve --role operator --ttl 10m`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			secret := usertext.Unquote(os.Getenv("CONCLAVE_SECRET"))
			owner := usertext.Unquote(cmp.Or(os.Getenv("CONCLAVE_KEY"), id)) // of that secret
			switch {
			case keysFile == "" && (secret == "" || owner != usertext.Unquote(id) || privateKey != ""):
				return cli.Usagef("--keys is missing: name the servers' keys file, or set CONCLAVE_KEY and CONCLAVE_SECRET")
			case id == "":
				return cli.Usagef("--key is missing: name the key that signs")
			case c.Lifetime <= 0:
				return cli.Usagef("--ttl: want more than 0 and at most 24h, got %v", c.Lifetime)
			case c.User == "":
				return cli.Usagef("--user is missing: name whom the token is for, as in --user job --role server --room demo")
			}
			var err error
			if c.Vars, err = variables(vars); err != nil {
				return err
			}
			// The servers decide whether a secret is long enough for where they listen.
			opts := token.Options{ShortSecrets: true, Log: slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))}
			var text string
			if keysFile == "" {
				text, err = token.SignWithSecret(owner, secret, c, opts)
			} else {
				text, err = token.Sign(keysFile, id, privateKey, c, opts)
			}
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), text)
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&keysFile, "keys", "", "the keys `file`")
	f.StringVar(&id, "key", "", "the `id` of the signing key")
	f.StringVar(&privateKey, "private-key", "",
		"the PEM `file` with the private key, if the keys file has only the public key")
	f.StringVar(&c.User, "user", "", "the token's subject: the user's `id` in your app")
	f.StringVar(&c.Role, "role", "", "the `role`, such as guest, host, server or operator")
	f.StringSliceVar(&c.Rooms, "room", nil, "a `room` name, or a prefix followed by *; repeatable")
	f.StringSliceVar(&vars, "var", nil, "a variable for the policy, as `name=value`; repeatable")
	f.StringVar(&c.Name, "name", "", "the display `name` that others see")
	f.StringVar(&c.Ref, "ref", "", "your app's own `id` for the peer")
	f.StringVar(&c.Peer, "peer", "", "the `peer` that $peer stands for in the policy, if the caller is not itself a peer")
	f.StringVar(&c.Profile, "profile", "", "`name` of the limits profile for sessions that this user starts")
	f.DurationVar(&c.Lifetime, "ttl", time.Hour, "how long the token is valid for joining; at most 24h")
	return cmd
}
