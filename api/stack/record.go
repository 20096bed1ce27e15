package stack

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"conclave/client"
	"conclave/cluster/sim"
)

// Record is what the clients of a storm asked for and saw, and what the nodes published.
type Record struct {
	history    *sim.History
	spectators []*spectator

	mu         sync.Mutex // guards all below, also the copies of the watchers
	calls      []call
	beliefs    []belief
	sightings  []sighting
	failures   []failure
	watchers   []*watcher
	policyRevs []uint64 // from which each policy applies; they alternate
	show       showRecord
}

// call is a write of a value that no other call has.
type call struct {
	user         string
	name, value  string // name is a key or a topic
	began, ended time.Duration
	rev          uint64
	err          error
}

// belief is a time in which a client held the lock, as far as it knew.
type belief struct {
	user     string
	fence    uint64
	from, to time.Duration
}

// sighting is something that a watcher was sent.
type sighting struct {
	user, room string
	rev        uint64
	item       item
}

// failure is an error that ended something other than a call.
type failure struct {
	user, room, session string
	what                string
	err                 error
}

// watcher is a mirror of the hall, with its copy after each update.
type watcher struct {
	user    string
	filters []client.Filter
	stream  client.StreamOptions
	mirror  *client.Mirror
	copies  []copyAt
}

type copyAt struct {
	rev      uint64
	state    state
	snapshot bool
}

// item names a part of a room's state.
type item struct {
	kind kind
	name string // a key, a topic, or the id of a peer
	id   string // a fence, or the id of a kept message
}

type kind string

const (
	entry   kind = "entry"
	holder  kind = "holder"
	peer    kind = "peer"
	message kind = "message"
)

// state is a room, or a copy of it. Items are equal if their texts are.
type state map[item]string

func entryText(rev uint64, value []byte) string { return fmt.Sprintf("%s of rev %d", value, rev) }

func peerText(role string, attached bool) string { return fmt.Sprint(role, ", attached: ", attached) }

// Counts says how much happened, so that a test can tell that a storm has checked something.
func (r *Record) Counts() (acknowledged, copies, locks int) {
	for _, c := range r.calls {
		if c.err == nil {
			acknowledged++
		}
	}
	for _, w := range r.watchers {
		copies += len(w.copies)
	}
	return acknowledged, copies, len(r.beliefs)
}

func (r *Record) now() time.Duration { return r.history.Now() }

func add[T any](r *Record, list *[]T, item T) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*list = append(*list, item)
}

// follow records the updates of a mirror, and its copy after each.
func (r *Record) follow(user string, filters []client.Filter, stream client.StreamOptions, m *client.Mirror) {
	w := &watcher{user: user, filters: filters, stream: stream, mirror: m}
	add(r, &r.watchers, w)
	var first uint64
	m.OnChange(func(u client.Update) {
		r.shown(user, hall, u)
		if first == 0 {
			first = u.Rev
		}
		isEarly := u.Rev == first && len(u.Events) == 1 && u.Events[0].Type == client.EventMessage
		if len(u.Ephemeral) == 0 && !isEarly {
			add(r, &w.copies, copyAt{u.Rev, copyOf(m), u.Snapshot != nil})
		}
	})
}

func copyOf(m *client.Mirror) state {
	s := state{}
	for _, e := range m.Entries("") {
		s[item{kind: entry, name: e.Key}] = entryText(e.Rev, e.Value)
	}
	for _, p := range m.Peers() {
		s[item{kind: peer, name: p.Peer}] = peerText(p.Role, p.State == client.PeerAttached)
	}
	for _, l := range m.Locks() {
		for _, h := range l.Holders {
			s[item{holder, l.Key, fmt.Sprint(h.Fence)}] = h.Owner
		}
	}
	for _, e := range slices.Concat(m.Messages("chat"), m.Messages("staff")) {
		s[item{message, e.Topic, e.ID}] += string(e.Data) // one that is there twice has another text
	}
	return s
}

// shown records the keys and messages in an update.
func (r *Record) shown(user, room string, u client.Update) {
	see := func(rev uint64, k kind, name string) {
		add(r, &r.sightings, sighting{user, room, rev, item{k, name, ""}})
	}
	if u.Snapshot != nil {
		for _, e := range u.Snapshot.Stores["default"] {
			see(u.Rev, entry, e.Key)
		}
		for _, e := range u.Snapshot.Messages {
			see(u.Rev, message, e.Topic)
		}
	}
	for _, e := range u.Events {
		if e.Key != "" {
			see(e.Rev, entry, e.Key)
		} else if e.Topic != "" {
			see(e.Rev, message, e.Topic)
		}
	}
}
