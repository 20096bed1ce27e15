package watch

import (
	"sync"
	"time"

	"conclave/internal/ledger"
)

// Other people's writes make a tally grow. So a full pool never ends a connection: the tally of whoever holds the most
// is suspended, its users are told so, and it is counted again as soon as there is room.

// freeTallyBytes is the size up to which a tally is part of the memory of a connection. A typical poll needs less.
const freeTallyBytes = 2 << 10

// resumeEvery is how often one of a caller's suspended tallies in a room is counted again, to see whether it fits. They
// take turns, because no rate limit slows down this work.
const resumeEvery = 5 * time.Second

// tallyMemory is the pool of all tallies of a node. Its lock is taken after that of a feed.
type tallyMemory struct {
	mu   sync.Mutex
	pool ledger.Pool[*sharedTally]
}

// chargedBytes goes in steps, so that most votes need not take the lock of all rooms.
func (t *sharedTally) chargedBytes() int { return t.Bytes() / freeTallyBytes * freeTallyBytes }

// chargeTally charges a tally's present size to its payer. Callers hold mu.
func (f *feed) chargeTally(t *sharedTally) {
	if t.Counter == nil || t.chargedBytes() == t.charged {
		return
	}
	m := &f.hub.tallies
	m.mu.Lock()
	defer m.mu.Unlock()
	if !t.displaced {
		m.reserve(t)
	}
}

// reserve charges a tally, and displaces those of whoever holds the most if the pool is full. Their feeds may be locked,
// so each of them learns that on a goroutine of its own. Callers hold mu, and that of the tally's feed.
func (m *tallyMemory) reserve(t *sharedTally) {
	if t.charged, t.memory.Value = t.chargedBytes(), t; t.charged == 0 {
		m.pool.Remove(&t.memory)
		return
	}
	m.pool.Reserve(&t.memory, t.payer.stream.caller, t.charged, func(victim *sharedTally) {
		victim.displaced = true
		time.AfterFunc(0, victim.review)
	})
}

// admit charges a tally that is not in the pool to the user who holds the least. It returns false if the pool is full
// and that user would hold the most. Callers hold mu.
func (f *feed) admit(t *sharedTally) bool {
	m := &f.hub.tallies
	m.mu.Lock()
	defer m.mu.Unlock()
	held := m.pool.UsedBy(t.payer.stream.caller)
	for user := range t.users {
		if held == 0 {
			break
		}
		if theirs := m.pool.UsedBy(user.stream.caller); theirs < held {
			t.payer, held = user, theirs
		}
	}
	t.displaced = false
	bytes := t.chargedBytes()
	if _, largest := m.pool.Largest(); bytes > 0 && m.pool.Used()+bytes > m.pool.Max && held+bytes >= largest {
		return false
	}
	m.reserve(t)
	return true
}

// release takes a tally out of the pool. Callers hold mu.
func (f *feed) release(t *sharedTally) {
	if t.charged > 0 {
		f.hub.tallies.mu.Lock()
		defer f.hub.tallies.mu.Unlock()
		f.hub.tallies.pool.Remove(&t.memory)
		t.charged = 0
	}
}

// review tries to admit a tally that has been displaced or is suspended. If that fails, it frees the counter, and tries
// again later.
func (t *sharedTally) review() {
	f := t.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(t.users) == 0 {
		return
	}
	scope, suspended := t.payer.scope, t.Counter == nil
	if suspended {
		began, payer := time.Now(), t.payer.stream.caller
		t.Counter = f.counters.Add(scope)
		f.hub.limits.Throttle.Caused(func() string { return payer }, time.Since(began))
	}
	if !f.admit(t) {
		f.counters.Remove(scope)
		t.Counter, t.charged = nil, 0
		t.resume = time.AfterFunc(time.Duration(f.suspendedOf(t.payer.stream.caller))*resumeEvery, t.review)
	}
	if suspended != (t.Counter == nil) {
		f.talliesChanged()
	}
}

// suspendedOf returns how many suspended tallies a caller pays for. Callers hold mu.
func (f *feed) suspendedOf(caller string) (n int) {
	for _, t := range f.tallies {
		if t.Counter == nil && t.payer.stream.caller == caller {
			n++
		}
	}
	return n
}
