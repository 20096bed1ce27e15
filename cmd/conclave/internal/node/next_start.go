package node

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/errno"
)

// nextStart finds out what the next start of the node would make of its config file, which may have been edited.
type nextStart struct {
	config     string            // "" if there is no file
	accepted   []byte            // its last content with which the node starts
	arguments  map[string]string // the flags of the command line, which override the file
	known      map[string]*pflag.Flag
	membership membership // according to accepted
}

// membership has the settings by which an empty node gets into a cluster.
type membership struct {
	alone    bool // it would bootstrap a cluster of one
	restores bool
	join     []string
}

func (o *serveOptions) membership() membership {
	return membership{alone: o.bootstrapExpect == 1 && !o.replica, restores: o.restore != "", join: slices.Clone(o.join)}
}

// remember notes how the running node was started.
func (n *nextStart) remember(cmd *cobra.Command) {
	n.config, _ = cmd.Flags().GetString("config")
	if info, err := os.Stat(n.config); err != nil || !info.Mode().IsRegular() {
		n.config = "" // a pipe can be read only once
		return
	}
	n.accepted, _ = os.ReadFile(n.config) // problem reports an error
	n.known, n.arguments = cli.FlagNames(cmd.Root()), map[string]string{}
	for _, f := range cli.CommandLineFlags(cmd) {
		n.arguments[f.Name] = f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			n.arguments[f.Name] = strings.Join(list.GetSlice(), ",")
		}
	}
}

// problem returns a warning if the config file would stop the next start of the running node, and otherwise "".
func (n *nextStart) problem(running *serveOptions) string {
	if n.config == "" {
		return ""
	}
	text, err := os.ReadFile(n.config)
	if err == nil && bytes.Equal(text, n.accepted) {
		return ""
	}
	next, err := n.read()
	if err == nil && next.data == running.data && !maybeSameNode(next.id, running.id) {
		err = fmt.Errorf("--id is %s, and the data directory belongs to %s", next.id, running.id)
	}
	if errno.IsSystemFault(err) {
		return fmt.Sprintf("the settings in %s cannot be checked for the next start: %v", n.config, err)
	}
	if err != nil {
		return fmt.Sprintf("%s has changed, and the node will not start again until you fix it: %v", n.config, err)
	}
	n.accepted, n.membership = text, next.membership()
	return ""
}

// read parses and checks the settings as serve does, in a command of its own.
func (n *nextStart) read() (*serveOptions, error) {
	next := new(serveOptions)
	serve, root := next.command(), &cobra.Command{Use: "conclave"}
	for _, f := range n.known { // the file may have flags of other commands
		root.Flags().AddFlag(&pflag.Flag{Name: f.Name, Usage: f.Usage, Value: f.Value, Annotations: f.Annotations})
	}
	root.AddCommand(serve)
	serve.Flags().String("config", n.config, "")
	for name, value := range n.arguments {
		_ = serve.Flags().Set(name, value) // the running node has accepted it
	}
	if err := cli.ApplySettings(serve); err != nil {
		return nil, err
	}
	if err := next.check(); err != nil {
		return nil, err
	}
	quiet := slog.New(slog.DiscardHandler)
	if _, err := next.logger(os.Stderr); err != nil {
		return nil, err
	}
	if _, err := next.tls.open(next.id, quiet); err != nil {
		return nil, err
	}
	if _, err := next.tls.acme.open(next.data, new(warnings), quiet); err != nil {
		return nil, err
	}
	if next.auth != cli.AuthTokens {
		next.files.policy = "" // as in checkEffects
	}
	if err := next.files.check(true, quiet); err != nil {
		return nil, err
	}
	// The next start may have another environment.
	if err := next.backups.checkSchedule(); err != nil && !errors.Is(err, backupfile.ErrNoCredentials) {
		return nil, err
	}
	keys, err := next.verifier(quiet)
	if keys != nil {
		keys.Close()
	}
	return next, err
}
