package watch

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/cluster"
	"conclave/fsm"
)

// presenceTopic is the topic of which each node remembers every peer's last ephemeral message to everybody.
const presenceTopic = "~presence"

// The memory that remembered values may take. A value above these bounds is still delivered, but not remembered.
const (
	maxPresenceBytes        = 64 << 20 // on this node
	maxPresenceCallerBytes  = 16 << 20 // of one user or address
	MaxPresenceSessionBytes = 8 << 20
	maxPresenceUserBytes    = MaxPresenceSessionBytes / 4 // of one user with a token in one session
)

const (
	presenceSweepEvery = 5 * time.Second
	presenceAskEvery   = 30 * time.Second // at most, for one session
	presenceFrameBytes = 32 << 10
)

// presence remembers the last presence value of each peer, so that a watcher that connects learns the current values
// without any peer repeating its own to the whole room. It lives in memory only. A node that has missed values, for
// example before a restart, asks the other nodes for those that their own clients have sent.
type presence struct {
	node    service.Node
	deliver func([]*cluster.Ephemeral) // to the watchers of this node; it must not block

	// relayMu is held from reading a value until it is relayed, so that a copy never follows a newer value.
	relayMu sync.Mutex
	wake    chan struct{} // tells run that there is something to relay

	// The relay calls receive under its own lock, so nothing may be relayed under mu.
	mu       sync.Mutex
	asks     map[string]struct{}         // the sessions whose values this node is to ask for
	replies  map[string]struct{}         // the sessions whose values another node has asked for
	sessions map[string]*sessionPresence // by id
	bytes    int
	byCaller map[string]int
	failures uint64 // of the relay, at the last sweep
}

type sessionPresence struct {
	room     string
	rev      uint64                    // the session existed at this revision
	values   map[string]*presenceValue // by peer
	bytes    int
	byUser   map[string]int
	askedAt  time.Time
	askAgain bool // the relay may lose a message, so the next sweep repeats the question once
}

type presenceValue struct {
	by     fsm.By
	data   []byte
	rev    uint64 // of the state of the sender's node
	local  bool   // it was sent through this node
	caller string // whose share it takes
	unsure int    // for how many more sweeps a failure of the relay may concern it
	lost   bool   // the relay may have lost it, so a copy is due
	// forAll is the value as a message that no peer has joined too late for. It is made when it is first needed.
	forAll *cluster.Ephemeral
}

// size estimates the memory of a value, together with its encoded form.
func (v *presenceValue) size() int { return 768 + 2*len(v.data) }

func newPresence(node service.Node, deliver func([]*cluster.Ephemeral)) *presence {
	return &presence{
		node: node, deliver: deliver, sessions: make(map[string]*sessionPresence), byCaller: make(map[string]int),
		wake: make(chan struct{}, 1), asks: make(map[string]struct{}), replies: make(map[string]struct{}),
	}
}

// isPresence reports whether a message is a peer's presence value for everybody.
func isPresence(e *cluster.Ephemeral) bool {
	return e.Message.Topic == presenceTopic && e.By.Peer != "" && e.Message.Named() == 0
}

func PresenceMessage(room, session string, rev uint64, by fsm.By, data []byte, to []string) *cluster.Ephemeral {
	return cluster.NewEphemeral(room, session, rev, by, &fsm.Message{Topic: presenceTopic, Data: data, Peers: to})
}

// session returns the record of a session, and makes it if there is none. Callers hold mu.
func (p *presence) session(room, id string, rev uint64) *sessionPresence {
	s := p.sessions[id]
	if s == nil {
		s = &sessionPresence{room: room, rev: rev, values: map[string]*presenceValue{}, byUser: map[string]int{}}
		p.sessions[id] = s
	}
	return s
}

// remember replaces the value of a message's sender. Callers hold mu.
func (p *presence) remember(e *cluster.Ephemeral, local bool) {
	s := p.session(e.Room, e.Session, e.Rev)
	p.forget(s, e.By.Peer)
	v := &presenceValue{by: e.By, data: e.Message.Data, rev: e.Rev, local: local, caller: e.Session}
	if live := p.node.View().Session(e.Room); live != nil && live.Peer(e.By.Peer) != nil {
		v.caller = cmp.Or(live.Peer(e.By.Peer).Address, v.caller)
	}
	if local {
		v.unsure = unsureSweeps
	}
	n := v.size()
	if p.bytes+n > maxPresenceBytes || s.bytes+n > MaxPresenceSessionBytes ||
		p.byCaller[v.caller]+n > maxPresenceCallerBytes ||
		v.by.User != "" && s.byUser[v.by.User]+n > maxPresenceUserBytes {
		return
	}
	v.data = bytes.Clone(v.data) // it is part of a larger buffer
	s.values[e.By.Peer] = v
	p.charge(s, v, n)
}

