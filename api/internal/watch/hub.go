package watch

import (
	"context"
	"hash/maphash"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/presence"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/ledger"
)

// hubShards is a power of two. Rooms are spread over the shards, so that watchers of a busy room and those
// that come and go elsewhere do not wait for the same lock.
const hubShards = 16

// maxRoomChanges is how many changes a shard gathers. If there are more before its goroutine runs, it
// wakes all its watchers.
const maxRoomChanges = 4096

// cleanUpRetry is the pause before CleanUp submits a command again.
const cleanUpRetry = 500 * time.Millisecond

// Hub knows the watchers of this node by room. It wakes those of a room that has changed, and ticks all of
// them about ten times per ping. The ticks serve all timeouts of a socket, so there is no timer per
// watcher.
//
// The hub carries no events. A watcher pulls what it lacks from the room's ring at its own speed, so a
// slow one delays no other.
type Hub struct {
	node      service.Node
	metrics   *metrics.Set
	cfg       Config
	svc       *service.Service
	limits    *limit.Limits
	Pace      protocol.Pace
	Places    *limit.Places // of the watchers
	waits     *limit.Places // of the requests that wait for a lock
	seed      maphash.Seed
	shards    [hubShards]Shard
	loops     sync.WaitGroup // the goroutines of the hub and its feeds
	Presence  *presence.Values
	behind    behind
	tallies   tallyMemory
	turns     chan struct{} // see Stream.inTurn
	unobserve []func()      // each ends an observation of the node

	policiesRev uint64 // of the last publication; only Observe uses it

	// Ctx bounds the calls of sockets to the node. It is cancelled when the hub stops.
	Ctx  context.Context
	stop context.CancelFunc

	mu       sync.Mutex
	pending  int  // watchers, waits, and calls of CleanUp that are not applied yet
	leaving  bool // no new watchers are accepted: see Server.Drain
	draining bool
	empty    chan struct{} // closed when draining and pending is 0
}

// Watcher is a socket or an event stream. Its methods must not block.
type Watcher interface {
	Wake(list []RoomChange)                 // its room has changed; nil: in an unknown way
	Offer(b *cluster.Burst, m *metrics.Set) // its room has ephemeral messages
	Tick(t TickInfo)                        // comes about ten times per Pace.Ping
	Drain()                                 // the node closes: end after what is queued
	Kill()                                  // end now
	WatchedRoom() string                    // its room
	Origin() (user string, from netip.Addr) // for the list of the heaviest callers
}

// RoomChange is how a publication changed a room.
type RoomChange = fsm.RoomChange

// TickInfo is what a tick tells watchers.
type TickInfo struct {
	Now        time.Time
	Leaderless bool // for at least Pace.Leaderless, or the node is cut off from the leader
}

// Shard has the watchers of some rooms, and its own goroutine.
type Shard struct {
	mu    sync.Mutex
	Rooms map[string]map[Watcher]struct{}
	feeds map[string]*feed // of the rooms that have followers

	goroutines *sync.WaitGroup // the hub's

	// The goroutine that applies the log appends here. changesMu is held only for a few instructions, so that
	// goroutine never waits for a watcher.
	changesMu sync.Mutex
	changes   []RoomChange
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

// Config has the settings of a Hub. api.Config documents them; here only Tracer may be zero.
type Config struct {
	MaxSockets, AddressShare, Backlog int
	Pace                              protocol.Pace
	Exposed                           func() string
	Tracer                            service.Tracer
}

// NewHub starts the hub of a node. Drain stops it.
func NewHub(cfg Config, node service.Node, svc *service.Service, limits *limit.Limits, m *metrics.Set) *Hub {
	h := &Hub{
		cfg: cfg, node: node, svc: svc, limits: limits, metrics: m, Pace: cfg.Pace,
		Places: limits.NewPlaces(limit.OpenSockets, "socket", cfg.MaxSockets, cfg.AddressShare),
		waits:  limits.NewPlaces(limit.LockWaits, "wait", cfg.MaxSockets, cfg.AddressShare),
		seed:   maphash.MakeSeed(), empty: make(chan struct{}), turns: make(chan struct{}, runtime.GOMAXPROCS(0)),
	}
	h.Ctx, h.stop = context.WithCancel(context.Background())
	for i := range h.shards {
		shard := &h.shards[i]
		shard.Rooms = make(map[string]map[Watcher]struct{})
		shard.feeds, shard.goroutines = make(map[string]*feed), &h.loops
		shard.signal, shard.ephemeral.signal = make(chan struct{}, 1), make(chan struct{}, 1)
		h.loops.Go(func() { h.run(shard) })
	}
	h.Presence = presence.New(node, h.queueEphemeral)
	h.loops.Go(func() { h.Presence.Run(h.Ctx) })
	h.tallies.pool.Max, h.tallies.pool.Growing = ledger.TallyBytes, true
	h.behind.streams, h.behind.most = map[*Stream]struct{}{}, ledger.BehindBytes
	h.loops.Go(func() { h.behind.run(h.Ctx) })
	h.loops.Go(h.moveIfCutOff)
	h.unobserve = []func(){node.Observe(h.Observe), node.ObserveEphemeral(h.Presence.Receive)}
	return h
}

func (h *Hub) Shard(room string) *Shard {
	return &h.shards[maphash.String(h.seed, room)%hubShards]
}

// Watchers returns all watchers.
func (h *Hub) Watchers() (all []Watcher) {
	for i := range h.shards {
		h.shards[i].each(func(w Watcher) { all = append(all, w) })
	}
	return all
}

// AnyIn reports whether f is true of a watcher of a room.
func (h *Hub) AnyIn(room string, f func(Watcher) bool) bool {
	s := h.Shard(room)
	s.mu.Lock()
	defer s.mu.Unlock()
	for w := range s.Rooms[room] {
		if f(w) {
			return true
		}
	}
	return false
}

// countIn returns the number of a room's watchers.
func (h *Hub) countIn(room string) int {
	s := h.Shard(room)
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.Rooms[room])
}

