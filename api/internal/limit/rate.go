package limit

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"conclave/client/wire"
	"conclave/fsm"
)

// Each node limits the writes that it receives with token buckets: a peer's by the limits of its session, a token's by
// the configuration. A request that finds a bucket empty is refused with rate_limited before it is logged.
//
// The work of a write is limited too, in bytes that applying it touches (fsm's Session.Cost), since one goroutine of
// each node applies the commands of all rooms. It is estimated from the state that this node has published, and
// corrected when the command has been applied. Each room also has a bucket for the work of all its callers, so that
// many callers in one room cannot hold up the others.

// The kinds of buckets, as the metric names them.
const (
	countPeer  = "peer"  // writes of a peer in its session
	countToken = "token" // writes of one token's subject in a room
	CountHello = "hello" // hellos of one connection

	CountWork      = "work"       // the work of a peer
	CountTokenWork = "token_work" // the work of one token's subject in all rooms
	CountRoomWork  = "room_work"  // the work of all callers in a room
	CountNodeWork  = "node_work"  // the work in all rooms

	CountAddressWork = "address_work" // the work of callers without a token at one address, in all rooms

	countBytesOut = "bytes_out" // what one address reads

	CountRefunds = "refunds" // see Server.refund; it refuses nothing
	countReserve = "reserve" // see Draw.reserve; neither does this
)

// limitNames are the names of the limits in refusals.
var limitNames = map[string]string{
	countPeer: "writes_per_s", countToken: "token_writes_per_s", CountHello: "hellos_per_s",
	CountWork: "work_per_s", CountTokenWork: "work_per_s", CountRoomWork: "work_per_s",
	CountNodeWork: "work_per_s", CountAddressWork: "work_per_s", countBytesOut: "bytes_out_per_s",
}

// The default limits of a token's writes, per room and node. They equal those of one peer of the largest profile.
const (
	DefaultTokenPerS  = 1_000
	DefaultTokenBurst = 2_000
	MaxTokenWrites    = 1_000_000
)

// HelloQuota limits the hellos of one connection. Most clients need one; the limit stops a client that
// repeats a hello which is always refused.
var HelloQuota = Quota{PerS: 1, Burst: 20}

// RefundQuota limits the refunds to one token's subject in a room.
var RefundQuota = Quota{PerS: 100, Burst: 1_000}

// maxBuckets bounds the buckets of a node. Only callers that have written in the last seconds have one, so
// the bound is hardly ever reached. If it is, half of the buckets are dropped, which means that they are
// full again.
const maxBuckets = 100_000

// sweepBuckets is how often full buckets are removed.
const sweepBuckets = 10 * time.Second

// Quota is how fast a bucket fills, and how much it holds. The zero quota means no limit.
type Quota struct{ PerS, Burst int }

// Level is a token bucket in one number: the time at which it is full again. A time that has passed means
// a full bucket, which need not be kept. x/time/rate would take 70 bytes and a mutex for each caller.
type Level time.Duration

// Take takes one token out of a bucket, or returns how long to wait for it. slack is how many tokens the
// bucket may owe.
func (l Level) Take(now time.Duration, q Quota, slack int) (_ Level, wait time.Duration) {
	every := q.every()
	full := max(time.Duration(l), now) + every
	if wait = full - now - time.Duration(q.Burst+slack)*every; wait > 0 {
		return l, wait
	}
	return Level(full), 0
}

// every is the time in which one token is added.
func (q Quota) every() time.Duration { return time.Second / time.Duration(q.PerS) }

// Bucket names a bucket: that of a peer in a session, or of a subject in a room. Ephemeral messages have
// separate buckets.
type Bucket struct {
	Kind, In, Who string
	ephemeral     bool
}

// Draw is what a request takes out of one bucket: one token, or its work. A bucket that is not empty
// allows any amount of work and owes the rest, so that everything that a session's limits allow can be
// done.
type Draw struct {
	From  Bucket
	Quota Quota
	Work  int
	// User may draw from the reserve of a room whose bucket is empty. "" for all other buckets.
	User string
}

