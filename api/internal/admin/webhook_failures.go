package admin

import (
	"context"
	"encoding/json"
	"slices"

	"conclave/api/internal/protocol"
	"conclave/api/internal/webhook"
	"conclave/fsm"
)

// failureExchange is a Node that has other members. cluster.Node documents the methods.
type failureExchange interface {
	ServeDeliveries(report func() []byte)
	DeliveriesOfLeader(ctx context.Context) []byte
}

// ownFailures returns the failures that this node has had as the leader, by webhook.
func (s *Handlers) ownFailures() map[string]webhook.Failing {
	all := map[string]webhook.Failing{}
	for _, w := range s.node.View().Webhooks() {
		all[w.Name] = s.Failures.Of(w, listedDeliveries)
	}
	return all
}

func (s *Handlers) failureReport() []byte { return protocol.Marshal(s.ownFailures()) }

// failuresOf returns the leader's failures by webhook. It asks only if one of these webhooks has pending deliveries,
// and returns nothing if the leader does not respond, or is of a release that makes no such report.
func (s *Handlers) failuresOf(ctx context.Context, hooks ...*fsm.Webhook) (all map[string]webhook.Failing) {
	if !slices.ContainsFunc(hooks, hasPending) {
		return nil
	}
	node, ok := s.node.(failureExchange)
	if !ok {
		return s.ownFailures()
	}
	if json.Unmarshal(node.DeliveriesOfLeader(ctx), &all) != nil {
		return nil
	}
	return all
}

func hasPending(w *fsm.Webhook) bool {
	waiting, _ := w.Outbox()
	return waiting > 0
}
