package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"conclave/api"
	"conclave/client"
	"conclave/cluster"
	"conclave/cmd/conclave/cli"
	"conclave/cmd/conclave/internal/declared"
	"conclave/cmd/conclave/internal/exitcode"
)

// fileOptions are the flags of serve that name a policy and webhooks. At its start, the node sets those that the
// cluster lacks. It never overwrites one, because the file of a node that was down may be the outdated side.
type fileOptions struct {
	policy, webhooks string
	starting         atomic.Bool // the node has not yet set what the cluster lacks
}

func (o *fileOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.policy, "policy", "",
		"set the policy of all rooms from this `file` if the cluster has none; a difference is only reported")
	f.StringVar(&o.webhooks, "webhooks", "",
		"create a webhook for each NAME.yaml in this `directory` if the cluster lacks it; a difference is only reported")
}

// check refuses files that cannot be read.
func (o *fileOptions) check(logger *slog.Logger) error {
	o.starting.Store(o.policy+o.webhooks != "")
	warnings := slog.NewLogLogger(logger.Handler(), slog.LevelWarn).Writer()
	if _, err := declared.Read(o.policy, "", warnings); err != nil {
		return cli.Usagef("--policy: %w", err)
	}
	if _, err := declared.Read("", o.webhooks, warnings); err != nil {
		return cli.Usagef("--webhooks: %w", err)
	}
	return nil
}

// whyNotReady keeps load balancers from sending clients to a node whose policy is not in force yet.
func (o *fileOptions) whyNotReady() []string {
	if o.starting.Load() {
		return []string{"--policy and --webhooks are not applied yet"}
	}
	return nil
}

// run follows the files and the cluster until ctx ends.
func (o *fileOptions) run(ctx context.Context, front *api.Server, node *cluster.Node, w *warnings, log *slog.Logger) {
	var h *client.HTTP
	if o.starting.Load() {
		local, closeAll, err := localClient(front)
		if err != nil {
			log.Error("apply --policy and --webhooks", "error", err)
			return
		}
		defer closeAll()
		h = local
	}
	var compared []any // the files and revisions of the last comparison
	for warned := false; ; {
		if h != nil && len(node.WhyNotReady()) == 0 {
			files, err := declared.Read(o.policy, o.webhooks, io.Discard)
			if err != nil {
				compared = nil
				w.set(log, "files", fmt.Sprintf("a file of --policy or --webhooks is invalid, and the node will not "+
					"start again until you fix it: %v", err))
			} else if now := []any{files, revisions(node)}; !reflect.DeepEqual(now, compared) {
				if found, err := o.reconcile(ctx, files, h, log); err == nil {
					compared = now
					w.set(log, "files", found...)
					o.starting.Store(false)
				}
			}
		}
		pause := time.Second
		if o.starting.Load() {
			pause = 20 * time.Millisecond
		} else if warning := front.PolicyWarning(); warned != (warning != "") {
			if warned = !warned; warned {
				log.Warn(warning)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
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

// reconcile returns a warning for each file that differs from the cluster. While the node starts, it first sets what
// the cluster lacks. After an error, it should be called again.
func (o *fileOptions) reconcile(
	ctx context.Context, files declared.Files, h *client.HTTP, log *slog.Logger,
) (found []string, err error) {
	changes, err := files.Compare(ctx, h)
	if err != nil {
		return nil, err
	}
	for _, c := range changes {
		if !c.New || !o.starting.Load() {
			found = append(found, fmt.Sprintf("%s in the cluster differs from this node's %s, and stays in force: "+
				"update the file, or run conclave apply on this node to see the difference and apply it", c.What, c.Path))
			continue
		}
		switch err := c.Apply(ctx); {
		case err == nil:
			log.Info("set "+c.What+" from a file", "file", c.Path)
		case errors.Is(err, client.ErrConflict), exitcode.Of(err) != cli.ExitRefused:
			return nil, err // another node was faster, or there is no leader
		default:
			found = append(found, fmt.Sprintf("%s was refused (%v): fix it, and run conclave apply", c.Path, err))
		}
	}
	return found, nil
}
