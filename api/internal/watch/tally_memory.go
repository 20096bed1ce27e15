package watch

import (
	"slices"
	"sync"
	"time"

	"conclave/api/internal/tally"
	"conclave/internal/ledger"
)

// Other people's writes make a tally grow. So a full pool never ends a connection: the tally of whoever holds the most
// is suspended, its users are told so, and it is counted again as soon as there is room.

// freeTallyBytes is the size up to which a tally is part of the memory of a connection. A typical poll needs less.
const freeTallyBytes = 2 << 10

// resumeEvery is how often one of a caller's suspended tallies in a room is counted again, to see whether it fits. They
// take turns, because no rate limit slows down this work.
const resumeEvery = 5 * time.Second

// smallShare divides the pool's size to give the most that a small holder has: see hasSlack.
const smallShare = 32

// tallyMemory is the pool of all tallies of a node. Its lock is taken after that of a feed.
type tallyMemory struct {
	mu   sync.Mutex
	pool ledger.Pool[*sharedTally]

	unsettled int // the bytes of displaced tallies, which their feeds have yet to free
}

// inSteps rounds a size down, so that most votes need not take the lock of all rooms.
func inSteps(bytes int) int { return bytes / freeTallyBytes * freeTallyBytes }

// chargeTally charges a tally's present size to its payer. Callers hold mu.
func (f *feed) chargeTally(t *sharedTally) {
	if t.Counter == nil || inSteps(t.Bytes()) == t.charged {
		return
	}
	m := &f.hub.tallies
	m.mu.Lock()
	defer m.mu.Unlock()
	if t.displaced == 0 {
		m.reserve(t, t.Bytes())
	}
}

// reserveTally implements tally.Set.Reserve. One frame can make all tallies of a room grow by megabytes, so what has to
// give way in this room is freed at once. Other rooms may be slow to do so. Then the tally itself gives way.
func (f *feed) reserveTally(c *tally.Counter, bytes int) {
	t, m := f.tallies[c.Scope()], &f.hub.tallies
	m.mu.Lock()
	fits := inSteps(bytes) <= t.charged || m.hasSlack(t, inSteps(bytes)-t.charged)
	if fits && t.displaced == 0 {
		m.reserve(t, bytes)
	}
	m.mu.Unlock()
	if !fits {
		f.suspend(t)
		f.talliesChanged()
	}
	f.settle()
}

// hasSlack reports whether a tally may take more bytes, given the memory that is really in use. That includes displaced
// tallies, which their feeds free a moment later. Large holders must stop much earlier than small ones, so that they
// cannot use up the slack that an ordinary poll needs. Callers hold mu.
func (m *tallyMemory) hasSlack(t *sharedTally, more int) bool {
	most := m.pool.Max + m.pool.Max/4
	if m.pool.UsedBy(t.payer.stream.caller)+more <= m.pool.Max/smallShare {
		most = 2 * m.pool.Max
	}
	return m.pool.Used()+m.unsettled+more <= most
}

// reserve charges a tally, and displaces those of whoever holds the most if the pool is full. Their feeds may be locked,
// so each of them learns that on a goroutine of its own. Callers hold mu, and that of the tally's feed.
func (m *tallyMemory) reserve(t *sharedTally, bytes int) {
	t.charged, t.memory.Value = inSteps(bytes), t
	if t.Reserved = t.charged + freeTallyBytes - 1; t.charged == 0 {
		m.pool.Remove(&t.memory)
		return
	}
	m.pool.Reserve(&t.memory, t.payer.stream.caller, t.charged, func(victim *sharedTally) {
		f := victim.feed
		victim.displaced, m.unsettled = victim.charged, m.unsettled+victim.charged
		if f.displaced = append(f.displaced, victim); len(f.displaced) == 1 {
			time.AfterFunc(0, func() {
				f.mu.Lock()
				defer f.mu.Unlock()
				f.settle()
			})
		}
	})
}

// settle finds another payer for each of the feed's displaced tallies, or suspends it. Callers hold mu.
func (f *feed) settle() {
	f.hub.tallies.mu.Lock()
	displaced := f.displaced
	f.displaced = nil
	f.hub.tallies.mu.Unlock()
	for _, t := range displaced {
		if !f.admit(t) {
			f.suspend(t)
			f.talliesChanged()
		}
	}
}

// forget takes a tally out of the pool, or out of those that are displaced. Callers hold mu, and that of its feed.
func (m *tallyMemory) forget(t *sharedTally) {
	m.pool.Remove(&t.memory)
	t.feed.displaced = slices.DeleteFunc(t.feed.displaced, func(o *sharedTally) bool { return o == t })
	m.unsettled, t.displaced, t.charged = m.unsettled-t.displaced, 0, 0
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
	m.forget(t)
	bytes := inSteps(t.Bytes())
	_, largest := m.pool.Largest()
	if bytes > 0 && (m.pool.Used()+bytes > m.pool.Max && held+bytes >= largest || !m.hasSlack(t, bytes)) {
		return false
	}
	m.reserve(t, bytes)
	return true
}

// release takes a tally out of the pool. Callers hold mu.
func (f *feed) release(t *sharedTally) {
	if t.charged > 0 {
		f.hub.tallies.mu.Lock()
		defer f.hub.tallies.mu.Unlock()
		f.hub.tallies.forget(t)
	}
}

// suspend frees the counter of a tally, if it has one, and plans a review. Callers hold mu.
func (f *feed) suspend(t *sharedTally) {
	if f.release(t); t.Counter != nil {
		f.counters.Remove(t.Scope())
		t.Counter = nil
	}
	if t.resume != nil {
		t.resume.Stop()
	}
	t.resume = time.AfterFunc(time.Duration(f.suspendedOf(t.payer.stream.caller))*resumeEvery, t.review)
}

// review tries to admit a suspended tally. If that fails, it tries again later.
func (t *sharedTally) review() {
	f := t.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(t.users) == 0 || t.Counter != nil {
		return
	}
	if !t.crowdedOut || f.regainPlace(t) {
		began, payer := time.Now(), t.payer.stream.caller
		t.Counter = f.counters.Add(t.payer.scope)
		f.hub.limits.Throttle.Caused(func() string { return payer }, time.Since(began))
		if f.admit(t) {
			f.talliesChanged()
			return
		}
	}
	f.suspend(t)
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
