package cluster

import (
	"cmp"
	"container/heap"
	"math"
	"slices"
	"strings"
	"sync"
	"time"
	"unique"

	"conclave/fsm"
)

// logTimeEvery is how often, at least, the leader logs the time while deadlines are pending. A new leader goes on
// from the last logged time, so a change of leader delays a deadline by the outage and at most this much.
const logTimeEvery = 800 * time.Millisecond

// timers ends what has expired: leases, waits for a lock, entries, the grace of detached peers, empty and idle
// sessions. Only the leader does this. It proposes the end in the log. The state machine decides, when it applies that
// proposal, whether the thing has really expired (fsm/expiry.go).
//
// The heap holds the times, in cluster time, at which to check something. Each check asks the state for the current
// deadline, so a needless check does no harm.
//
// Renewals of leases are kept here and not logged. A new leader does not know them, so it gives every lease its full
// TTL again.
//
// The goroutine run makes the checks.
type timers struct {
	l    *leadership
	wake signal

	// Only run uses these.
	expired     []timerKey // keys whose end is still to be proposed, in the order of their deadlines
	nextPortion int64      // when to propose the next of them, in cluster time

	mu        sync.Mutex
	heap      deadlineHeap
	cleanAt   int                       // the length of the heap at which dropNeedless is due
	scheduled map[timerKey]int64        // the earliest check in the heap for each deadline
	renewed   map[timerKey]int64        // the end of each renewed lease
	ending    map[timerKey]*proposedEnd // leases whose end is proposed and has no result yet
}

// proposedEnd is a lease whose end is proposed.
type proposedEnd struct {
	timer fsm.Control
	end   int64         // when the lease ended, by the state at that time; a later end in the state means a new lease
	done  chan struct{} // closed when the result is known
}

func newTimers(l *leadership) *timers {
	return &timers{
		l: l, wake: newSignal(), cleanAt: minCleanAt,
		scheduled: map[timerKey]int64{},
		renewed:   map[timerKey]int64{},
		ending:    map[timerKey]*proposedEnd{},
	}
}

// scheduleAll schedules a check for every deadline in the state. Leases get their full TTL from now, because the
// renewals that earlier leaders acknowledged are not known here. This leader acknowledges renewals meanwhile, so the
// later deadline wins.
func (t *timers) scheduleAll(v *fsm.View, now int64) {
	v.Deadlines(func(d fsm.Deadline) {
		if d.Lease && !skipLeaseExtension {
			k := timerKeyOf(d.Timer)
			t.mu.Lock()
			t.renewed[k] = max(t.renewed[k], now+d.TTL)
			t.mu.Unlock()
			d.At = max(d.At, now+d.TTL)
		}
		t.schedule(d)
	})
}

// schedule adds a check at a deadline, unless an earlier one is scheduled.
func (t *timers) schedule(d fsm.Deadline) {
	k := timerKeyOf(d.Timer)
	t.mu.Lock()
	defer t.mu.Unlock()
	if at, ok := t.scheduled[k]; ok && at <= d.At {
		return // that check schedules the next one
	}
	k.name = strings.Clone(k.name) // or it could keep a deleted entry's value in memory
	t.scheduled[k] = d.At
	heap.Push(&t.heap, scheduledCheck{at: d.At, timer: k})
	if t.heap[0].at == d.At || len(t.heap) >= t.cleanAt {
		t.wake.send()
	}
}

// observe takes new deadlines, and the results of proposed ends, from a publication.
func (t *timers) observe(p *fsm.Published) {
	if p.Restored {
		t.scheduleAll(p.View, t.l.clusterTime())
	}
	for _, d := range p.Deadlines {
		t.schedule(d)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for k, e := range t.ending {
		d, held := p.View.Pending(e.timer)
		if held && d.At <= e.end {
			continue
		}
		close(e.done)
		delete(t.ending, k)
		if !held {
			delete(t.renewed, k)
		}
	}
}

// run proposes the end of what has expired, and logs the time at least every logTimeEvery.
func (t *timers) run() {
	view, now := t.l.machine.View(), t.l.clusterTime()
	select {
	case <-time.After(t.l.cfg.SlowTimers):
	case <-t.l.ctx.Done():
	}
	t.scheduleAll(view, now)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		timer.Reset(t.nextCheck())
		select {
		case <-t.l.ctx.Done():
			t.mu.Lock()
			for _, e := range t.ending {
				close(e.done)
			}
			clear(t.ending)
			t.mu.Unlock()
			return
		case <-t.wake:
		case <-timer.C:
		}
		t.l.requestTimeEntry()
		t.endDue()
		t.dropNeedless()
	}
}

