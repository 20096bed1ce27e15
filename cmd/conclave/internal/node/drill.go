package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"conclave/access"
	"conclave/access/token"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/cli"
)

// DrillCommand makes `conclave drill`.
func DrillCommand() *cobra.Command {
	var port uint16
	cmd := &cobra.Command{
		Use:   "drill BACKUP",
		Short: "Practise a restore: serve a copy of a backup on this machine",
		Long: `Restore a backup into a temporary directory, and serve it on loopback with the console.
BACKUP is a file, a directory or an s3:// URL. Of several backups, the newest complete one
is used.

The copy cannot affect production. It ignores the settings of serve, contacts no other
node, requests no certificate, and sends no webhooks or backups. It accepts only the
operator's token that the command prints. It is deleted when you stop the command.`,
		Example: `  conclave drill s3://my-bucket/rooms`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if port == 0 {
				return cli.Usagef("--port: want 1 to 65535")
			}
			return drill(cmd, args[0], fmt.Sprint("127.0.0.1:", port))
		},
	}
	cmd.Flags().Uint16Var(&port, "port", 7490, "the `port` on which to serve the copy")
	return cmd
}

func drill(cmd *cobra.Command, location, addr string) error {
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	backup, err := backupfile.Find(ctx, location, backupfile.WarnOn(cmd.ErrOrStderr()))
	if err != nil {
		return err
	}
	data, err := os.MkdirTemp("", "conclave-drill-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(data)

	keys, operator, err := drillToken(data)
	if err != nil {
		return err
	}
	o := new(serveOptions)
	o.command() // sets the defaults
	o.id, o.data, o.http, o.peer, o.restore = "drill", filepath.Join(data, "node"), addr, "127.0.0.1:0", backup.Location
	o.auth, o.keys, o.development = cli.AuthTokens, keys, true
	o.logLevel, o.lastWords = "error", cmd.ErrOrStderr()
	o.drill = func() {
		out := cmd.OutOrStdout()
		cli.PrintLine(out, "Restored %s", backup.Location)
		cli.PrintLine(out, "It has %d rooms with %d entries, last changed at %s.", backup.Rooms, backup.Entries,
			Since(backup.Wall))
		fmt.Fprintf(out, "\n  http://%s/console/#/?token=%s\n\n  export %s=%[2]s\n"+
			"  conclave room list --server http://%[1]s\n\nCtrl-C ends the drill.\n", addr, operator, cli.TokenVariable)
	}
	if err := o.check(); err != nil {
		return err
	}
	logger, err := o.logger(cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	return serve(ctx, o, logger, io.Discard)
}

// drillToken writes a keys file with a new key into a directory, and signs an operator's token with it. The names are
// random, so that the backup has revoked neither.
func drillToken(dir string) (keys, operator string, err error) {
	id, keys := "drill-"+rand.Text(), filepath.Join(dir, "keys.yaml")
	err = errors.Join(
		cli.WriteSecret(filepath.Join(dir, "drill.secret"), []byte(rand.Text()+rand.Text())),
		cli.WriteSecret(keys, fmt.Appendf(nil, "keys: [{id: %s, secret_file: drill.secret, roles: [operator]}]\n", id)))
	if err != nil {
		return "", "", err
	}
	claims := token.Claims{User: id, Role: access.Operator, Lifetime: 24 * time.Hour}
	operator, err = token.Sign(keys, id, "", claims, token.Options{})
	return keys, operator, err
}

// noPeers is a drill's dialer. Without it, `cluster join` would make the copy call a node.
type noPeers struct{}

func (noPeers) DialContext(context.Context, string, string) (net.Conn, error) {
	return nil, errors.New("a drill contacts no other node")
}
