package commands

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
)

// newCanStop makes `cluster can-stop`.
func newCanStop(conn *cli.Connection) *cobra.Command {
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "can-stop",
		Short: "Wait until the others go on without a node",
		Long: `Wait until the node in --server can stop without the cluster losing its majority. If the
node is ready, a majority must also be ready without it. This is for scripts that restart
one node after the other. It reserves nothing, so two nodes that ask at the same time can
both succeed. If nodes can be stopped concurrently, as in Kubernetes, run them with
serve --stop-wait instead.

The exit code is 124 if the node is still needed after --wait. It is 3 if there is no
response or no leader for --patience, and 1 if the cluster has too few voters ever to
spare this one.`,
		Args: cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			if len(conn.Servers) != 1 {
				return cli.Usagef("--server: want one node, got %d", len(conn.Servers))
			}
			status, err := awaitSpare(cmd.Context(), h.Cluster, wait, conn.Patience)
			if err != nil {
				return err
			}
			return conn.Print(cmd.OutOrStdout(), status, func(w io.Writer) {
				cli.PrintLine(w, "%s can stop", status.ID)
			})
		}),
	}
	cmd.Flags().DurationVar(&wait, "wait", 0, "how long to wait for the other nodes; 0: ask once")
	conn.TakesMonitorSecret(cmd)
	return cmd
}

// awaitSpare asks a node for the status until that says that the node can stop. An election may take as long as
// patience.
func awaitSpare(
	ctx context.Context, ask func(context.Context) (*wire.Cluster, error), wait, patience time.Duration,
) (*wire.Cluster, error) {
	begun := time.Now()
	for led := begun; ; {
		status, err := ask(ctx)
		if err != nil {
			return nil, err
		}
		self, voters := wire.Member{}, 0
		for _, m := range status.Members {
			if m.ID == status.ID {
				self = m
			}
			if m.Voter {
				voters++
			}
		}
		switch {
		case !self.Voter || self.SafeToStop != nil && *self.SafeToStop:
			return status, nil
		case voters < 3 && (time.Since(begun) >= wait || len(status.Members) < 3 && time.Since(begun) >= patience):
			// Until then, a node may be on its way to replace a voter.
			return nil, wire.Errorf(wire.Conflict, "a cluster with fewer than three voters needs each of them")
		case self.SafeToStop == nil:
			if time.Since(led) >= patience {
				return nil, errors.New("no leader is known: see conclave cluster status")
			}
		case time.Since(begun) >= wait:
			return nil, &exitcode.Error{
				Code: cli.ExitTimedOut, Err: errors.New("the majority needs this node: see conclave cluster status"),
			}
		default:
			led = time.Now()
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Second):
		}
	}
}
