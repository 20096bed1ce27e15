package service

import (
	"container/list"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"conclave/fsm"
	"conclave/lock"
)

// Grants tells the waiting acquires of this node how their waits have ended. It reads the ends of waits from the log's
// publications. A server has one, for HTTP and sockets.
//
// A wait is announced before its command is submitted, because its end may be published together with the command's
// result. Until that result has told the waiter's id, grants keeps the ends of all waits for the lock.
type Grants struct {
	mu    sync.Mutex
	Locks map[lockKey]*waits
}

// lockKey is a lock as commands name it.
type lockKey struct{ room, Store, Key string }

// waits has the waits for one lock. The end of a wait is found without a search, because this happens on the goroutine
// that applies the log.
type waits struct {
	queued    map[queuePlace]map[*Wait]struct{} // several when a request was repeated
	announced list.List                         // of *wait, oldest first: those whose place is not known yet

	// The ends of waits since the oldest announced wait, in order and by place.
	recent  []fsm.WaitEnd
	byPlace map[queuePlace]fsm.WaitEnd
	dropped int // how many were dropped from recent
}

// queuePlace identifies a waiter in the queue of a lock.
type queuePlace struct {
	session string
	waiter  uint64
}

// Wait is one acquire that is submitted or queued. grants.mu guards all fields but told.
type Wait struct {
	table      *Grants
	At         lockKey
	owner      lock.Owner
	place      queuePlace        // zero until queued
	announced  *list.Element     // nil after queued or forget
	since      int               // how many ends of waits for the lock were published before
	replacedBy *fsm.View         // a restored state, which may include the end of the wait without publishing it
	end        func(fsm.WaitEnd) // set by queued

	// Instance and Name are those of an acquire over HTTP. The caller sets them before it calls Queued.
	Instance, Name string

	Told int // the place in line that a socket's client knows; only the writer of the socket uses it
}

func NewGrants() *Grants { return &Grants{Locks: make(map[lockKey]*waits)} }

// Announce registers an acquire before it is submitted. The caller must call queued or forget on the
// result.
func (g *Grants) Announce(room, store, key string) *Wait {
	w := &Wait{table: g, At: lockKey{room, store, key}}
	g.mu.Lock()
	defer g.mu.Unlock()
	l := g.Locks[w.At]
	if l == nil {
		l = &waits{queued: make(map[queuePlace]map[*Wait]struct{}), byPlace: make(map[queuePlace]fsm.WaitEnd)}
		g.Locks[w.At] = l
	}
	w.since = l.dropped + len(l.recent)
	w.announced = l.announced.PushBack(w)
	return w
}

// Queued registers the place of the acquire, as its result tells it (fsm.Result.Waiter). end is called
// exactly once, when the wait ends, possibly before queued returns. After forget it is not called. It runs
// on the goroutine that applies the log, so it must not block.
func (w *Wait) Queued(owner lock.Owner, session string, waiter uint64, end func(fsm.WaitEnd)) {
	g := w.table
	g.mu.Lock()
	if w.announced == nil { // forgotten
		g.mu.Unlock()
		return
	}
	w.owner, w.place, w.end = owner, queuePlace{session, waiter}, end
	l := g.Locks[w.At]
	grant, over := l.byPlace[w.place]
	if !over && w.replacedBy != nil && waiter <= w.replacedBy.Rev() { // a later waiter was queued after the restore
		grant, over = w.outcomeIn(w.replacedBy)
	}
	if !over {
		if l.queued[w.place] == nil {
			l.queued[w.place] = make(map[*Wait]struct{}, 1)
		}
		l.queued[w.place][w] = struct{}{}
	}
	g.endAnnouncement(l, w)
	g.mu.Unlock()
	if over {
		end(grant)
	}
}

// PlaceIn is the place in line in a session as it is now, 0 if there is none.
func (w *Wait) PlaceIn(session *fsm.Session) int {
	w.table.mu.Lock()
	place := w.place
	w.table.mu.Unlock()
	if session == nil || session.ID != place.session {
		return 0
	}
	return session.Lock(w.At.Store, w.At.Key).Position(place.waiter)
}

