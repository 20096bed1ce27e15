package cluster

import (
	"context"
	"maps"
	"time"

	"conclave/cluster/internal/health"
	"conclave/fsm"
)

// maxDetachPeers limits the peers of a room that one command detaches, so that a log entry always has room for it.
const maxDetachPeers = 200

// silentGrace is added to the grace of the peers of a silent node. A client that only listens notices the silence after
// up to two of the server's pings (api.Pace), whereas a process that ends closes its sockets.
const silentGrace = 40 * time.Second

// lostPeers finds the peers and lock waiters of nodes that have died or restarted, and detaches them. A search goes
// through all rooms. So it is made when the nodes have changed, and less and less often while it finds nothing.
type lostPeers struct {
	l             *leadership
	lastNodes     map[string]nodeLife // at the last search, to notice deaths and restarts
	emptySearches int                 // searches in a row that found nothing
	skipSearches  int                 // how many searches to skip
}

type nodeLife struct {
	incarnation uint64
	dead        bool
}

func (s *lostPeers) detach() {
	view := s.l.machine.View()
	nodes := make(map[string]nodeLife)
	anyDead := false
	for _, info := range view.Nodes() {
		state := nodeLife{info.Incarnation, !s.l.nodeAlive(info.ID)}
		nodes[info.ID] = state
		anyDead = anyDead || state.dead
	}
	switch {
	case !maps.Equal(nodes, s.lastNodes):
		s.emptySearches, s.skipSearches = 0, 0
	case s.skipSearches > 0:
		s.skipSearches--
		return
	case !anyDead && s.emptySearches > 3:
		return
	}
	s.lastNodes = nodes
	found := 0
	silent := map[string]bool{} // of the dead nodes that were asked
	view.NodeUse(func(node string, incarnation uint64) bool {
		current, known := nodes[node]
		return !known || current.dead || incarnation != current.incarnation
	}, func(c fsm.Control) {
		found++
		c.Term = s.l.term
		// A member may be unable to read the field under older rules.
		if nodes[c.Node] == (nodeLife{c.Incarnation, true}) && view.Rules() >= fsm.OldestWritableRules {
			if _, asked := silent[c.Node]; !asked {
				silent[c.Node] = s.l.isSilent(c.Node)
			}
			if silent[c.Node] {
				c.ExtraGrace = silentGrace.Milliseconds()
			}
		}
		peers := c.Peers
		for len(peers) > maxDetachPeers {
			c.Peers = peers[:maxDetachPeers]
			s.l.queueControl(c)
			peers = peers[maxDetachPeers:]
		}
		c.Peers = peers
		s.l.queueControl(c)
	})
	if found > 0 {
		s.emptySearches = 0
		return
	}
	s.emptySearches++
	s.skipSearches = min(s.emptySearches, 10)
}

// isSilent reports whether a node that sends no heartbeats may have left its sockets open: it neither answers, nor is
// its process known to have ended.
func (l *leadership) isSilent(node string) bool {
	server, ok := l.members.named(node)
	v := l.health.of(server.ID)
	ended := v.Condition == health.Ended || v.Report.Addr == "" && l.failover.EndedAsLeader(server.ID)
	if !ok || ended {
		return false
	}
	ctx, cancel := context.WithTimeout(l.ctx, l.timeout/2)
	defer cancel()
	how, _ := l.members.reach(ctx, &Member{ID: node, PeerAddr: string(server.Address)})
	return how == ReachTimeout || how == ReachError
}

// nodeAlive reports whether a node of that name is alive, with any data folder. One that has stepped aside counts as
// dead: it has closed its sockets, but submits no commands, so it cannot detach their peers itself.
func (l *leadership) nodeAlive(node string) bool {
	for _, v := range l.health.all() {
		if nameOf(v) == node && !v.Deserted(l.timeout) {
			return true
		}
	}
	return false
}
