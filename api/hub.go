package api

import (
	"context"
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
)

// Pace has the intervals and timeouts of sockets and event streams. Zero means the default.
type Pace struct {
	// Ping is the longest time between two messages to a watcher, and how long a client may be silent before the
	// server pings it; 20 s. After three times that without any sign of life the socket is closed.
	Ping time.Duration
	// Greeting is how long a client may take to send hello; 10 s.
	Greeting time.Duration
	// Stall is how long a watcher may read nothing at all while the server writes; 15 s. Then it is disconnected
	// without a close frame.
	Stall time.Duration
	// Leaderless is how long sockets stay open while there is no leader; 10 s.
	Leaderless time.Duration
}

// paceWithDefaults returns a pace in which nothing is zero.
func paceWithDefaults(p Pace) Pace {
	p.Ping = positive(p.Ping, 20*time.Second)
	p.Greeting = positive(p.Greeting, 10*time.Second)
	p.Stall = positive(p.Stall, 15*time.Second)
	p.Leaderless = positive(p.Leaderless, 10*time.Second)
	return p
}

func positive(n, otherwise time.Duration) time.Duration {
	if n > 0 {
		return n
	}
	return otherwise
}

// hubShards is a power of two. Rooms are spread over the shards, so that watchers of a busy room and those
// that come and go elsewhere do not wait for the same lock.
const hubShards = 16

// maxRoomChanges is how many changes a shard gathers. If there are more before its goroutine runs, it
// wakes all its watchers.
const maxRoomChanges = 4096

// cleanUpRetry is the pause before cleanUp submits a command again.
const cleanUpRetry = 500 * time.Millisecond

// hub knows the watchers of this node by room. It wakes those of a room that has changed, and ticks all of
// them about ten times per ping. The ticks serve all timeouts of a socket, so there is no timer per
// watcher.
//
// The hub carries no events. A watcher pulls what it lacks from the room's ring at its own speed, so a
// slow one delays no other.
type hub struct {
	node      Node
	metrics   *metrics
	tracer    Tracer
	exposed   func() string // Config.Exposed
	pace      Pace
	places    *places // of the watchers
	waits     *places // of the requests that wait for a lock
	seed      maphash.Seed
	shards    [hubShards]shard
	writers   shifts         // of the sockets
	loops     sync.WaitGroup // the shards' goroutines
	presence  *presence
	unobserve []func() // each ends an observation of the node

	policiesRev uint64 // of the last publication; only observe uses it

	// ctx bounds the calls of sockets to the node. It is cancelled when the hub stops.
	ctx  context.Context
	stop context.CancelFunc

	mu       sync.Mutex
	pending  int  // watchers, waits, and calls of cleanUp that are not applied yet
	leaving  bool // no new watchers are accepted: see Server.Drain
	draining bool
	empty    chan struct{} // closed when draining and pending is 0
}

// watcher is a socket or an event stream. Its methods must not block.
type watcher interface {
	wake(list []roomChange)                 // its room has changed; nil: in an unknown way
	offer(b *cluster.Burst, m *metrics)     // its room has ephemeral messages
	tick(t tickInfo)                        // comes about ten times per Pace.Ping
	drain()                                 // the node closes: end after what is queued
	kill()                                  // end now
	watchedRoom() string                    // its room
	origin() (user string, from netip.Addr) // for the list of the heaviest callers
}

// roomChange is how a publication changed a room.
type roomChange = fsm.RoomChange

// tickInfo is what a tick tells watchers.
type tickInfo struct {
	now        time.Time
	leaderless bool // for at least Pace.Leaderless
}

// shard has the watchers of some rooms, and its own goroutine.
type shard struct {
	mu    sync.Mutex
	rooms map[string]map[watcher]struct{}

	// The goroutine that applies the log appends here. changesMu is held only for a few instructions, so that
	// goroutine never waits for a watcher.
	changesMu sync.Mutex
	changes   []roomChange
	all       bool     // wake the watchers of all rooms
	traced    []fanOut // of changes
	signal    chan struct{}

	ephemeral ephemeralQueue
}

// ephemeralQueue has the ephemeral messages that a shard has not delivered yet.
type ephemeralQueue struct {
	mu     sync.Mutex
	items  []*cluster.Ephemeral
	bytes  int
	signal chan struct{}
}

// A shard delivers the first ephemeral message at once. It gathers the next ones for gatherTime, up to these bounds.
const (
	gatherTime              = 10 * time.Millisecond
	maxQueuedEphemeral      = 4096
	maxQueuedEphemeralBytes = 4 << 20
)