// RefuseNew makes the hub accept no more watchers, and returns those that it has.
func (h *Hub) RefuseNew() []Watcher {
	h.mu.Lock()
	h.leaving = true
	h.mu.Unlock()
	return h.Watchers()
}

// Observe receives each publication, on the goroutine that applies the log.
func (h *Hub) Observe(p *fsm.Published) {
	// A new policy, or a revocation, can change the rights of all watchers, without an event.
	rev := p.View.PoliciesRev()
	policies := rev != h.policiesRev
	if h.policiesRev = rev; p.Restored || policies {
		for i := range h.shards {
			h.shards[i].notify(RoomChange{}, true)
		}
		return
	}
	for _, n := range p.Changed {
		h.Shard(n.Room).notify(n, false)
	}
}

func (s *Shard) notify(n RoomChange, all bool) {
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
func (h *Hub) run(s *Shard) {
	ticker := time.NewTicker(max(h.Pace.Ping/10, 10*time.Millisecond))
	defer ticker.Stop()
	var spare []RoomChange
	var gathered <-chan time.Time
	arrived := s.ephemeral.signal // nil while messages are gathered
	for {
		select {
		case <-h.Ctx.Done():
			return
		case <-s.signal:
			s.changesMu.Lock()
			list, all, traced := s.changes, s.all, s.traced
			s.changes, s.all, s.traced = spare[:0], false, nil
			s.changesMu.Unlock()
			s.Wake(list, all)
			h.traceFanOut(traced)
			clear(list)
			spare = list
		case <-arrived:
			h.deliverEphemeral(s)
			arrived, gathered = nil, time.After(gatherTime)
		case <-gathered:
			arrived, gathered = s.ephemeral.signal, nil
		case now := <-ticker.C:
			t := TickInfo{Now: now}
			t.Leaderless, _ = h.svc.CutOff()
			if since := h.node.NoLeaderSince(); !since.IsZero() && !t.Leaderless {
				t.Leaderless = now.Sub(since) >= h.Pace.Leaderless
			}
			s.each(func(w Watcher) { w.Tick(t) })
			if h.cfg.Exposed() != "" {
				s.each(Watcher.Drain)
			}
		}
	}
}

// moveIfCutOff sends all watchers to other nodes as soon as this one is cut off from the leader. Those that arrive
// later are sent on with the next tick.
func (h *Hub) moveIfCutOff() {
	for {
		is, changed := h.svc.CutOff()
		if is {
			t := TickInfo{Now: time.Now(), Leaderless: true}
			for i := range h.shards {
				h.shards[i].each(func(w Watcher) { w.Tick(t) })
			}
		}
		select {
		case <-changed:
		case <-h.Ctx.Done():
			return
		}
	}
}

// queueEphemeral queues ephemeral messages of this node's clients and of other nodes for the shards of
// their rooms. It does not block. When a queue is full, its oldest messages are lost.
func (h *Hub) queueEphemeral(es []*cluster.Ephemeral) {
	for _, e := range es {
		f := &h.Shard(e.Room).ephemeral
		f.mu.Lock()
		f.items = append(f.items, e)
		f.bytes += e.Size()
		for len(f.items) > maxQueuedEphemeral || f.bytes > maxQueuedEphemeralBytes {
			f.bytes -= f.items[0].Size()
			f.items = f.items[1:]
			h.metrics.Lost.Inc()
		}
		f.mu.Unlock()
		select {
		case f.signal <- struct{}{}:
		default:
		}
	}
}

// deliverEphemeral gives the queued ephemeral messages to the watchers of their rooms.
func (h *Hub) deliverEphemeral(s *Shard) {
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
		for w := range s.Rooms[room] {
			w.Offer(burst, h.metrics)
		}
	}
}

