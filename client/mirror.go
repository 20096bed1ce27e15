package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// Mirror is a copy of a room's state in this process that follows the room. It has the entries,
// peers and locks that its filters let through. Reading it is fast, and needs no context.
//
// The copy always shows one revision of the room, never half a transaction. While the connection is
// lost it stays as it was; then it catches up. A Mirror that has to start anew (Update.Reset) keeps
// the old state until the new one is complete.
//
// Two calls may see two revisions. Functions that are given to OnChange and Until see one. All
// methods may be called from any goroutine. What they return must not be changed.
type Mirror struct {
	cancel context.CancelCauseFunc
	ended  chan struct{} // closed when the goroutine has ended
	err    error         // why; set before ended is closed

	turn    sync.Mutex     // held while a revision is applied, or looked at by a function of the caller
	notify  []func(Update) // guarded by turn
	changed chan struct{}  // closed and replaced at each change; guarded by turn
	early   earlyMessages  // guarded by turn

	mu      sync.RWMutex
	rev     uint64                    // guarded by mu, as all below
	session string                    // "" while the room has none
	stores  map[string]*mirroredStore // by name
	peers   map[string]Peer           // by id
	locks   map[lockName]MirroredLock
	kept    map[string][]Event // by topic
	older   map[string]*older  // the topics whose lists may lack older messages
	filters []Filter

	readPage func(ctx context.Context, topic string, opts ...ListOption) (*MessagesPage, error)
}

// MirroredLock is a lock in a Mirror. The events tell who waits for it at most once a second.
type MirroredLock struct {
	Store, Key string
	Holders    []Holder // with Owner and Fence; the other fields may be empty
	Waiting    int      // how many wait for it
	Next       []string // the first ten of them
}

// Mirror starts a copy of what the filters let through; without filters, of everything that the
// caller may read. It returns when the copy is complete, or with the error of Watch. The copy
// follows the room until Close or the end of the Room; ctx only bounds the start.
//
// Keys("poll/*") is a filter for the entries and the locks of those keys. Add Types(EventPeer) for
// the peers, and Messages for messages, which OnChange delivers.
func (r *Room) Mirror(ctx context.Context, filters ...Filter) (*Mirror, error) {
	w, err := r.Watch(ctx, stateFilters(filters)...)
	if err != nil {
		return nil, err
	}
	m, err := newMirror(ctx, r.ctx, filters, r.background, w.Next, w.Close)
	if err == nil {
		m.readPage = r.Messages
	}
	return m, err
}

// Mirror starts a copy of the state of a room, as Room.Mirror does. It lasts until Close, or until
// the HTTP is closed.
func (h *HTTP) Mirror(ctx context.Context, room string, filters ...Filter) (*Mirror, error) {
	s := h.Watch(room, stateFilters(filters)...)
	m, err := newMirror(ctx, h.ctx, filters, func(follow func()) bool { h.work.Go(follow); return true }, s.Next, s.Close)
	if err == nil {
		m.readPage = func(ctx context.Context, topic string, opts ...ListOption) (*MessagesPage, error) {
			return h.Messages(ctx, room, topic, opts...)
		}
	}
	return m, err
}

// stateFilters adds the deletes to filters for writes, without which deleted keys would stay.
func stateFilters(filters []Filter) []Filter {
	filters = slices.Clone(filters)
	for i, f := range filters {
		if slices.Contains(f.Types, EventPut) && !slices.Contains(f.Types, EventDelete) {
			filters[i].Types = append(slices.Clone(f.Types), EventDelete)
		}
	}
	return filters
}

// newMirror waits for the first snapshot. Then it follows the room, on a goroutine that run starts
// unless the owner of the Mirror has ended, until the context of the owner ends.
func newMirror(
	ctx, owner context.Context, filters []Filter, run func(func()) bool,
	next func(context.Context) (Update, error), stop func() error,
) (*Mirror, error) {
	m := &Mirror{filters: slices.Clone(filters), ended: make(chan struct{}), changed: make(chan struct{})}
	for complete := false; !complete; {
		u, err := next(ctx)
		if err != nil {
			stop()
			return nil, err
		}
		m.apply(&u)
		complete = u.Snapshot != nil
	}
	follow, cancel := context.WithCancelCause(withValuesOf(ctx, owner))
	m.cancel, m.early.until = cancel, time.Now().Add(earlyFor)
	running := run(func() {
		defer close(m.ended)
		defer m.dropEarly()
		defer stop()
		for {
			u, err := next(follow)
			if err != nil {
				if m.err = context.Cause(follow); m.err == nil {
					m.err = err
				}
				cancel(m.err)
				return
			}
			m.take(u)
		}
	})
	if !running {
		cancel(nil)
		stop()
		return nil, fmt.Errorf("mirror: %w", context.Cause(owner))
	}
	return m, nil
}