func newHub(s *Server) *hub {
	h := &hub{
		exposed: s.cfg.Exposed,
		node:    s.node, metrics: s.metrics, tracer: s.cfg.Tracer, pace: s.cfg.Pace,
		places: s.newPlaces(openSockets, "socket", s.cfg.MaxSockets, s.cfg.AddressShare),
		waits:  s.newPlaces(lockWaits, "wait", s.cfg.MaxSockets, s.cfg.AddressShare),
		seed:   maphash.MakeSeed(), empty: make(chan struct{}),
	}
	h.ctx, h.stop = context.WithCancel(context.Background())
	for i := range h.shards {
		shard := &h.shards[i]
		shard.rooms = make(map[string]map[watcher]struct{})
		shard.signal, shard.ephemeral.signal = make(chan struct{}, 1), make(chan struct{}, 1)
		h.loops.Go(func() { h.run(shard) })
	}
	h.presence = newPresence(s.node, h.queueEphemeral)
	h.loops.Go(func() { h.presence.run(h.ctx) })
	h.unobserve = []func(){s.node.Observe(h.observe), s.node.ObserveEphemeral(h.presence.receive)}
	return h
}

func (h *hub) shard(room string) *shard {
	return &h.shards[maphash.String(h.seed, room)%hubShards]
}

// watchers returns all watchers.
func (h *hub) watchers() (all []watcher) {
	for i := range h.shards {
		h.shards[i].each(func(w watcher) { all = append(all, w) })
	}
	return all
}

// anyIn reports whether f is true of a watcher of a room.
func (h *hub) anyIn(room string, f func(watcher) bool) bool {
	s := h.shard(room)
	s.mu.Lock()
	defer s.mu.Unlock()
	for w := range s.rooms[room] {
		if f(w) {
			return true
		}
	}
	return false
}

// refuseNew makes the hub accept no more watchers, and returns those that it has.
func (h *hub) refuseNew() []watcher {
	h.mu.Lock()
	h.leaving = true
	h.mu.Unlock()
	return h.watchers()
}

// observe receives each publication, on the goroutine that applies the log.
func (h *hub) observe(p *fsm.Published) {
	// A new policy, or a revocation, can change the rights of all watchers, without an event.
	rev := p.View.PoliciesRev()
	policies := rev != h.policiesRev
	if h.policiesRev = rev; p.Restored || policies {
		for i := range h.shards {
			h.shards[i].notify(roomChange{}, true)
		}
		return
	}
	for _, n := range p.Changed {
		h.shard(n.Room).notify(n, false)
	}
}

func (s *shard) notify(n roomChange, all bool) {
	s.changesMu.Lock()
	if all || len(s.changes) == maxRoomChanges {
		s.all = true
	} else {
		s.changes = append(s.changes, n)
	}
	s.noteFanOut(&n)
	s.changesMu.Unlock()
	select {
	case s.signal <- struct{}{}:
	default:
	}
}

// run is the goroutine of a shard.
func (h *hub) run(s *shard) {
	ticker := time.NewTicker(max(h.pace.Ping/10, 10*time.Millisecond))
	defer ticker.Stop()
	var spare []roomChange
	var gathered <-chan time.Time
	arrived := s.ephemeral.signal // nil while messages are gathered
	for {
		select {
		case <-h.ctx.Done():
			return
		case <-s.signal:
			s.changesMu.Lock()
			list, all, traced := s.changes, s.all, s.traced
			s.changes, s.all, s.traced = spare[:0], false, nil
			s.changesMu.Unlock()
			s.wake(list, all)
			h.traceFanOut(traced)
			clear(list)
			spare = list
		case <-arrived:
			h.deliverEphemeral(s)
			arrived, gathered = nil, time.After(gatherTime)
		case <-gathered:
			arrived, gathered = s.ephemeral.signal, nil
		case now := <-ticker.C:
			t := tickInfo{now: now}
			if since := h.node.NoLeaderSince(); !since.IsZero() {
				t.leaderless = now.Sub(since) >= h.pace.Leaderless
			}
			s.each(func(w watcher) { w.tick(t) })
			if h.exposed() != "" {
				s.each(watcher.drain)
			}
		}
	}
}

// queueEphemeral queues ephemeral messages of this node's clients and of other nodes for the shards of
// their rooms. It does not block. When a queue is full, its oldest messages are lost.
func (h *hub) queueEphemeral(es []*cluster.Ephemeral) {
	for _, e := range es {
		f := &h.shard(e.Room).ephemeral
		f.mu.Lock()
		f.items = append(f.items, e)
		f.bytes += e.Size()
		for len(f.items) > maxQueuedEphemeral || f.bytes > maxQueuedEphemeralBytes {
			f.bytes -= f.items[0].Size()
			f.items = f.items[1:]
			h.metrics.lost.Inc()
		}
		f.mu.Unlock()
		select {
		case f.signal <- struct{}{}:
		default:
		}
	}
}

