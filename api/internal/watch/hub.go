package watch

import (
	"context"
	"hash/maphash"
	"net/netip"
	"runtime"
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
	shards    [hubShards]shard
	loops     sync.WaitGroup // the goroutines of the hub and its feeds
	Presence  *presence.Values
	behind    behind
	tallies   tallyMemory
	turns     chan struct{} // see Stream.inTurn
	unobserve []func()      // each ends an observation of the node

	prefixes     prefixStreams
	prefixPlaces *limit.Places

	policiesRev uint64 // of the last publication; only observe uses it

	// Ctx bounds the calls of sockets to the node. It is cancelled when the hub stops.
	Ctx  context.Context
	stop context.CancelFunc

	mu       sync.Mutex
	pending  int  // watchers, waits, and calls of CleanUp that are not applied yet
	accepted int  // watchers, since the start
	leaving  bool // no new watchers are accepted: see SetRefusing
	draining bool
	empty    chan struct{} // closed when draining and pending is 0
}

// Watcher is a socket or an event stream. Its methods must not block.
type Watcher interface {
	Wake(list []RoomChange)                   // its room has changed; nil: in an unknown way
	Offer(b *cluster.Burst, m *metrics.Set)   // its room has ephemeral messages
	Tick(t TickInfo)                          // comes about ten times per Pace.Ping
	Drain()                                   // the node closes: end after what is queued
	Kill()                                    // end now
	WatchedRoom() string                      // its room
	Origin() (by fsm.Caller, from netip.Addr) // for the list of the heaviest callers
}

// RoomChange is how a publication changed a room.
type RoomChange = fsm.RoomChange

// TickInfo is what a tick tells watchers.
type TickInfo struct {
	Now        time.Time
	Leaderless bool // for at least Pace.Leaderless, or the node is cut off from the leader
}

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
	h.prefixPlaces = limits.NewPlaces(limit.PrefixStreams, "prefix", MaxPrefixStreams, cfg.AddressShare)
	h.Ctx, h.stop = context.WithCancel(context.Background())
	for i := range h.shards {
		s := &h.shards[i]
		s.rooms = make(map[string]map[Watcher]struct{})
		s.feeds, s.goroutines = make(map[string]*feed), &h.loops
		s.signal, s.ephemeral.signal = make(chan struct{}, 1), make(chan struct{}, 1)
		h.loops.Go(func() { h.run(s) })
	}
	h.Presence = presence.New(node, h.queueEphemeral)
	h.loops.Go(func() { h.Presence.Run(h.Ctx) })
	h.tallies.pool.Max, h.tallies.pool.Growing = ledger.TallyBytes, true
	h.behind.streams, h.behind.most = map[*Stream]struct{}{}, ledger.BehindBytes
	h.loops.Go(func() { h.behind.run(h.Ctx) })
	h.loops.Go(h.moveIfCutOff)
	h.unobserve = []func(){node.Observe(h.observe), node.ObserveEphemeral(h.Presence.Receive)}
	h.prefixes.start(node)
	return h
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
	s := h.shardOf(room)
	s.mu.Lock()
	defer s.mu.Unlock()
	for w := range s.rooms[room] {
		if f(w) {
			return true
		}
	}
	return false
}

// countIn returns the number of a room's watchers.
func (h *Hub) countIn(room string) int {
	s := h.shardOf(room)
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.rooms[room])
}

// Accepted returns how many watchers have ever been added.
func (h *Hub) Accepted() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.accepted
}

// SetRefusing says whether the hub refuses new watchers.
func (h *Hub) SetRefusing(refuse bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.leaving = refuse
}

// observe receives each publication, on the goroutine that applies the log.
func (h *Hub) observe(p *fsm.Published) {
	h.prefixes.observe(p, h.node)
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
		h.shardOf(n.Room).notify(n, false)
	}
}

// Leaderless reports whether clients that wait for news from the log should move to another node.
func (h *Hub) Leaderless(now time.Time) bool {
	cutOff, _ := h.svc.CutOff()
	since := h.node.NoLeaderSince()
	return cutOff || !since.IsZero() && now.Sub(since) >= h.Pace.Leaderless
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
	h.accepted++
	h.metrics.Sockets.Inc()
	s := h.shardOf(w.WatchedRoom())
	s.mu.Lock()
	defer s.mu.Unlock()
	room := s.rooms[w.WatchedRoom()]
	if room == nil {
		room = make(map[Watcher]struct{}, 1)
		s.rooms[w.WatchedRoom()] = room
	}
	room[w] = struct{}{}
	if f := s.feeds[w.WatchedRoom()]; f != nil {
		f.others[w] = struct{}{}
	}
	return 0, ""
}

// Remove removes the watcher of a client at an address. None of its goroutines may use it any more.
func (h *Hub) Remove(w Watcher, from netip.Addr) {
	s := h.shardOf(w.WatchedRoom())
	s.mu.Lock()
	room := s.rooms[w.WatchedRoom()]
	delete(room, w)
	if f := s.feeds[w.WatchedRoom()]; f != nil {
		delete(f.others, w)
	}
	if len(room) == 0 {
		delete(s.rooms, w.WatchedRoom())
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