func (s *Shard) Wake(list []RoomChange, all bool) {
	if all {
		s.each(func(w Watcher) { w.Wake(nil) })
		s.pokeFeeds()
		return
	}
	// Wake each watcher once, even if its room has changed several times.
	slices.SortFunc(list, func(a, b RoomChange) int { return strings.Compare(a.Room, b.Room) })
	s.mu.Lock()
	defer s.mu.Unlock()
	for first, next := 0, 0; first < len(list); first = next {
		for next < len(list) && list[next].Room == list[first].Room {
			next++
		}
		watchers := s.Rooms[list[first].Room]
		if f := s.feeds[list[first].Room]; f != nil {
			f.poke(list[first:next], s.goroutines)
			watchers = f.others
		}
		for w := range watchers {
			w.Wake(list[first:next])
		}
	}
}

func (s *Shard) pokeFeeds() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.feeds {
		f.poke(nil, s.goroutines)
	}
}

func (s *Shard) each(f func(Watcher)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, room := range s.Rooms {
		for w := range room {
			f(w)
		}
	}
}

// Add adds a watcher for a client at an address. If there is no place, or the hub is draining, it returns the close
// code and the reason.
func (h *Hub) Add(w Watcher, from netip.Addr) (code int, reason string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.leaving || h.draining {
		return wire.CloseDraining, "this node is draining"
	}
	switch h.Places.Take(from) {
	case "node":
		return wire.CloseFull, "this node has too many connections"
	case "address":
		return wire.CloseFull, "this node has too many connections from your address"
	}
	h.pending++
	h.metrics.Sockets.Inc()
	s := h.Shard(w.WatchedRoom())
	s.mu.Lock()
	defer s.mu.Unlock()
	room := s.Rooms[w.WatchedRoom()]
	if room == nil {
		room = make(map[Watcher]struct{}, 1)
		s.Rooms[w.WatchedRoom()] = room
	}
	room[w] = struct{}{}
	if f := s.feeds[w.WatchedRoom()]; f != nil {
		f.others[w] = struct{}{}
	}
	return 0, ""
}

// Remove removes the watcher of a client at an address. None of its goroutines may use it any more.
func (h *Hub) Remove(w Watcher, from netip.Addr) {
	s := h.Shard(w.WatchedRoom())
	s.mu.Lock()
	room := s.Rooms[w.WatchedRoom()]
	delete(room, w)
	if f := s.feeds[w.WatchedRoom()]; f != nil {
		delete(f.others, w)
	}
	if len(room) == 0 {
		delete(s.Rooms, w.WatchedRoom())
	}
	s.mu.Unlock()
	h.Places.Free(from)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.metrics.Sockets.Dec()
	h.donePending()
}

// donePending decrements pending, and lets Drain go on at 0. Callers hold mu.
func (h *Hub) donePending() {
	h.pending--
	if h.draining && h.pending == 0 {
		close(h.empty)
	}
}

// BeginWait counts a request that waits for a lock. Drain waits until EndWait was called for each.
func (h *Hub) BeginWait(client netip.Addr) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.draining {
		return ErrDraining
	}
	switch h.waits.Take(client) {
	case "node":
		return wire.Errorf(wire.Unavailable, "too many requests wait at this node; use another one")
	case "address":
		return protocol.OverLimit("waiting_acquires", int64(h.waits.Each), int64(h.waits.Each+1))
	}
	h.pending++
	return nil
}

func (h *Hub) EndWait(client netip.Addr) {
	h.waits.Free(client)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.donePending()
}

// CleanUp submits a command that ends what a client has left behind: its peer, or its wait for a lock. It repeats the
// command until the log has applied it, and then closes applied. Repeating is safe, since the command names exactly
// what it ends. If the node stops first, the cluster cleans up.
func (h *Hub) CleanUp(lane service.Lane, c *fsm.Command) (applied <-chan struct{}) {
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

func (h *Hub) submitCleanUp(lane service.Lane, c *fsm.Command, applied chan struct{}) {
	lane.Submit(c, func(_ *fsm.Result, err error) {
		if err != nil && h.Ctx.Err() == nil {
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

// Drain closes all watchers, waits until they have ended and their peers are detached, then stops the hub.
// When ctx ends first, Drain closes the connections at once; it still waits for commands that are submitted, which have
// their own deadline. It may be called twice.
func (h *Hub) Drain(ctx context.Context) error {
	h.mu.Lock()
	if !h.draining {
		h.draining = true
		if h.pending == 0 {
			close(h.empty)
		}
	}
	h.mu.Unlock()
	for i := range h.shards {
		h.shards[i].each(Watcher.Drain)
	}
	var err error
	select {
	case <-h.empty:
	case <-ctx.Done():
		err = ctx.Err()
		for i := range h.shards {
			h.shards[i].each(Watcher.Kill)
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

// ErrDraining refuses a request that would wait on a node which is closing.
var ErrDraining = wire.Errorf(wire.Unavailable, "this node is draining; use another one")