// endAnnouncement removes a wait from the announced ones, and drops the ends that only this wait might have needed.
// Callers hold mu.
func (g *Grants) endAnnouncement(l *waits, w *Wait) {
	if w.announced == nil {
		return
	}
	l.announced.Remove(w.announced)
	w.announced = nil
	needed := l.dropped + len(l.recent)
	if oldest := l.announced.Front(); oldest != nil {
		needed = oldest.Value.(*Wait).since
	}
	for ; l.dropped < needed; l.dropped++ {
		delete(l.byPlace, queuePlace{l.recent[0].Session, l.recent[0].Waiter})
		l.recent = l.recent[1:]
	}
	g.dropUnused(w.At, l)
}

// dropUnused removes a lock that has no waits. Callers hold mu.
func (g *Grants) dropUnused(at lockKey, l *waits) {
	if len(l.queued) == 0 && l.announced.Len() == 0 {
		delete(g.Locks, at)
	}
}

// Forget removes a wait. Its end is not called any more, unless that call has begun already.
func (w *Wait) Forget() {
	g := w.table
	g.mu.Lock()
	defer g.mu.Unlock()
	l := g.Locks[w.At]
	if l == nil {
		return // the wait has ended
	}
	if all := l.queued[w.place]; all != nil {
		if delete(all, w); len(all) == 0 {
			delete(l.queued, w.place)
		}
	}
	g.endAnnouncement(l, w)
	g.dropUnused(w.At, l)
}

// Gauge returns the metric of size.
func (g *Grants) Gauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "conclave_lock_waits", Help: "Acquires of this node's clients that are submitted or wait for a lock.",
	}, func() float64 { return float64(g.Size()) })
}

// Size is how many waits there are.
func (g *Grants) Size() (n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, l := range g.Locks {
		n += l.announced.Len()
		for _, all := range l.queued {
			n += len(all)
		}
	}
	return n
}

// Observe ends the waits whose ends are published.
func (g *Grants) Observe(p *fsm.Published) {
	if len(p.WaitEnds) == 0 && !p.Restored {
		return
	}
	var ended []func()
	g.mu.Lock()
	if p.Restored {
		ended = g.afterRestore(p.View)
	}
	for _, end := range p.WaitEnds {
		at, place := lockKey{end.Room, end.Store, end.Key}, queuePlace{end.Session, end.Waiter}
		l := g.Locks[at]
		if l == nil {
			continue
		}
		if l.announced.Len() > 0 {
			l.recent = append(l.recent, end)
			l.byPlace[place] = end
		}
		for w := range l.queued[place] {
			ended = append(ended, func() { w.end(end) })
		}
		delete(l.queued, place)
		g.dropUnused(at, l)
	}
	g.mu.Unlock()
	for _, tell := range ended {
		tell()
	}
}

// afterRestore ends waits that are over in a restored state. Their ends were not published.
func (g *Grants) afterRestore(v *fsm.View) (ended []func()) {
	for at, l := range g.Locks {
		for e := l.announced.Front(); e != nil; e = e.Next() {
			e.Value.(*Wait).replacedBy = v
		}
		for place, all := range l.queued {
			for w := range all {
				if grant, over := w.outcomeIn(v); over {
					delete(all, w)
					ended = append(ended, func() { w.end(grant) })
				}
			}
			if len(all) == 0 {
				delete(l.queued, place)
			}
		}
		g.dropUnused(at, l)
	}
	return ended
}

// outcomeIn derives from a restored state how the wait has ended. over is false if it goes on.
func (w *Wait) outcomeIn(v *fsm.View) (_ fsm.WaitEnd, over bool) {
	grant := fsm.WaitEnd{
		Room: w.At.room, Session: w.place.session, Store: w.At.Store, Key: w.At.Key, Waiter: w.place.waiter,
		Rev: v.Rev(),
	}
	session := v.Session(w.At.room)
	if session == nil || session.ID != w.place.session {
		grant.Refusal = &fsm.Refusal{Code: fsm.CodeSessionEnded, Message: "the session has ended"}
		return grant, true
	}
	l := session.Lock(w.At.Store, w.At.Key)
	if l.Waiter(w.place.waiter) != nil {
		return grant, false
	}
	// The owner's other grants are older than the wait, or another instance's, or another request may take them back.
	h := l.HolderFor(w.owner, w.Instance)
	if h != nil && h.Fence > w.place.waiter && h.Instance == w.Instance && (h.Name == "" || h.Name == w.Name) {
		grant.Fence = h.Fence
		return grant, true
	}
	grant.Refusal = &fsm.Refusal{
		Code: fsm.CodeUnknownOutcome, Message: "the wait ended while this node was catching up; repeat the request",
	}
	return grant, true
}
