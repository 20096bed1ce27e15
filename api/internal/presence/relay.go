package presence

import (
	"bytes"
	"math"
	"slices"

	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/defect"
)

// ToNodes addresses a message to the other nodes. It is not a valid peer id, so no client can name it, and a node of an
// earlier release delivers the message to nobody. From a peer, such a message is a copy of its last value. From the
// system, it asks for the copies.
const ToNodes = "@nodes"

var toNodes = []string{ToNodes}

// Publish delivers and relays a message of one of this node's clients.
func (p *Values) Publish(e *cluster.Ephemeral) {
	local := e
	if isPresence(e) {
		p.relayMu.Lock()
		defer p.relayMu.Unlock()
		p.mu.Lock()
		outdated := p.isOutdated(e)
		if !outdated {
			p.remember(e, true)
		}
		p.mu.Unlock()
		if outdated {
			return
		}
		local = forEveryPeer(e)
	}
	p.deliver([]*cluster.Ephemeral{local})
	p.node.Relay(e)
}

// forEveryPeer returns a value as a message that no peer has joined too late for. A peer whose join the sender's node
// had not applied yet would otherwise keep the previous value. Watchers still wait for the sender's join.
func forEveryPeer(e *cluster.Ephemeral) *cluster.Ephemeral {
	if defect.PresenceSkipsNewPeers && e.Message.Named() == 0 {
		return e
	}
	m := &fsm.Message{Topic: Topic, Data: e.Message.Data, Echo: e.Message.Echo}
	out := cluster.NewEphemeral(e.Room, e.Session, math.MaxUint64, e.By, m)
	out.Rev = e.Rev
	return out
}

// Receive takes the messages of another node.
func (p *Values) Receive(es []*cluster.Ephemeral) {
	if !slices.ContainsFunc(es, func(e *cluster.Ephemeral) bool { return e.Message.Topic == Topic }) {
		p.deliver(es)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	out := make([]*cluster.Ephemeral, 0, len(es))
	for _, e := range es {
		switch {
		case isPresence(e) && p.isOutdated(e):
		case isPresence(e):
			p.remember(e, false)
			out = append(out, forEveryPeer(e))
		case e.Message.Topic != Topic || !slices.Equal(e.Message.Peers, toNodes):
			out = append(out, e)
		case e.By.Kind == fsm.CallerSystem:
			p.schedule(p.replies, e.Session)
		case p.isNews(e):
			p.remember(e, false)
			out = append(out, forEveryPeer(e))
		}
	}
	p.deliver(out)
}

// isOutdated reports whether a value comes late from an earlier connection of its peer. A node that serves the later
// connection has applied its attach, so its values have greater revisions. Callers hold mu.
func (p *Values) isOutdated(e *cluster.Ephemeral) bool {
	s := p.sessions[e.Session]
	if s == nil || s.values[e.By.Peer] == nil || e.Rev >= s.values[e.By.Peer].rev {
		return false
	}
	// A peer without a socket may send each value through another node, so its revisions say nothing.
	live := p.node.View().Session(e.Room)
	return live == nil || live.Peer(e.By.Peer) == nil || live.Peer(e.By.Peer).TTL == 0
}

// isNews reports whether a copy has a value that this node has missed. Callers hold mu.
func (p *Values) isNews(e *cluster.Ephemeral) bool {
	if s := p.sessions[e.Session]; s != nil && s.values[e.By.Peer] != nil {
		old := s.values[e.By.Peer]
		return e.Rev >= old.rev && !bytes.Equal(old.data, e.Message.Data)
	}
	return e.By.Peer != ""
}

func (p *Values) hasPeerElsewhere(session *fsm.Session) (found bool) {
	session.Peers(func(peer *fsm.Peer) bool {
		found = peer.Node != "" && peer.Node != p.node.ID()
		return !found
	})
	return found
}

// schedule adds a session to asks or replies. Callers hold mu.
func (p *Values) schedule(set map[string]struct{}, session string) {
	if p.sessions[session] == nil {
		return
	}
	set[session] = struct{}{}
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// relayScheduled sends the other nodes this node's questions, and copies of the values that they have asked for.
func (p *Values) relayScheduled() {
	p.relayMu.Lock()
	defer p.relayMu.Unlock()
	var out []*cluster.Ephemeral
	p.mu.Lock()
	for id := range p.asks {
		if s := p.sessions[id]; s != nil {
			out = append(out, Message(s.room, id, s.rev, fsm.By{Kind: fsm.CallerSystem}, []byte("null"), toNodes))
		}
	}
	for id := range p.replies {
		if s := p.sessions[id]; s != nil {
			out = s.appendCopies(out, id)
		}
	}
	clear(p.asks)
	clear(p.replies)
	p.mu.Unlock()
	for _, e := range out {
		p.node.Relay(e)
	}
}

const (
	unsureSweeps = 2       // a request of the relay has failed by then, if it fails
	repeatBytes  = 2 << 20 // about, for one sweep. More would push other messages out of the relay
)

// repeatLost sends copies of the recent values after a failure of the relay. The watchers on another node would
// otherwise keep the previous value until its peer changes it again.
func (p *Values) repeatLost() {
	relay, ok := p.node.(interface{ RelayFailures() uint64 }) // service.Node is released, and cannot get a method
	if !ok {
		return
	}
	p.relayMu.Lock()
	defer p.relayMu.Unlock()
	for _, e := range p.lostValues(relay.RelayFailures()) {
		p.node.Relay(e)
	}
}

// lostValues returns the copies that are due, given how often the relay has failed.
func (p *Values) lostValues(failures uint64) (copies []*cluster.Ephemeral) {
	p.mu.Lock()
	defer p.mu.Unlock()
	failed, size := failures != p.failures, 0
	p.failures = failures
	for id, s := range p.sessions {
		for _, v := range s.values {
			v.lost, v.unsure = v.lost || failed && v.unsure > 0, max(v.unsure-1, 0)
			if v.lost && size < repeatBytes {
				v.lost, v.unsure, size = false, unsureSweeps, size+v.size()
				copies = append(copies, Message(s.room, id, v.rev, v.by, v.data, toNodes))
			}
		}
	}
	return copies
}

// appendCopies appends the values that were sent through this node.
func (s *sessionPresence) appendCopies(out []*cluster.Ephemeral, id string) []*cluster.Ephemeral {
	for _, v := range s.values {
		if v.local {
			out = append(out, Message(s.room, id, v.rev, v.by, v.data, toNodes))
		}
	}
	return out
}
