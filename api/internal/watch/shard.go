package watch

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"conclave/cluster"
)

// hubShards is a power of two. Rooms are spread over the shards, so that watchers of a busy room and those
// that come and go elsewhere do not wait for the same lock.
const hubShards = 16

// maxRoomChanges is how many changes a shard gathers. If there are more before its goroutine runs, it
// wakes all its watchers.
const maxRoomChanges = 4096

// shard has the watchers of some rooms, and its own goroutine.
type shard struct {
	mu    sync.Mutex
	rooms map[string]map[Watcher]struct{}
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

func (h *Hub) shardOf(room string) *shard {
	return &h.shards[maphash.String(h.seed, room)%hubShards]
}

func (s *shard) notify(n RoomChange, all bool) {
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
func (h *Hub) run(s *shard) {
	ticker := time.NewTicker(max(h.Pace.StreamPing()/10, 10*time.Millisecond))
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
			t := TickInfo{Now: now, Leaderless: h.Leaderless(now)}
			s.each(func(w Watcher) { w.Tick(t) })
			if h.cfg.Exposed() != "" {
				s.each(Watcher.Drain)
			}
		}
	}
}

// queueEphemeral queues ephemeral messages of this node's clients and of other nodes for the shards of
// their rooms. It does not block. When a queue is full, its oldest messages are lost.
func (h *Hub) queueEphemeral(es []*cluster.Ephemeral) {
	for _, e := range es {
		f := &h.shardOf(e.Room).ephemeral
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
func (h *Hub) deliverEphemeral(s *shard) {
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
			w.Offer(burst, h.metrics)
		}
	}
}

// wake wakes the watchers of the rooms that have changed, or all of them.
func (s *shard) wake(list []RoomChange, all bool) {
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
		watchers := s.rooms[list[first].Room]
		if f := s.feeds[list[first].Room]; f != nil {
			f.poke(list[first:next], s.goroutines)
			watchers = f.others
		}
		for w := range watchers {
			w.Wake(list[first:next])
		}
	}
}

func (s *shard) pokeFeeds() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.feeds {
		f.poke(nil, s.goroutines)
	}
}

func (s *shard) each(f func(Watcher)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, room := range s.rooms {
		for w := range room {
			f(w)
		}
	}
}

// fanOut is a traced change whose watchers are not woken yet.
type fanOut struct {
	span  string
	since time.Time
}

// noteFanOut notes the spans of a change for traceFanOut. Callers hold changesMu.
func (s *shard) noteFanOut(n *RoomChange) {
	for _, span := range n.Spans {
		s.traced = append(s.traced, fanOut{span, time.Now()})
	}
}

// traceFanOut records that the watchers of these changes are woken.
func (h *Hub) traceFanOut(traced []fanOut) {
	for _, f := range traced {
		h.cfg.Tracer.Step(cluster.Step{Span: f.span, Name: "fan-out", Start: f.since, End: time.Now()})
	}
}
