package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/declared"
)

const (
	policyFile  = cli.NodeDir + "/" + declared.PolicyFile
	webhooksDir = cli.NodeDir + "/" + declared.WebhooksDir
)

// updateCommand makes `conclave init update`.
func updateCommand() *cobra.Command {
	var (
		conn       cli.Connection
		out, caKey string
	)
	cmd := &cobra.Command{
		Use:   "update [HOST…]",
		Short: "Bring a directory up to date with the running cluster, or write a member's directory again",
		Long: `Write the cluster's present members, policy and webhooks into the current directory, which
init has written. The node needs no restart. The previous version of each changed file is
kept in the subdirectory ` + replacedDir + `.

With host names, also write new directories for those members, for example to replace a lost
machine. They get the keys of the current directory, because a cluster never reveals them.`,
		Example: `  conclave init update
  conclave init update b.example.com`,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, hosts []string) error {
			d, err := readDirectory(".")
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			members, err := d.follow(cmd.Context(), h)
			if err != nil {
				return err
			}
			p := &plan{from: d}
			if len(hosts) > 0 {
				if p, err = d.planMembers(hosts, members, out, caKey); err != nil {
					return &cli.UsageError{Err: err}
				}
			}
			if err := p.write(); err != nil {
				return &cli.UsageError{Err: err}
			}
			if conn.AsJSON {
				return conn.Print(cmd.OutOrStdout(), map[string][]string{
					"members": members.hosts(), "changed": append([]string{}, p.Changed...),
				}, nil)
			}
			if len(p.Machines) > 0 {
				return p.printNextSteps(cmd.OutOrStdout())
			}
			printChanged(cmd.OutOrStdout(), p.Changed)
			return nil
		}),
	}
	conn.Flags(cmd)
	cmd.Flags().StringVar(&out, "out", "", "the `directory` in which to create the directories; default: the parent")
	cmd.Flags().StringVar(&caKey, "ca-key", "", CAKeyUsage)
	return cmd
}

func printChanged(w io.Writer, changed []string) {
	if len(changed) == 0 {
		cli.PrintLine(w, "This directory is up to date.")
		return
	}
	cli.PrintLine(w, "Updated %s. The previous files are in %s/.", strings.Join(changed, ", "), replacedDir)
}

// planMembers plans new directories for machines that are members.
func (d *directory) planMembers(hosts []string, all members, out, caKey string) (*plan, error) {
	members := all.hosts()
	for i, host := range hosts {
		if hosts[i] = strings.ToLower(host); !slices.Contains(members, hosts[i]) {
			return nil, fmt.Errorf("%q is not among the members (%s): add a new machine with conclave init --add", host,
				strings.Join(members, ", "))
		}
	}
	return d.planCopies(hosts, all, out, caKey)
}

// follow changes the files to match the cluster, and returns its members.
func (d *directory) follow(ctx context.Context, h *client.HTTP) (all members, err error) {
	listed, err := d.files.members()
	if err != nil {
		return all, &cli.UsageError{Err: err}
	}
	if err := d.followDeclared(ctx, h); err != nil { // its reads are linearizable, so they wait for a leader
		return all, err
	}
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(200 * time.Millisecond) {
		status, err := h.Cluster(ctx)
		if err != nil {
			return all, err
		}
		if status.Leader == nil {
			return all, fmt.Errorf("%s has lost its leader, so it may not know the members: try again", status.ID)
		}
		if all, err = membersOf(status, listed.urls); err == nil {
			break
		} else if time.Now().After(deadline) {
			return all, err
		}
	}
	if err := d.files.setMembers(all); err != nil {
		return all, &cli.UsageError{Err: err}
	}
	return all, nil
}

// followDeclared replaces the policy and the webhooks that differ from the cluster's. The others keep their comments.
func (d *directory) followDeclared(ctx context.Context, h *client.HTTP) error {
	local, err := declared.Read(existing(policyFile), existing(webhooksDir), io.Discard)
	if err != nil {
		return cli.Usagef("%w; fix the file, or remove it to get the cluster's version", err)
	}
	changes, err := local.Compare(ctx, h)
	if err != nil {
		return err
	}
	differs := func(path string) bool {
		return slices.ContainsFunc(changes, func(c declared.Change) bool { return c.Path == path })
	}
	if local.Policy == nil || differs(policyFile) {
		if err := d.followPolicy(ctx, h); err != nil {
			return err
		}
	}
	hooks, err := h.Webhooks(ctx)
	if err != nil {
		return err
	}
	paths, current := map[string]string{}, map[string]bool{}
	for _, w := range local.Webhooks {
		paths[w.Name] = filepath.ToSlash(w.Path)
		if current[w.Name] = !differs(w.Path); !current[w.Name] {
			delete(d.files, paths[w.Name])
		}
	}
	for _, hook := range hooks {
		if !current[hook.Name] {
			path := cmp.Or(paths[hook.Name], webhooksDir+"/"+hook.Name+".yaml")
			if d.files[path], err = yaml.Marshal(hook.WebhookSettings); err != nil {
				return err
			}
		}
	}
	return nil
}

// existing returns the name of a file, or "" if there is none.
func existing(name string) string {
	if cli.Exists(name) {
		return name
	}
	return ""
}

// followPolicy takes the cluster's policy. If there is none, the file stays, because the node needs one.
func (d *directory) followPolicy(ctx context.Context, h *client.HTTP) error {
	policy, err := h.Policy(ctx, "*")
	if errors.Is(err, client.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	d.files[policyFile], err = yaml.JSONToYAML(policy.Policy)
	return err
}
