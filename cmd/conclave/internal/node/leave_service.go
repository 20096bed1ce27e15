package node

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"conclave/api"
	"conclave/cluster"
)

// fewSockets is how many sockets may close at once. A proxy with one core needs a second for their handshakes.
const fewSockets = 100

// leaveService moves the sockets to other nodes before anything closes, and returns how much of --stop-timeout it has
// used. The node serves throughout, and transfers leadership at once, so that writes do not wait for that at the end. It
// refuses sockets only after --drain-delay, and as late as it can, because some clients have no other route.
func (o *serveOptions) leaveService(front *api.Server, node *cluster.Node, logger *slog.Logger) (used time.Duration) {
	if o.drainDelay == 0 && front.Sockets() <= fewSockets {
		return 0
	}
	delayEnds := time.Now().Add(o.drainDelay)
	ends := delayEnds.Add(o.stopTimeout * 2 / 3)
	front.BeginDrain()
	others := &otherNodes{node: node, timeout: o.timeout}
	others.check(context.Background()) // before the transfer, during which there is no leader
	defer InBackground(others.watch)()
	defer InBackground(func(ctx context.Context) { transferLeadership(ctx, node, logger) })()

	futile := func() bool { return others.areGone.Load() && !time.Now().Before(delayEnds) }
	shed := func() {
		sockets, began := front.Sockets(), time.Now()
		logger.Info("closing the sockets", "sockets", sockets, "within", time.Until(ends).Round(time.Second))
		rushed := front.ShedSockets(time.Until(ends), futile, spreadFor(sockets, o.stopTimeout))
		logger.Info(others.outcome(), "sockets", sockets, "left", front.Sockets(),
			"took", time.Since(began).Round(time.Millisecond))
		if rushed > 0 {
			logger.Warn("time ran short, so sockets were closed faster than the other nodes took them: "+
				"raise --stop-timeout and the supervisor's timeout", "sockets", rushed, "stop_timeout", o.stopTimeout)
		}
	}

	time.Sleep(time.Until(delayEnds) - o.drainDelay/2) // so that a load balancer notices that /readyz fails
	if o.drainDelay > 0 && front.Sockets() > 0 && !others.areGone.Load() {
		shed()
	}
	// A load balancer may have sent the sockets back until the end of the delay, so they get another chance to move.
	if o.drainDelay == 0 || time.Now().Before(delayEnds) {
		time.Sleep(time.Until(delayEnds))
		if front.Sockets() > fewSockets {
			shed()
		}
	}
	if !futile() { // otherwise the closes have already been spread
		front.SendSocketsAway(min(spreadFor(front.Sockets(), o.stopTimeout), time.Until(ends)))
	}
	return time.Since(delayEnds)
}

// spreadFor returns the time over which a node closes the sockets that cannot move. Their clients are locked out for that
// long, so it is short.
func spreadFor(sockets int, stopTimeout time.Duration) time.Duration {
	const atOnce, perSocket, longest = 1000, 2 * time.Millisecond, 5 * time.Second
	if sockets <= atOnce {
		return 0
	}
	return min(time.Duration(sockets)*perSocket, longest, stopTimeout/3)
}

func transferLeadership(ctx context.Context, node *cluster.Node, logger *slog.Logger) {
	if node.OwnStatus().Leader != node.ID() {
		return
	}
	// If ctx has ended, the sockets have left first, and the node transfers leadership as it closes.
	if err := node.Transfer(ctx, ""); err != nil && ctx.Err() == nil {
		logger.Info("leadership stays here until the end", "reason", err) // there may be no other voter
	}
}

// otherNodes finds out whether any other node can take the clients of this one.
type otherNodes struct {
	node    *cluster.Node
	timeout time.Duration // of Raft

	areGone  atomic.Bool
	checks   int // how many have had a verdict
	failures int // how many of them, in a row, have found no node
}

// outcome describes a finished handover for the log.
func (o *otherNodes) outcome() string {
	if o.areGone.Load() {
		return "closed the sockets, although no other node can take them"
	}
	return "sent the sockets to other nodes, except for those that came back"
}

func (o *otherNodes) watch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(o.timeout / 4):
			o.check(ctx)
		}
	}
}

func (o *otherNodes) check(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	status := o.node.Status(ctx)
	o.note(&status)
}

// note records a verdict. Once a node has been found, it takes ten verdicts in a row to give up, because an election or
// a late report would otherwise send a crowd to nodes that are already busy. There is no such doubt if the whole cluster
// is being stopped.
func (o *otherNodes) note(s *cluster.Status) {
	mayStay := func(m cluster.Member) bool { return m.ID != s.ID && !m.Stopping && m.Reach != cluster.ReachRefused }
	if !slices.ContainsFunc(s.Members, mayStay) {
		o.areGone.Store(true)
		return
	}
	if s.Leader != "" && s.FailureTolerance == nil {
		return // the leader has not responded in time, so the members' health is unknown
	}
	stays := func(m cluster.Member) bool { return m.ID != s.ID && m.Healthy && !m.Stopping }
	o.checks++
	o.failures++
	if s.Leader != "" && slices.ContainsFunc(s.Members, stays) {
		o.failures = 0
	}
	o.areGone.Store(o.failures >= min(10, o.checks))
}
