package fsm

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Machine adapts a State to raft: it decodes log entries, applies them, appends to the rings, publishes a View
// and calls the observers, in that order. Raft's FSM goroutine calls it; View, Ring and Observe may be called
// from any goroutine.
type Machine struct {
	state     *State // only raft's FSM goroutine uses it, stopped and decoder
	stopped   bool   // a log entry could not be read: nothing is applied after it
	decoder   decoder
	least     int // see LimitRules
	fatal     func(error)
	observers []func(*Published)

	view atomic.Pointer[View]

	mu    sync.Mutex
	rings map[string]*Ring // of live sessions, by room; made with the first frame or by Ring
	idle  idleRings        // finds rings without new frames
}

var _ raft.BatchingFSM = (*Machine)(nil)

// Published is what changed from one View to the next. Several log entries may share one publication.
type Published struct {
	View      *View
	Index     uint64 // of the last raft entry applied, a command or a configuration
	Term      uint64 // its raft term; 0 when restored
	Batches   []BatchOutcome
	Changed   []RoomChange // rooms with new frames, each once
	WaitEnds  []WaitEnd
	Deadlines []Deadline
	Hashes    []HashRequest
	Results   []ResultFate
	Restored  bool // the whole state was replaced (an installed snapshot or a restore)
}

// RoomChange says that a room has new frames, and what they do to peers and queues.
type RoomChange struct {
	Room   string
	Moved  []string // ids of these peers, sorted
	Users  []string // whose member keys were deleted, sorted
	Ended  bool     // a session of the room has ended
	Queues bool     // watchers are told of the queue of a lock
	Spans  []string // of this node's requests that have changed the room, if they are traced; package cluster sets them

	// EndedRings are those of the sessions that commands have ended, in order. Machine.Ring does not find them any
	// more, and the simulation records every frame.
	EndedRings []*Ring

	// Departures are the frames in which a peer has left or the session has ended.
	Departures []RoomFrame
}

// NewMachine returns a machine with an empty state. It calls fatal once, when a log entry cannot be read: to
// go on would let replicas diverge. Nothing is applied after that, even if fatal returns.
func NewMachine(fatal func(error)) *Machine {
	m := &Machine{state: NewState(), decoder: decoder{seen: new(names)}, fatal: fatal, rings: make(map[string]*Ring)}
	m.view.Store(m.state.Publish())
	return m
}

// LimitRules makes the machine apply no entry by lower rules than least, and stop at higher ones than known. Call it
// before raft starts.
func (m *Machine) LimitRules(least, known int) {
	m.least, m.state.rules, m.state.known = least, max(least, m.state.rules), known
	m.view.Store(m.state.Publish())
}

// Observe adds a function that is called after each publication, in order, on raft's FSM goroutine. It must
// not block. Add all observers before raft starts.
func (m *Machine) Observe(f func(*Published)) { m.observers = append(m.observers, f) }

// View returns the last published state.
func (m *Machine) View() *View { return m.view.Load() }

// Ring returns the ring of a room's live session, or nil if the room has none.
func (m *Machine) Ring(room string) *Ring {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.rings[room]; r != nil {
		return r
	}
	// publish adds frames to the rings and stores the View under this lock. So there is no frame between the
	// last event of this View and the new ring.
	s := m.View().Session(room)
	if s == nil {
		return nil
	}
	r := newRing(s.ID, s.LastEventRev)
	r.machine = m
	m.rings[room] = r
	return r
}