// When a room's bucket is empty, each of its users can still do a little work, so that one cannot starve the others. That
// work also goes to the room's bucket, so those who have emptied it wait longer.
var (
	roomReserve = Quota{PerS: 8 << 20, Burst: 4 << 20}
	userReserve = Quota{PerS: 512 << 10, Burst: 1 << 20}
)

// reserve returns the draws that stand in for this one, nil if there are none.
func (d *Draw) reserve() []Draw {
	if d.User == "" || d.Work > userReserve.Burst {
		return nil
	}
	return []Draw{
		{From: Bucket{Kind: countReserve, In: d.From.In}, Quota: roomReserve, Work: d.Work},
		{From: Bucket{Kind: countReserve, In: d.From.In, Who: d.User}, Quota: userReserve, Work: d.Work},
	}
}

// MaxDraws is the largest number of buckets for a request in one room: two for writes, and four for work.
const MaxDraws = 6

// Meter has the buckets of a node that are not full. Its methods may be called from any goroutine.
type Meter struct {
	clock   func() time.Duration   // monotonic
	refused *prometheus.CounterVec // by kind

	Max int // the most buckets

	mu           sync.Mutex // guards the fields below
	levels       map[Bucket]Level
	pendingBytes map[valueKey]int // how many bytes the submitted writes may add to each value
	pendingAdds  map[fieldKey]pendingAdd
	sweepAt      time.Duration
	sweepSize    int // the number of buckets at which sweep removes full ones
}

func MonotonicClock() func() time.Duration {
	began := time.Now()
	return func() time.Duration { return time.Since(began) }
}

func NewMeter(clock func() time.Duration, refused *prometheus.CounterVec) *Meter {
	if clock == nil {
		clock = MonotonicClock()
	}
	for kind := range limitNames {
		refused.WithLabelValues(kind) // so that the metric exists from the start, at 0
	}
	return &Meter{
		clock: clock, refused: refused, Max: maxBuckets,
		levels: map[Bucket]Level{}, pendingBytes: map[valueKey]int{}, pendingAdds: map[fieldKey]pendingAdd{},
	}
}

// Take takes from all buckets, or from none if any of them is empty. The error then names the bucket that
// takes longest to fill.
func (m *Meter) Take(slack int, draws ...Draw) *wire.Error {
	now := m.clock()
	m.mu.Lock()
	next := make([]Level, 0, MaxDraws)
	var longest time.Duration
	var empty Draw
	var reserve []Draw
	for _, d := range draws {
		slack := slack
		if d.Work > 0 && slack > 0 {
			slack = d.Quota.Burst
		}
		after, wait := m.levels[d.From].Take(now, d.Quota, slack)
		if wait > 0 && m.allHave(now, d.reserve()) {
			reserve, wait = append(reserve, d.reserve()...), 0
		}
		next = append(next, after+Level(d.Quota.every())*Level(max(d.Work-1, 0)))
		if wait > longest {
			longest, empty = wait, d
		}
	}
	if longest == 0 {
		m.sweep(now)
		for i, d := range draws {
			m.levels[d.From] = next[i]
		}
		m.correct(Level(now), reserve)
	}
	m.mu.Unlock()
	if longest == 0 {
		return nil
	}
	return m.Refuse(empty.From.Kind, empty.Quota, longest)
}

// allHave reports whether there are draws, and none of their buckets is empty. Callers hold mu.
func (m *Meter) allHave(now time.Duration, draws []Draw) bool {
	for _, d := range draws {
		if _, wait := m.levels[d.From].Take(now, d.Quota, 0); wait > 0 {
			return false
		}
	}
	return draws != nil
}

// TryTake takes one token out of a bucket, and reports whether there was one.
func (m *Meter) TryTake(from Bucket, q Quota) bool {
	now := m.clock()
	m.mu.Lock()
	defer m.mu.Unlock()
	after, wait := m.levels[from].Take(now, q, 0)
	m.levels[from] = after
	return wait == 0
}

// Correct takes more work out of buckets, or returns some, when the cost of a command is known.
func (m *Meter) Correct(draws ...Draw) {
	now := Level(m.clock())
	m.mu.Lock()
	defer m.mu.Unlock()
	m.correct(now, draws)
}

