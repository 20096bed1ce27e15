package commands

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"os/user"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/access"
	"conclave/access/token"
	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
)

// consoleOptions are the flags of console.
type consoleOptions struct {
	conn                        cli.Connection
	keys, key, privateKey, user string
	print                       bool
}

// newConsole makes `conclave console`.
func newConsole() *cobra.Command {
	var o consoleOptions
	cmd := &cobra.Command{
		Use:   "console [ROOM]",
		Short: "Open the web console, which shows the cluster, its rooms and policies",
		Long: `Open the console of the first node that responds, or its page for ROOM. If the nodes
have a separate port for operators (serve --admin), give that port in --server.

With --keys and --key, the command signs an operator token that is valid for an hour.
Otherwise the page receives your own token or the monitoring secret. It travels in the
URL's fragment, which is never sent to a server, and the page removes it immediately.`,
		Example: `  conclave console
  conclave console standup --server n1.internal:7600 --ca ca.crt --keys keys.yaml --key ops --private-key ops.key`,
		Args: cobra.MaximumNArgs(1),
		RunE: o.run,
	}
	o.conn.Flags(cmd)
	o.conn.TakesMonitorSecret(cmd)
	f := cmd.Flags()
	f.StringVar(&o.keys, "keys", "", "the keys `file`, for --key")
	f.StringVar(&o.key, "key", "", "sign a token with the key of this `id`")
	f.StringVar(&o.privateKey, "private-key", "",
		"the PEM `file` with the private key, if the keys file has only the public key")
	f.StringVar(&o.user, "user", "", "your `name` in that token, and so in the audit log; default: your login name")
	f.BoolVar(&o.print, "print", false, "print the URL, including the token, instead of opening a browser")
	o.conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}

func (o *consoleOptions) run(cmd *cobra.Command, args []string) error {
	cfg, err := o.conn.Config()
	if err != nil {
		return err
	}
	secret, err := o.token(cmd, cfg.Token)
	if err != nil {
		return err
	}
	if secret != "" {
		cfg.Token = client.StaticToken(secret)
	}
	if err := cli.CheckOneCluster(cmd.Context(), cfg); err != nil {
		return err
	}
	page, err := findConsole(cmd.Context(), cfg)
	if err != nil {
		return err
	}
	address := page + consoleFragment(args, secret)
	if o.conn.AsJSON {
		return o.conn.Print(cmd.OutOrStdout(), map[string]string{"url": address}, nil)
	}
	if !o.print {
		err := openInBrowser(cmd.Context(), address)
		if err == nil {
			cli.PrintLine(cmd.OutOrStdout(), "Opened %s", page)
			return nil
		}
		cli.PrintLine(cmd.ErrOrStderr(), "No browser has opened (%v). Open this address:", err)
	}
	cli.PrintLine(cmd.OutOrStdout(), "%s", address)
	return nil
}

// token returns what the page shows to the node: a new token if there is a key, otherwise what the caller has, or "".
func (o *consoleOptions) token(cmd *cobra.Command, given client.TokenSource) (string, error) {
	switch {
	case o.key == "" && o.privateKey != "":
		return "", cli.Usagef("--key is missing: name the key that signs")
	case o.key == "" && given == nil:
		return "", nil
	case o.key == "":
		return given(cmd.Context())
	case o.keys == "":
		return "", cli.Usagef("--keys is missing: name the servers' keys file")
	}
	if o.user == "" {
		self, err := user.Current()
		if err != nil {
			return "", cli.Usagef("--user is missing: name yourself for the audit log")
		}
		o.user = self.Username
	}
	claims := token.Claims{User: o.user, Role: access.Operator, Lifetime: time.Hour}
	// The servers decide whether a secret is long enough for where they listen.
	opts := token.Options{ShortSecrets: true, Log: slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))}
	text, err := token.Sign(o.keys, o.key, o.privateKey, claims, opts)
	if err != nil {
		return "", &cli.UsageError{Err: err}
	}
	return text, nil
}

// findConsole returns the address of the console of the first server that answers, if that lets the caller in.
func findConsole(ctx context.Context, cfg client.Config) (page string, err error) {
	for _, server := range cfg.Servers {
		var caller *wire.Caller
		if caller, err = askCaller(ctx, cfg, server); exitcode.Of(err) == cli.ExitUnavailable {
			continue
		}
		switch {
		case cfg.Token == nil && errors.Is(err, client.ErrUnauthenticated):
			return "", wire.Errorf(wire.Unauthenticated,
				"a token is needed: sign one with --keys and --key, pass --operator-key, or set %s", cli.TokenVariable)
		case err != nil:
			return "", err
		case !slices.Contains(caller.May, wire.MayMonitor) && (caller.Role == "" || caller.Role == access.Operator):
			return "", wire.Errorf(wire.NotFound, "the console is at the node's --admin address: name that in --server")
		case len(caller.May) == 0:
			return "", wire.Errorf(wire.Forbidden, "the console is for operators, and your role is %q", caller.Role)
		}
		u, err := url.Parse(server)
		if err != nil {
			return "", err
		}
		u.User, u.Scheme = nil, strings.Replace(u.Scheme, "ws", "http", 1) // a browser asks for a password itself
		return u.JoinPath("console/").String(), nil
	}
	return "", err
}

func askCaller(ctx context.Context, cfg client.Config, server string) (*wire.Caller, error) {
	if len(cfg.Servers) > 1 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, askLimit)
		defer cancel()
		cfg.Patience = -1
	}
	cfg.Servers = []string{server}
	h, err := client.NewHTTP(cfg)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	defer h.Close()
	return h.Caller(ctx)
}

// consoleFragment returns the part of the address that stays in the browser: the page of a room, and the token.
func consoleFragment(args []string, secret string) string {
	fragment := "#/"
	if len(args) > 0 {
		fragment += "rooms/" + url.PathEscape(args[0])
	}
	if secret != "" {
		fragment += "?token=" + url.QueryEscape(secret)
	}
	return strings.TrimSuffix(fragment, "#/")
}