// take applies an update and tells the caller's functions.
func (m *Mirror) take(u Update) {
	m.turn.Lock()
	defer m.turn.Unlock()
	m.apply(&u)
	m.early.hold(&u)
	for _, f := range m.notify {
		f(u)
	}
	close(m.changed)
	m.changed = make(chan struct{})
}

// OnChange calls f once with the state as it is, as a Snapshot, and then after every change with
// the Update that was applied. So f sees everything, without a gap. Messages that the filters let
// through come to f, too. In the Mirror's first second, that includes up to 1,000 which have arrived
// before the call: they follow the Snapshot, with its Rev.
//
// While f runs the Mirror does not change: all that f reads from it is as of u.Rev. f must return
// soon, and must not call OnChange, Until or Close of this Mirror, nor Close of the Room.
func (m *Mirror) OnChange(f func(u Update)) {
	m.turn.Lock()
	defer m.endTurnWithEarly(f)
	f(Update{Rev: m.Rev(), Snapshot: m.snapshot()})
	m.notify = append(m.notify, f)
}

// Until waits until ok returns true. It calls ok now, and again after changes; if several changes
// follow one another quickly, it may call ok only after the last one. What ok reads from the Mirror
// is of one revision. The rules for functions of OnChange hold for ok. Until returns an error when
// ctx ends, or when the Mirror does.
func (m *Mirror) Until(ctx context.Context, ok func() bool) error {
	for {
		m.turn.Lock()
		done, changed := ok(), m.changed
		m.turn.Unlock()
		if done {
			return nil
		}
		select {
		case <-changed:
		case <-m.ended:
			return m.err
		case <-ctx.Done():
			return fmt.Errorf("mirror: %w", ctx.Err())
		}
	}
}

// Rev is the revision of the last change that the Mirror has.
func (m *Mirror) Rev() uint64 { m.mu.RLock(); defer m.mu.RUnlock(); return m.rev }

// Session is the id of the room's session, "" while it has none.
func (m *Mirror) Session() string { m.mu.RLock(); defer m.mu.RUnlock(); return m.session }

// Get returns an entry; ok is false if the key does not exist, and also if the Mirror's filters do not select it.
// [Mirror.Lookup] tells the two apart.
func (m *Mirror) Get(key string, in ...StoreOption) (entry Entry, ok bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	store, _ := storeOf(in) // an empty name has no entries
	if s := m.stores[store]; s != nil {
		entry, ok = s.entries[key]
	}
	return entry, ok
}

// Entries returns the entries whose keys start with prefix, sorted by key. As in Keys, the prefix may end in *.
func (m *Mirror) Entries(prefix string, in ...StoreOption) []Entry {
	m.mu.RLock()
	defer m.mu.RUnlock()
	store, _ := storeOf(in) // an empty name has no entries
	if s := m.stores[store]; s != nil {
		return s.under(strings.TrimSuffix(prefix, "*"))
	}
	return nil
}

// Peers returns the peers, sorted by id.
func (m *Mirror) Peers() []Peer {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.SortedFunc(maps.Values(m.peers), func(a, b Peer) int { return cmp.Compare(a.Peer, b.Peer) })
}

// Locks returns the locks that somebody holds or waits for, sorted by store and key.
func (m *Mirror) Locks() []MirroredLock {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.SortedFunc(maps.Values(m.locks), func(a, b MirroredLock) int {
		return cmp.Or(cmp.Compare(a.Store, b.Store), cmp.Compare(a.Key, b.Key))
	})
}

// Done is closed when the Mirror has ended and does not follow the room any more.
func (m *Mirror) Done() <-chan struct{} { return m.ended }

// Err returns why the Mirror has ended: ErrClosed after Close, or why the Room ended. It is nil
// before.
func (m *Mirror) Err() error {
	select {
	case <-m.ended:
		return m.err
	default:
		return nil
	}
}

// Close ends the Mirror. Its copy stays as it is. Close may be called twice.
func (m *Mirror) Close() error {
	m.cancel(ErrClosed)
	<-m.ended
	return nil
}