func (m *Meter) correct(now Level, draws []Draw) {
	for _, d := range draws {
		l := m.levels[d.From]
		if d.Work > 0 {
			l = max(l, now)
		}
		m.levels[d.From] = l + Level(d.Quota.every())*Level(d.Work)
	}
}

func (m *Meter) Refuse(kind string, q Quota, wait time.Duration) *wire.Error {
	m.refused.WithLabelValues(kind).Inc()
	limit := limitNames[kind]
	ms := int((wait + time.Millisecond - 1) / time.Millisecond)
	return wire.Errorf(wire.RateLimited,
		"%s: at most %d, after a burst of %d; repeat the request in %d ms", limit, q.PerS, q.Burst, ms).
		With("retry_after_ms", ms).With("limit", limit).With("max", q.PerS)
}

// sweep removes full buckets, from time to time and when there are many. Callers hold mu.
func (m *Meter) sweep(now time.Duration) {
	if now < m.sweepAt && len(m.levels) < m.sweepSize {
		return
	}
	left := make(map[Bucket]Level)
	for name, l := range m.levels {
		if time.Duration(l) > now && len(left) < m.Max/2 {
			left[name] = l
		}
	}
	m.levels, m.sweepAt, m.sweepSize = left, now+sweepBuckets, min(max(2*len(left), 1024), m.Max)
}

// AppendWrites appends the draws for one write. A caller that is neither a peer nor has a token is not
// limited: without authentication every caller has every right.
func AppendWrites(draws []Draw, by *fsm.Caller, room, session string, q, token Quota, ephemeral bool) []Draw {
	if by.Kind == fsm.CallerPeer && q.PerS > 0 {
		draws = append(draws, Draw{From: Bucket{countPeer, session, by.Peer, ephemeral}, Quota: q})
	}
	if by.User != "" && token.PerS > 0 {
		draws = append(draws, Draw{From: Bucket{countToken, room, by.User, ephemeral}, Quota: token})
	}
	return draws
}

// QuotaOf is the quota of the peers of a session.
func QuotaOf(sess *fsm.Session) Quota {
	return Quota{PerS: sess.Limits.WritesPerS, Burst: sess.Limits.WritesBurst}
}

// valueKey names an entry of a room.
type valueKey struct{ room, store, key string }

// fieldKey names a number in a value. Of all the adds to it, only the first can make the value grow.
type fieldKey struct {
	valueKey
	field string
}

type pendingAdd struct{ count, bytes int }

// untrackedBytes is the size up to which the value of a single put is not noted. An operation on such a value may be
// estimated at half of its cost, until settle corrects that.
const untrackedBytes = 400

// TrackPending notes how many bytes a submitted transaction may add to values; with sign -1 it removes the
// note.
func (m *Meter) TrackPending(room string, t *fsm.Txn, sign int) {
	if t.Single && t.Then[0].Kind == fsm.OpPut && len(t.Then[0].Value) <= untrackedBytes {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	t.BringsTo(func(store, key, field string, bytes int) {
		at := valueKey{room, store, key}
		if field != "" {
			bytes = m.trackAdd(fieldKey{at, field}, bytes, sign)
		}
		if m.pendingBytes[at] += sign * bytes; m.pendingBytes[at] == 0 {
			delete(m.pendingBytes, at)
		}
	})
}

// trackAdd counts an add, and returns its bytes if it is the first to come or the last to go. Callers hold mu.
func (m *Meter) trackAdd(at fieldKey, bytes, sign int) int {
	adds, known := m.pendingAdds[at]
	if !known {
		adds.bytes = bytes
	}
	adds.count += sign
	m.pendingAdds[at] = adds
	if adds.count == 0 {
		delete(m.pendingAdds, at)
	} else if known {
		return 0
	}
	return adds.bytes
}

// PendingValues returns to how many values the submitted transactions may add.
func (m *Meter) PendingValues() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.pendingBytes)
}

// Pending returns how many bytes the submitted transactions may add to a value.
func (m *Meter) Pending(room, store, key string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.pendingBytes[valueKey{room, store, key}]
}
