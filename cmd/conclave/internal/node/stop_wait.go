package node

import (
	"context"
	"log/slog"

	"conclave/cluster"
)

// awaitTurn keeps a node that has received a signal running while the majority needs it, for at most --stop-wait.
func (o *serveOptions) awaitTurn(node *cluster.Node, logger *slog.Logger) {
	if o.stopWait == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), o.stopWait)
	defer cancel()
	reason, err := node.AwaitTurnToStop(ctx, func() {
		logger.Warn("the majority needs this node, so it keeps running after the signal: see conclave cluster status",
			"stop_wait", o.stopWait)
	})
	if err != nil {
		logger.Error("--stop-wait is over, and the node stops although the majority needs it")
		return
	}
	logger.Info("this node can stop", "reason", reason)
}