// Apply applies a single entry.
func (m *Machine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies log entries in order and publishes once. All values that it returns are nil: the
// observers get the results.
func (m *Machine) ApplyBatch(logs []*raft.Log) []any {
	p := &Published{}
	var frames []RoomFrame
	for _, l := range logs {
		if m.stopped {
			break
		}
		if l.Index <= m.state.index {
			continue // applied before a late snapshot: see Restore
		}
		if l.Type != raft.LogCommand {
			m.state.skip(l.Index)
		} else if out := m.apply(l); out != nil {
			if frames == nil {
				frames = out.Frames // most batches have one entry, which needs no copy
			} else {
				frames = append(frames, out.Frames...)
			}
			p.Batches = append(p.Batches, out.Batches...)
			p.WaitEnds = append(p.WaitEnds, out.WaitEnds...)
			p.Deadlines = append(p.Deadlines, out.Deadlines...)
			p.Hashes = append(p.Hashes, out.Hashes...)
			p.Results = append(p.Results, out.Results...)
		} else {
			break
		}
		p.Index, p.Term = l.Index, l.Term
	}
	if p.Index != 0 {
		m.publish(p, frames)
	}
	return make([]any, len(logs))
}

// apply decodes and applies one log entry. It returns nil if the entry cannot be read.
func (m *Machine) apply(l *raft.Log) *Outcome {
	entry, err := decodeLogEntry(&m.decoder, l.Data)
	if err == nil {
		err = checkFormat(entry.V, m.state.known)
	}
	if err == nil && m.least == FirstRules && m.state.rules == FirstRules && m.state.rev > 0 &&
		entry.Rules() == SecondRules {
		err = errOtherRules
	}
	if err != nil {
		m.stopped = true
		m.fatal(fmt.Errorf("log entry %d of term %d: %w", l.Index, l.Term, err))
		return nil
	}
	return m.state.applyForRings(l.Index, l.Term, entry)
}

// publish makes a new state visible: the rings and the View together. Then it calls the observers. So a reader
// of the new View finds its new events in the rings.
func (m *Machine) publish(p *Published, frames []RoomFrame) {
	p.View = m.state.Publish()
	rooms := min(len(frames), m.state.rooms.len()) // about how many have changed
	changed := make(map[string]int, rooms)
	p.Changed = slices.Grow(p.Changed, rooms)
	most := math.MaxInt // bytes of all frames
	if m.state.most.Bytes > 0 {
		most = max(m.state.most.Bytes, minFrameBytes) // events may take as much as what they are about
	}
	m.mu.Lock()
	m.idle.limit(most)
	events := 0
	for i := range frames {
		f := &frames[i]
		if skipFrames && i+1 < len(frames) && frames[i+1].Room == f.Room {
			continue
		}
		ring := m.append(f)
		events += f.Frame.count()
		at, ok := changed[f.Room]
		if !ok {
			at = len(p.Changed)
			changed[f.Room] = at
			p.Changed = append(p.Changed, RoomChange{Room: f.Room})
		}
		p.Changed[at].add(f, ring)
	}
	for i := range p.Changed {
		slices.Sort(p.Changed[i].Moved)
		slices.Sort(p.Changed[i].Users)
	}
	m.idle.dropIdleFrames(m.state.now)
	m.idle.dropEnded(m.state.now, maxIdleDropped+len(frames))
	m.idle.compactDue(m.state.now, maxCompacted+2*events)
	m.idle.dropExcess(m.state.now)
	m.view.Store(p.View)
	m.mu.Unlock()
	m.notify(p)
}

// add adds what a frame changes. r is its ring.
func (c *RoomChange) add(f *RoomFrame, r *Ring) {
	if f.Ended {
		c.Ended, c.EndedRings = true, append(c.EndedRings, r)
	}
	for user := range f.Frame.UnlistedUsers() {
		c.Users = append(c.Users, user)
		r.lastUnlisting.Store(f.Frame.Rev)
	}
	departs := f.Ended
	for _, e := range f.Frame.parts().others {
		departs = departs || e.Type == EventPeer && e.State == "left"
		if e.Type == EventPeer && (e.State == "attached" || e.State == "detached" || e.State == "left") {
			c.Moved = append(c.Moved, e.Peer.ID)
		}
		c.Queues = c.Queues || e.Type == EventLock && e.State == "queue"
	}
	if departs {
		f.Frame.fill()
		c.Departures = append(c.Departures, *f)
	}
}

func (m *Machine) notify(p *Published) {
	for _, f := range m.observers {
		f(p)
	}
}

// append adds a frame to the ring of its session, and returns the ring. If the session has ended, it closes and
// removes the ring.
func (m *Machine) append(f *RoomFrame) *Ring {
	r := m.rings[f.Room]
	if r == nil {
		r = newRing(f.Session, f.Floor)
		r.machine = m
		m.rings[f.Room] = r
	}
	if r.holder = f.Holder; f.Ended {
		r.end(f.Last.forReaders())
	}
	r.append(f.Frame, m.state.now, f.sessionBytes, f.Ended)
	if f.Ended {
		m.idle.drop(r)
		m.idle.keepEnded(r, f, m.state.now)
		delete(m.rings, f.Room)
		return r
	}
	r.lasting = f.lasting
	m.idle.appended(r, m.state.now)
	return r
}

// Snapshot captures the state. Raft writes it while the machine applies new log entries.
func (m *Machine) Snapshot() (raft.FSMSnapshot, error) {
	if m.stopped { // raft would take it for a snapshot of the entries that were not applied, too
		return nil, errors.New("the state machine has stopped")
	}
	return &snapshot{view: m.View()}, nil
}

type snapshot struct{ view *View }

// Persist writes the snapshot to the sink of raft.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.view.WriteRaftSnapshot(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release is part of raft.FSMSnapshot; a View needs none.
func (s *snapshot) Release() {}

// Restore replaces the state by that of a snapshot, after it has read and verified the whole snapshot. It
// closes all rings; Ring makes new ones.
//
// It ignores a snapshot that is older than the state. Raft installs one if the network has delayed it for
// long, and then applies the log entries after it again. Going back would show old state to readers and
// watchers. The snapshot of a restored backup is not ignored: it has a greater revision.
func (m *Machine) Restore(source io.ReadCloser) error {
	defer source.Close()
	state, err := ReadSnapshot(source)
	if err == nil {
		err = checkFormat(Format(state.rules), m.state.known)
	}
	if errors.Is(err, ErrFormat) { // raft would try an older snapshot, or ask for this one for ever
		m.stopped = true
		m.fatal(err)
	}
	if err != nil {
		return err
	}
	state.rules, state.known = max(state.rules, m.least), m.state.known
	if state.index < m.state.index && state.rev <= m.state.rev {
		return nil
	}
	m.state, m.stopped = state, false
	p := &Published{View: state.Publish(), Index: state.index, Restored: true}
	m.mu.Lock()
	for room, r := range m.rings {
		p.Changed = append(p.Changed, RoomChange{Room: room, Ended: true})
		r.close(true)
	}
	m.idle.closeEnded()
	m.rings, m.idle = make(map[string]*Ring), idleRings{lost: state.rev}
	m.view.Store(p.View)
	m.mu.Unlock()
	slices.SortFunc(p.Changed, func(a, b RoomChange) int { return strings.Compare(a.Room, b.Room) })
	m.notify(p)
	return nil
}