// Thousands of keys may expire together. Their ends are proposed in portions of at least minPortion, one each
// portionPause milliseconds, so that the writes of clients hardly wait for them. Of more than 4,096 keys a portion is a
// part, so the last key is about half a second late, however many there are, if the log is fast enough.
const (
	minPortion   = 64
	portionPause = 4
)

// endExpired proposes the end of the next expired keys.
func (t *timers) endExpired() {
	now, view := t.l.clusterTime(), t.l.machine.View()
	if len(t.expired) == 0 || now < t.nextPortion {
		return
	}
	portion := min(len(t.expired), max(minPortion, len(t.expired)/minPortion), t.l.roomForControls())
	for _, timer := range t.expired[:portion] {
		if d, ok := timer.pendingIn(view); ok {
			t.proposeEnd(d, now)
		}
	}
	if t.expired = t.expired[portion:]; len(t.expired) == 0 {
		t.expired = nil
	}
	t.nextPortion = now + portionPause
}

// minCleanAt is the smallest length of the heap that is worth a cleaning.
const minCleanAt = 4096

// dropNeedless removes the checks of what has ended or has an earlier check, whenever the heap has grown by a quarter.
// Without it, keys that are deleted long before the end of their TTL would stay in the heap until then.
func (t *timers) dropNeedless() {
	t.mu.Lock()
	if len(t.heap) < t.cleanAt {
		t.mu.Unlock()
		return
	}
	all := t.heap
	t.heap = nil
	t.mu.Unlock()
	kept := all[:0]
	for some := range slices.Chunk(all, 256) { // so that observe, and with it the state machine, waits only briefly
		t.mu.Lock()
		view := t.l.machine.View() // observe comes after the view, and schedules what this one does not have yet
		for _, c := range some {
			k := c.timer
			if t.scheduled[k] != c.at {
				continue
			}
			if _, ok := k.pendingIn(view); ok {
				kept = append(kept, c)
				continue
			}
			delete(t.scheduled, k)
			delete(t.renewed, k)
		}
		t.mu.Unlock()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.heap = slices.Concat(kept, t.heap)
	heap.Init(&t.heap)
	// The checks that have arrived meanwhile may be needless too.
	if t.cleanAt = max(minCleanAt, len(kept)+len(kept)/4); len(t.heap) >= t.cleanAt {
		t.wake.send()
	}
}

// nextCheck returns the time until the next check. While something is scheduled, that is at the latest when the
// time is to be logged.
func (t *timers) nextCheck() time.Duration {
	untilLogged := t.l.untilTimeEntry()
	if untilLogged <= 0 {
		untilLogged = logTimeEvery // it has been requested
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	next := int64(math.MaxInt64)
	if len(t.heap) > 0 {
		next = t.heap[0].at
	}
	if len(t.expired) > 0 {
		next = min(next, t.nextPortion)
	}
	if next == math.MaxInt64 {
		return time.Hour
	}
	wait := time.Duration(next-t.l.clusterTime()) * time.Millisecond
	return max(min(wait, untilLogged), time.Millisecond)
}

// endDue makes the checks that are due: it forgets what the state no longer has, schedules again what has a later
// deadline, and proposes the end of the rest: of keys in portions.
//
// It stops while many ends wait for the log. Otherwise a slow log would get the same ends again and again, since each
// is proposed anew if it has had no effect for a while.
func (t *timers) endDue() {
	now := t.l.clusterTime()
	for t.l.roomForControls() > 0 {
		t.mu.Lock()
		if len(t.heap) == 0 || t.heap[0].at > now {
			t.mu.Unlock()
			break
		}
		due := heap.Pop(&t.heap).(scheduledCheck)
		k := due.timer
		if t.scheduled[k] == due.at {
			delete(t.scheduled, k)
		}
		// Look at the state only now: schedule has relied on this check for all that was published before.
		d, ok := k.pendingIn(t.l.machine.View())
		if !ok {
			delete(t.renewed, k)
		}
		t.mu.Unlock()
		switch {
		case !ok:
		case d.Timer.Kind == fsm.ControlEntryEnd && d.At <= now:
			t.expired = append(t.expired, due.timer)
		default:
			t.proposeEnd(d, now)
		}
	}
	t.endExpired()
}

// proposeEnd proposes the end of something that has expired. If it has not, it schedules the next check.
func (t *timers) proposeEnd(d fsm.Deadline, now int64) {
	t.mu.Lock()
	k, at := timerKeyOf(d.Timer), d.At
	if d.Lease {
		d.At = max(d.At, t.renewed[k])
	}
	if d.At > now {
		t.mu.Unlock()
		t.schedule(d)
		return
	}
	if d.Lease && t.ending[k] == nil {
		t.ending[k] = &proposedEnd{timer: d.Timer, end: at, done: make(chan struct{})}
	}
	t.mu.Unlock()
	d.Timer.Term = t.l.term
	t.l.queueControl(d.Timer)
	d.At = now + t.l.timeout.Milliseconds() // check whether the proposal had an effect
	t.schedule(d)
}

// renew extends a lease by its full TTL and returns the time left. If the end of the lease is proposed already, it
// returns a channel that is closed when the result is known. held is false if the lease has ended since the caller
// looked.
func (t *timers) renew(d fsm.Deadline) (left time.Duration, ending <-chan struct{}, held bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := timerKeyOf(d.Timer)
	if e := t.ending[k]; e != nil {
		return 0, e.done, true
	}
	// observe removes an end from t.ending after the view with its result was published, so this view has that
	// result.
	if _, held := t.l.machine.View().Pending(d.Timer); !held {
		return 0, nil, false
	}
	t.renewed[k] = max(t.renewed[k], t.l.clusterTime()+d.TTL)
	return time.Duration(d.TTL) * time.Millisecond, nil, true
}

// timeLeft returns the time left of a lease.
func (t *timers) timeLeft(d fsm.Deadline) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	until := max(d.At, t.renewed[timerKeyOf(d.Timer)])
	return time.Duration(max(0, until-t.l.clusterTime())) * time.Millisecond
}

// requestTimeEntry logs the time if no entry was made for logTimeEvery and a deadline is pending.
func (l *leadership) requestTimeEntry() {
	if l.untilTimeEntry() > 0 || !l.timers.pending() {
		return
	}
	l.forceEntry()
}

// pending reports whether the state has a deadline. It drops the next checks as long as they are of something that has
// ended, or else one deleted key would keep the log busy until the end of its TTL.
func (t *timers) pending() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	view := t.l.machine.View() // see dropNeedless
	for len(t.heap) > 0 {
		if _, ok := t.heap[0].timer.pendingIn(view); ok {
			return true
		}
		k := heap.Pop(&t.heap).(scheduledCheck).timer
		delete(t.scheduled, k)
		delete(t.renewed, k)
	}
	return false
}

