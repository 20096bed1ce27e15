package sim

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"conclave/fsm"
	"conclave/lock"
)

// History is everything that happened in a simulation, with times: what clients asked and were told, what watchers
// saw, and what every node published. The checkers need nothing else.
type History struct {
	start   time.Time
	Virtual time.Duration // how long it lasted

	mu       sync.Mutex
	Ops      []*Op
	Reads    []*Reading
	Segments []*Segment
	Watches  []*Watch
	Renewals []Renewal
	Grants   map[uint64]fsm.WaitEnd         // of waits for locks, by waiter
	Owners   map[uint64]lock.Owner          // of those that ended without the lock, by waiter
	Hashes   map[uint64]map[string][32]byte // of states, by raft index and node

	Installed int // snapshots that replaced a running node's state
}

// NewHistory returns a history that begins now.
func NewHistory() *History {
	return &History{
		start: time.Now(), Grants: map[uint64]fsm.WaitEnd{}, Owners: map[uint64]lock.Owner{},
		Hashes: map[uint64]map[string][32]byte{},
	}
}

// Now returns the time since the history began.
func (h *History) Now() time.Duration { return time.Since(h.start) }

// Outcome is what a client knows of a request.
type Outcome int

// The outcomes: the three classes, and success.
const (
	Unknown    Outcome = iota // may have been applied, now or later
	Applied                   // Result is its result
	Refused                   // Result.Refusal says why; it changed nothing
	NotApplied                // certainly not in the log
)

func (o Outcome) String() string {
	return [...]string{"unknown", "applied", "refused", "not applied"}[o]
}

// Op is one command of a client, with all its retries.
type Op struct {
	Client       string
	Lane         string // the lane of a pipelining client, "" for others
	Place        int    // in the lane's order of Submit
	Command      *fsm.Command
	Call, Return time.Duration
	Outcome      Outcome
	Result       *fsm.Result // of Applied and Refused
}

func (o *Op) String() string {
	what := fmt.Sprintf("%s #%d kind %d", o.Client, o.Command.Request, o.Command.Kind)
	if put := o.put(); put != nil {
		what += fmt.Sprintf(" put %s=%s", put.Key, put.Value)
	}
	return fmt.Sprintf("%s [%v, %v] %s", what, o.Call, o.Return, o.Outcome)
}

// put returns the operation of a single put, nil for other commands.
func (o *Op) put() *fsm.Operation {
	if t := o.Command.Txn; t != nil && t.Single && t.Then[0].Kind == fsm.OpPut {
		return &t.Then[0]
	}
	return nil
}

// Reading is one linearizable read of a room's keys.
type Reading struct {
	Client, Node string
	Room         string
	Call, Return time.Duration
	Rev          uint64 // of the view
	Entries      map[string]*fsm.Entry
}

// Segment is what one process published for one session without a gap: exactly the frames with From < rev <= To.
type Segment struct {
	Node, Room, Session string
	From, To            uint64
	Frames              []Seen
}

// Seen is a frame with the time at which it was seen.
type Seen struct {
	*fsm.Frame
	At time.Duration
}

// Watch is what one watcher received, in order.
type Watch struct {
	Name, Room string
	Items      []WatchItem
	StaleRings []string // sessions that still had the room's ring after their end
}

// WatchItem is a snapshot (Frame nil) or a frame.
type WatchItem struct {
	Frame   *fsm.Frame
	Rev     uint64
	Session string
	Entries map[string]*fsm.Entry // of the default store
}

// Renewal is an acknowledged renewal, or the grant, of a lease: of a lock, or of a peer without a socket.
type Renewal struct {
	Room, Key string
	Peer      string // "" for a lock
	Fence     uint64
	Sent      time.Duration
	TTL       time.Duration
}

func (h *History) addOp(o *Op) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Ops = append(h.Ops, o)
}

func (h *History) addRead(r *Reading) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Reads = append(h.Reads, r)
}

func (h *History) addRenewal(r Renewal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Renewals = append(h.Renewals, r)
}

func (h *History) addWatch(w *Watch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Watches = append(h.Watches, w)
}

// hashEvery is after how many raft indexes a node's state is hashed. All nodes hash at the same indexes, as far as
// they publish at them.
const hashEvery = 32

// recorder records what one process publishes, on the process's publishing goroutine.
type recorder struct {
	before *fsm.View // the state that was published last
	h      *History
	node   string
	p      *process
	open   map[string]*following // by room
}

