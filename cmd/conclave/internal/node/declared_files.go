package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"conclave/api"
	"conclave/client"
	"conclave/cluster"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/declared"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/internal/errno"
)

// fileOptions are the flags of serve that name a policy and webhooks. At its start, the node sets those that the
// cluster lacks. It overwrites a policy only if the file alone has changed, because the file of a node that was down
// may be the outdated side.
type fileOptions struct {
	policy, webhooks string
	data             string      // the node's data directory
	starting         atomic.Bool // the node has not yet set what the cluster lacks
}

func (o *fileOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.policy, "policy", "",
		"set the policy of all rooms from this `file` at the start, unless somebody has changed the cluster's policy too")
	f.StringVar(&o.webhooks, "webhooks", "",
		"create a webhook for each NAME.yaml in this `directory` if the cluster lacks it; a difference is only reported")
}

// check refuses files that cannot be read. A node that has data starts without its policy file, which the cluster
// has stored. That opens nothing: users are refused while the cluster has no policy.
func (o *fileOptions) check(hasData bool, logger *slog.Logger) error {
	o.starting.Store(o.policy+o.webhooks != "")
	warnings := slog.NewLogLogger(logger.Handler(), slog.LevelWarn).Writer()
	if _, err := declared.Read(o.policy, "", warnings); err != nil && (!hasData || cli.Exists(o.policy)) {
		return cli.Usagef("--policy: %w", err)
	}
	if _, err := declared.Read("", o.webhooks, warnings); err != nil {
		return cli.Usagef("--webhooks: %w", err)
	}
	return nil
}

// run follows the files and the cluster until ctx ends.
func (o *fileOptions) run(ctx context.Context, front *api.Server, node *cluster.Node, w *warnings, log *slog.Logger) {
	if !o.starting.Load() {
		return
	}
	h, closeAll, err := localClient(front)
	if err != nil {
		log.Error("apply --policy and --webhooks", "error", err)
		return
	}
	defer closeAll()
	var compared []any // the files and revisions of the last comparison
	for {
		if len(node.WhyNotReady()) == 0 {
			files, found := o.read()
			if now := []any{files, found, revisions(node)}; !reflect.DeepEqual(now, compared) || o.lacksPolicy(node) {
				if differing, refused, err := o.reconcile(ctx, files, h, node, log); err == nil {
					if compared, found = now, append(found, refused...); o.lacksPolicy(node) {
						found = append(found, "users are refused until the cluster has a policy, and this node keeps "+
							"trying to set it from "+o.policy)
					}
					w.set(log, "files", found...)
					w.advise(log, "files", differing...)
					o.starting.Store(false)
				}
			}
		}
		pause := time.Second
		if o.starting.Load() {
			pause = 20 * time.Millisecond
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// read returns the files that can be used, and a warning about each of the others.
func (o *fileOptions) read() (files declared.Files, found []string) {
	switch policy, err := declared.Read(o.policy, "", io.Discard); {
	case err == nil:
		files = policy
	case !errno.IsSystemFault(err) && !cli.Exists(o.policy):
		found = append(found, "the file "+o.policy+" of --policy is missing: put it back, or remove that setting")
	default:
		found = append(found, unusableFile(err))
	}
	hooks, err := declared.Read("", o.webhooks, io.Discard)
	if err != nil {
		return files, append(found, unusableFile(err))
	}
	files.Webhooks = hooks.Webhooks
	return files, found
}

func unusableFile(err error) string {
	if errno.IsSystemFault(err) {
		return "a file of --policy or --webhooks cannot be read: " + err.Error()
	}
	return "a file of --policy or --webhooks is invalid, and the node will not start again until you fix it: " + err.Error()
}

// lacksPolicy reports whether --policy is set, and the cluster has no policy for all rooms.
func (o *fileOptions) lacksPolicy(node *cluster.Node) bool {
	_, ok := node.View().Policy("*")
	return o.policy != "" && !ok
}

// revisions change whenever an operator changes a policy or a webhook.
func revisions(node *cluster.Node) []uint64 {
	view := node.View()
	revs := []uint64{view.PoliciesRev()}
	for _, w := range view.Webhooks() {
		revs = append(revs, w.Rev)
	}
	return revs
}

// reconcile returns a warning for each file that differs from the cluster. It first sets a missing policy, and while
// the node starts also a changed one, and missing webhooks that nobody has deleted. After an error, it should be called
// again.
func (o *fileOptions) reconcile(
	ctx context.Context, files declared.Files, h *client.HTTP, node *cluster.Node, log *slog.Logger,
) (found, refused []string, err error) {
	changes, err := files.Compare(ctx, h)
	if err != nil {
		return nil, nil, err
	}
	isInForce, isRefused := files.Policy != nil, false
	for _, c := range changes {
		isEdited := c.Webhook == "" && o.starting.Load() && c.Replaces(o.lastPolicy())
		isInForce = isInForce && c.Webhook != ""
		if c.New && c.Webhook != "" && node.View().WebhookDeleted(c.Webhook) {
			found = append(found, fmt.Sprintf("%s was deleted, so this node ignores its %s: remove the file, or create "+
				"the webhook again with %s", c.What, c.Path, applyCommand(c)))
			continue
		}
		if !c.New && !isEdited || c.Webhook != "" && !o.starting.Load() {
			found = append(found, fmt.Sprintf("%s in the cluster differs from this node's %s, and stays in force: "+
				"update the file, or overwrite the cluster's with %s", c.What, c.Path, applyCommand(c)))
			continue
		}
		switch err := c.Apply(ctx); {
		case err == nil:
			log.Info("set "+c.What+" from a file", "file", c.Path)
		case errors.Is(err, client.ErrConflict), exitcode.Of(err) != cli.ExitRefused:
			return nil, nil, err // another node was faster, or there is no leader
		default:
			refused = append(refused, fmt.Sprintf("%s was refused (%v): fix it, and run %s", c.Path, err, applyCommand(c)))
			isRefused = isRefused || c.Webhook == ""
		}
	}
	if isInForce || files.Policy != nil && o.starting.Load() && !isRefused {
		if err := cli.ReplaceFile(filepath.Join(o.data, lastPolicyFile), files.Policy, 0o600); err != nil {
			refused = append(refused, "a later change of --policy will not be applied: "+err.Error())
		}
	}
	return found, refused, nil
}

// lastPolicyFile is in the data directory. It has the policy of --policy as it was at the node's last start, or later
// when it was last equal to the cluster's.
const lastPolicyFile = "last-policy.json"

// lastPolicy returns nil if the node has not started with --policy before.
func (o *fileOptions) lastPolicy() []byte {
	text, _ := os.ReadFile(filepath.Join(o.data, lastPolicyFile)) // without it, the cluster's policy stays
	return text
}

// applyCommand says how to apply a change. It names no path, because the operator's key is not on the node, and the
// node's file may be the outdated one.
func applyCommand(c declared.Change) string {
	noun := "policy"
	if c.Webhook != "" {
		noun = "webhook"
	}
	return "conclave " + noun + " set FILE, where FILE is your own, current copy"
}