// deliverEphemeral gives the queued ephemeral messages to the watchers of their rooms.
func (h *hub) deliverEphemeral(s *shard) {
	s.ephemeral.mu.Lock()
	items := s.ephemeral.items
	s.ephemeral.items, s.ephemeral.bytes = nil, 0
	s.ephemeral.mu.Unlock()
	rooms := make(map[string][]*cluster.Ephemeral, 1)
	for _, e := range items {
		rooms[e.Room] = append(rooms[e.Room], e)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for room, items := range rooms {
		burst := cluster.NewBurst(items)
		for w := range s.rooms[room] {
			w.offer(burst, h.metrics)
		}
	}
}

func (s *shard) wake(list []roomChange, all bool) {
	if all {
		s.each(func(w watcher) { w.wake(nil) })
		return
	}
	// Wake each watcher once, even if its room has changed several times.
	slices.SortFunc(list, func(a, b roomChange) int { return strings.Compare(a.Room, b.Room) })
	s.mu.Lock()
	defer s.mu.Unlock()
	for first, next := 0, 0; first < len(list); first = next {
		for next < len(list) && list[next].Room == list[first].Room {
			next++
		}
		for w := range s.rooms[list[first].Room] {
			w.wake(list[first:next])
		}
	}
}

func (s *shard) each(f func(watcher)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, room := range s.rooms {
		for w := range room {
			f(w)
		}
	}
}

// add adds a watcher for a client at an address. If there is no place, or the hub is draining, it returns the close
// code and the reason.
func (h *hub) add(w watcher, from netip.Addr) (code int, reason string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.leaving || h.draining {
		return wire.CloseDraining, "this node is draining"
	}
	switch h.places.take(from) {
	case "node":
		return wire.CloseFull, "this node has too many connections"
	case "address":
		return wire.CloseFull, "this node has too many connections from your address"
	}
	h.pending++
	h.metrics.sockets.Inc()
	s := h.shard(w.watchedRoom())
	s.mu.Lock()
	defer s.mu.Unlock()
	room := s.rooms[w.watchedRoom()]
	if room == nil {
		room = make(map[watcher]struct{}, 1)
		s.rooms[w.watchedRoom()] = room
	}
	room[w] = struct{}{}
	return 0, ""
}

// remove removes the watcher of a client at an address. None of its goroutines may use it any more.
func (h *hub) remove(w watcher, from netip.Addr) {
	s := h.shard(w.watchedRoom())
	s.mu.Lock()
	room := s.rooms[w.watchedRoom()]
	delete(room, w)
	if len(room) == 0 {
		delete(s.rooms, w.watchedRoom())
	}
	s.mu.Unlock()
	h.places.free(from)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.metrics.sockets.Dec()
	h.donePending()
}

// donePending counts one pending less. Callers hold mu.
func (h *hub) donePending() {
	h.pending--
	if h.draining && h.pending == 0 {
		close(h.empty)
	}
}

// beginWait counts a request that waits for a lock. Close waits until endWait was called for each.
func (h *hub) beginWait(client netip.Addr) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.draining {
		return errDraining
	}
	switch h.waits.take(client) {
	case "node":
		return wire.Errorf(wire.Unavailable, "too many requests wait at this node; use another one")
	case "address":
		return overLimit("waiting_acquires", int64(h.waits.each), int64(h.waits.each+1))
	}
	h.pending++
	return nil
}

func (h *hub) endWait(client netip.Addr) {
	h.waits.free(client)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.donePending()
}

// cleanUp submits a command that ends what a client has left behind: its peer, or its wait for a lock. It repeats the
// command until the log has applied it, and then closes applied. Repeating is safe, since the command names exactly
// what it ends. If the node stops first, the cluster cleans up.
func (h *hub) cleanUp(lane Lane, c *fsm.Command) (applied <-chan struct{}) {
	done := make(chan struct{})
	h.mu.Lock()
	stopped := h.draining && h.pending == 0
	if !stopped {
		h.pending++
	}
	h.mu.Unlock()
	if !stopped {
		h.submitCleanUp(lane, c, done)
	}
	return done
}

func (h *hub) submitCleanUp(lane Lane, c *fsm.Command, applied chan struct{}) {
	lane.Submit(c, func(_ *fsm.Result, err error) {
		if err != nil && h.ctx.Err() == nil {
			time.AfterFunc(cleanUpRetry, func() { h.submitCleanUp(lane, c, applied) })
			return
		}
		if err == nil {
			close(applied)
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.donePending()
	})
}

// drain closes all watchers, waits until they have ended and their peers are detached, then stops the hub.
// When ctx ends first, drain closes the connections at once; it still waits for commands that are
// submitted, which have their own deadline. It may be called twice.
func (h *hub) drain(ctx context.Context) error {
	h.mu.Lock()
	if !h.draining {
		h.draining = true
		if h.pending == 0 {
			close(h.empty)
		}
	}
	h.mu.Unlock()
	for i := range h.shards {
		h.shards[i].each(watcher.drain)
	}
	var err error
	select {
	case <-h.empty:
	case <-ctx.Done():
		err = ctx.Err()
		for i := range h.shards {
			h.shards[i].each(watcher.kill)
		}
	}
	h.stop()
	<-h.empty
	for _, stop := range h.unobserve {
		stop()
	}
	h.loops.Wait()
	return err
}