type following struct {
	ring    *fsm.Ring
	segment *Segment
}

// record makes the history record everything that a process publishes.
func (h *History) record(node string, p *process) {
	r := &recorder{h: h, node: node, p: p, open: map[string]*following{}, before: p.node.View()}
	r.followAll(p.node.View())
	p.node.Observe(r.published)
}

func (r *recorder) published(p *fsm.Published) {
	select {
	case <-r.p.killed:
		return
	default:
	}
	if p.Index%hashEvery == 0 {
		hash := p.View.Hash()
		r.h.mu.Lock()
		if r.h.Hashes[p.Index] == nil {
			r.h.Hashes[p.Index] = map[string][32]byte{}
		}
		r.h.Hashes[p.Index][r.node] = hash
		r.h.mu.Unlock()
	}
	r.h.mu.Lock()
	for _, g := range p.WaitEnds {
		r.h.Grants[g.Waiter] = g
		if s := r.before.Session(g.Room); s != nil && g.Refusal != nil {
			if w := s.Lock(g.Store, g.Key).Waiter(g.Waiter); w != nil {
				r.h.Owners[g.Waiter] = w.Owner
			}
		}
	}
	r.before = p.View
	r.h.mu.Unlock()
	if p.Restored { // a snapshot has replaced the rings: start again
		r.h.mu.Lock()
		r.h.Installed++
		r.h.mu.Unlock()
		r.followAll(p.View)
	}
	for _, change := range p.Changed {
		room := change.Room
		f := r.open[room]
		if f != nil {
			r.drain(f, p.View.Rev())
			if closed, _ := f.ring.Closed(); !closed {
				continue
			}
			delete(r.open, room)
		}
		for _, ring := range change.EndedRings {
			if f == nil || ring != f.ring { // the session has begun and ended in this publication
				r.begin(room, ring, p.View)
			}
		}
		r.follow(room, p.View)
	}
}

// followAll follows the sessions of a state that came from a snapshot. One of them may end with the next publication,
// and then its ring cannot be found any more.
func (r *recorder) followAll(v *fsm.View) {
	clear(r.open)
	v.Rooms("", "", func(s *fsm.Session) bool {
		r.follow(s.Room, v)
		return true
	})
}

// follow begins a segment with the ring of a room's live session.
func (r *recorder) follow(room string, v *fsm.View) {
	if ring := r.p.node.Ring(room); ring != nil {
		r.open[room] = r.begin(room, ring, v)
	}
}

// begin begins a segment with the frames that a ring has.
func (r *recorder) begin(room string, ring *fsm.Ring, v *fsm.View) *following {
	f := &following{ring, &Segment{Node: r.node, Room: room, Session: ring.Session(), From: ring.Floor()}}
	f.segment.To = f.segment.From
	r.h.mu.Lock()
	r.h.Segments = append(r.h.Segments, f.segment)
	r.h.mu.Unlock()
	r.drain(f, v.Rev())
	return f
}

// drain appends the new frames of a ring to the segment.
func (r *recorder) drain(f *following, upTo uint64) {
	frames, _, ok := f.ring.After(f.segment.To, upTo, 1<<30)
	r.h.mu.Lock()
	defer r.h.mu.Unlock()
	if !ok { // one publication had more frames than a ring holds: start a new segment
		f.segment = &Segment{Node: r.node, Room: f.segment.Room, Session: f.segment.Session, From: upTo, To: upTo}
		r.h.Segments = append(r.h.Segments, f.segment)
		return
	}
	now := r.h.Now()
	for _, frame := range frames {
		f.segment.Frames = append(f.segment.Frames, Seen{frame, now})
	}
	f.segment.To = max(f.segment.To, upTo)
}

// describe returns a frame as text, for error messages.
func describe(f *fsm.Frame) string {
	var b strings.Builder
	for _, e := range f.Events {
		fmt.Fprintf(&b, "%s %s/%s %s %v %d %d %s %s %+v at %d",
			e.Type, e.Store, e.Key, e.State, e.Owner, e.Fence, e.Waiting, e.Session, e.Reason, e.By, e.At)
		if e.Entry != nil {
			fmt.Fprintf(&b, " entry %+v", *e.Entry)
		}
		if e.Peer != nil {
			fmt.Fprintf(&b, " peer %+v", *e.Peer)
		}
		b.WriteByte('\n')
	}
	return b.String()
}