// timerKey identifies what a timer ends: a lease by its fence, a wait by its number, everything else by its place in
// the state. It is small, because the leader has two for each key with a TTL.
type timerKey struct {
	scope  unique.Handle[timerScope]
	name   string // of the key or the peer
	number uint64
}

// timerScope is what many timers have in common.
type timerScope struct {
	kind                 fsm.ControlKind
	room, session, store string
}

func timerKeyOf(c fsm.Control) timerKey {
	k := timerKey{scope: unique.Make(timerScope{c.Kind, c.Room, c.Session, c.Store}), name: cmp.Or(c.Key, c.Peer)}
	switch c.Kind {
	case fsm.ControlLeaseEnd:
		k.number = c.Fence
	case fsm.ControlWaitEnd:
		k.number = c.Rev
	}
	return k
}

// pendingIn returns the timer's present deadline. View.Pending reads only the fields that apply to its kind.
func (k timerKey) pendingIn(v *fsm.View) (fsm.Deadline, bool) {
	s := k.scope.Value()
	return v.Pending(fsm.Control{
		Kind: s.kind, Room: s.room, Session: s.session, Store: s.store,
		Key: k.name, Peer: k.name, Fence: k.number, Rev: k.number,
	})
}

// scheduledCheck is a time at which to check a deadline.
type scheduledCheck struct {
	at    int64
	timer timerKey
}

type deadlineHeap []scheduledCheck

func (h deadlineHeap) Len() int           { return len(h) }
func (h deadlineHeap) Less(i, j int) bool { return h[i].at < h[j].at }
func (h deadlineHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *deadlineHeap) Push(x any)        { *h = append(*h, x.(scheduledCheck)) }
func (h *deadlineHeap) Pop() any {
	old := *h
	last := old[len(old)-1]
	old[len(old)-1] = scheduledCheck{}
	*h = old[:len(old)-1]
	return last
}
