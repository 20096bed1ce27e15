// Package presence remembers the last presence value of each peer, and exchanges these values with the other nodes.
//
// It guarantees that its memory is bounded, and that a copy of a value never follows a newer one. It must never decide
// who may see a value. Package watch passes all ephemeral messages through it. It owns one goroutine, Run.
package presence

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"conclave/api/internal/service"
	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/ledger"
)

// Topic is the topic of which each node remembers every peer's last ephemeral message to everybody.
const Topic = "~presence"

// MaxSessionBytes bounds the remembered values of one session, because every watcher that connects gets them.
// Here and on the whole node, whoever holds the most gives way. A value that is not remembered is still delivered.
const MaxSessionBytes = 8 << 20

const (
	presenceSweepEvery = 5 * time.Second
	presenceAskEvery   = 30 * time.Second // at most, for one session
)

// Values remembers the last presence value of each peer, so that a watcher that connects learns the current values
// without any peer repeating its own to the whole room. It lives in memory only. A node that has missed values, for
// example before a restart, asks the other nodes for those that their own clients have sent.
type Values struct {
	node    service.Node
	deliver func([]*cluster.Ephemeral) // to the watchers of this node; it must not block

	// relayMu is held from reading a value until it is relayed, so that a copy never follows a newer value.
	relayMu sync.Mutex
	wake    chan struct{} // tells Run that there is something to relay

	// The relay calls Receive under its own lock, so nothing may be relayed under mu.
	mu       sync.Mutex
	asks     map[string]struct{}         // the sessions whose values this node is to ask for
	replies  map[string]struct{}         // the sessions whose values another node has asked for
	sessions map[string]*sessionPresence // by id
	memory   ledger.Pool[*presenceValue]
	failures uint64 // of the relay, at the last sweep
}

type sessionPresence struct {
	room     string
	rev      uint64                    // the session existed at this revision
	values   map[string]*presenceValue // by peer
	memory   ledger.Pool[*presenceValue]
	askedAt  time.Time
	askAgain bool // the relay may lose a message, so the next sweep repeats the question once
}

type presenceValue struct {
	by    fsm.By
	data  []byte
	rev   uint64 // of the state of the sender's node
	local bool   // it was sent through this node

	unsure int  // for how many more sweeps a failure of the relay may concern it
	lost   bool // the relay may have lost it, so a copy is due

	session           *sessionPresence
	inNode, inSession ledger.Entry[*presenceValue]

	// forAll is the value as a message that no peer has joined too late for. It is made when it is first needed.
	forAll *cluster.Ephemeral
}

// size estimates the memory of a value, together with its encoded form.
func (v *presenceValue) size() int { return 1024 + 2*len(v.data) }

// New returns the empty values of a node. The caller must run Run, and pass what other nodes relay to Receive.
func New(node service.Node, deliver func([]*cluster.Ephemeral)) *Values {
	return &Values{
		node: node, deliver: deliver, sessions: make(map[string]*sessionPresence),
		memory: ledger.Pool[*presenceValue]{Max: ledger.PresenceBytes},
		wake:   make(chan struct{}, 1), asks: make(map[string]struct{}), replies: make(map[string]struct{}),
	}
}

// isPresence reports whether a message is a peer's presence value for everybody.
func isPresence(e *cluster.Ephemeral) bool {
	return e.Message.Topic == Topic && e.By.Peer != "" && e.Message.Named() == 0
}

// Message returns a value as an ephemeral message.
func Message(room, session string, rev uint64, by fsm.By, data []byte, to []string) *cluster.Ephemeral {
	return cluster.NewEphemeral(room, session, rev, by, &fsm.Message{Topic: Topic, Data: data, Peers: to})
}

// session returns the record of a session, and makes it if there is none. Callers hold mu.
func (p *Values) session(room, id string, rev uint64) *sessionPresence {
	s := p.sessions[id]
	if s == nil {
		s = &sessionPresence{room: room, rev: rev, values: map[string]*presenceValue{}}
		s.memory.Max = MaxSessionBytes
		p.sessions[id] = s
	}
	return s
}

// remember replaces the value of a message's sender. Callers hold mu.
func (p *Values) remember(e *cluster.Ephemeral, local bool) {
	s := p.session(e.Room, e.Session, e.Rev)
	p.forget(s, e.By.Peer)
	v := &presenceValue{by: e.By, rev: e.Rev, local: local, session: s, data: e.Message.Data}
	v.inNode.Value, v.inSession.Value, s.values[e.By.Peer] = v, v, v
	if local {
		v.unsure = unsureSweeps
	}
	caller := e.Session
	if live := p.node.View().Session(e.Room); live != nil && live.Peer(e.By.Peer) != nil {
		caller = cmp.Or(live.Peer(e.By.Peer).Address, caller)
	}
	if s.memory.Reserve(&v.inSession, cmp.Or(e.By.User, e.By.Peer), v.size(), p.evict) &&
		p.memory.Reserve(&v.inNode, caller, v.size(), p.evict) {
		v.data = bytes.Clone(v.data) // it is part of a larger buffer
	}
}

// forget removes the value of a peer, if it has one. Callers hold mu.
func (p *Values) forget(s *sessionPresence, peer string) {
	if v := s.values[peer]; v != nil {
		p.evict(v)
	}
}

func (p *Values) evict(v *presenceValue) {
	delete(v.session.values, v.by.Peer)
	v.session.memory.Remove(&v.inSession)
	p.memory.Remove(&v.inNode)
}

// Current returns the values of a session for a watcher that has reached v. early has those whose senders have joined
// after v. If this node may have missed values, it asks for them: they arrive like new ones.
func (p *Values) Current(v *fsm.View, session *fsm.Session) (values, early []*cluster.Ephemeral) {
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
				value.forAll = Message(s.room, session.ID, math.MaxUint64, value.by, value.data, nil)
			}
			values = append(values, value.forAll)
		case value.rev > v.Rev():
			early = append(early, Message(s.room, session.ID, value.rev, value.by, value.data, nil))
		}
	}
	return values, early
}

// Run relays and sweeps until ctx ends.
func (p *Values) Run(ctx context.Context) {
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
func (p *Values) Sweep() {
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

// Usage returns how many bytes the values take, and of how many sessions there are records.
func (p *Values) Usage() (bytes, records int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.memory.Used(), len(p.sessions)
}

// Drop forgets the value of a peer, as a restart does. It reports whether the session had any values.
func (p *Values) Drop(session, peer string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.sessions[session]
	if s != nil {
		p.forget(s, peer)
	}
	return s != nil
}