// forget removes the value of a peer, if it has one. Callers hold mu.
func (p *presence) forget(s *sessionPresence, peer string) {
	if v := s.values[peer]; v != nil {
		delete(s.values, peer)
		p.charge(s, v, -v.size())
	}
}

func (p *presence) charge(s *sessionPresence, v *presenceValue, n int) {
	p.bytes += n
	s.bytes += n
	addBytes(p.byCaller, v.caller, n)
	addBytes(s.byUser, v.by.User, n)
}

// addBytes adds to the sum of a name. A sum of zero is not kept.
func addBytes(sums map[string]int, name string, n int) {
	if sums[name] += n; sums[name] == 0 {
		delete(sums, name)
	}
}

// current returns the values of a session for a watcher that has reached v. early has those whose senders have joined
// after v. If this node may have missed values, it asks for them: they arrive like new ones.
func (p *presence) current(v *fsm.View, session *fsm.Session) (values, early []*cluster.Ephemeral) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.sessions[session.ID]
	if (s == nil || time.Since(s.askedAt) > presenceAskEvery) && p.hasPeerElsewhere(session) {
		s = p.session(session.Room, session.ID, v.Rev())
		s.askedAt, s.askAgain = time.Now(), true
		p.schedule(p.asks, session.ID)
	}
	if s == nil {
		return nil, nil
	}
	for peer, value := range s.values {
		switch {
		case session.Peer(peer) != nil:
			if value.forAll == nil {
				value.forAll = PresenceMessage(s.room, session.ID, math.MaxUint64, value.by, value.data, nil)
			}
			values = append(values, value.forAll)
		case value.rev > v.Rev():
			early = append(early, PresenceMessage(s.room, session.ID, value.rev, value.by, value.data, nil))
		}
	}
	return values, early
}

// run relays and sweeps until ctx ends.
func (p *presence) run(ctx context.Context) {
	ticker := time.NewTicker(presenceSweepEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
			p.relayScheduled()
		case <-ticker.C:
			p.Sweep()
			p.repeatLost()
		}
	}
}

// Sweep forgets the values of peers that have left and of sessions that have ended.
func (p *presence) Sweep() {
	v := p.node.View()
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, s := range p.sessions {
		live := v.Session(s.room)
		ended := live == nil || live.ID != id
		for peer, value := range s.values {
			if value.rev <= v.Rev() && (ended || live.Peer(peer) == nil) {
				p.forget(s, peer)
			}
		}
		switch {
		case ended && len(s.values) == 0:
			delete(p.sessions, id)
		case s.askAgain:
			s.askAgain = false
			p.schedule(p.asks, id)
		}
	}
}

// sendPresence sends the watcher the current presence values, if match lets them through. The stream must have sent
// all events up to v.
func (s *Stream) sendPresence(v *fsm.View, session *fsm.Session, match *protocol.Matcher) error {
	if session == nil || !match.Passes(&fsm.Event{Type: fsm.EventMessage, Topic: presenceTopic}) {
		return nil
	}
	values, early := s.presence.current(v, session)
	s.earlyPresence = nil
	for len(values) > 0 {
		n, size := 0, 0
		for ; n < len(values) && size < presenceFrameBytes; n++ {
			size += values[n].Size()
		}
		s.remote.Charge(size) // like a snapshot, a client can ask for them again and again
		if _, err := s.SendEphemeral(values[:n], v, session); err != nil {
			return err
		}
		values = values[n:]
	}
	s.earlyPresence = early
	return nil
}

// Usage returns how many bytes the values take, and how many records of sessions and callers there are.
func (p *presence) Usage() (bytes, records int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes, len(p.sessions) + len(p.byCaller)
}

// Drop forgets the value of a peer, as a restart does. It reports whether the session had any values.
func (p *presence) Drop(session, peer string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.sessions[session]
	if s != nil {
		p.forget(s, peer)
	}
	return s != nil
}
