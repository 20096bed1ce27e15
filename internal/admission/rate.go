package admission

import "time"

const (
	// rateBurst is for how long a tenant may save up its rate.
	rateBurst = time.Second
	// longestDebt bounds the debt of a tenant. Commands that are never refused count too, and a surge of joins must not
	// stop its writes for minutes.
	longestDebt = 10 * time.Second
	// returnWithin bounds the time over which refused writes are told to return. It is shorter than rateBurst, so that a
	// client that waits loses nothing of the rate.
	returnWithin = 800 * time.Millisecond
)

// Quota is a tenant's limit of writes in the whole cluster.
type Quota struct {
	PerS    int64
	Reserve int // percent of it that guests must leave to hosts and backends
}

// GuestsPerS returns the rate of the callers to which the reserve applies. As with all limits, a reserve never takes the
// last one.
func (q Quota) GuestsPerS() int64 { return max(1, q.PerS*int64(100-q.Reserve)/100) }

// Rate is one node's account of a tenant's writes. Every node counts the same writes from the log, and adds those that it
// has admitted and that have no outcome yet. It cannot see such writes of other nodes, so together they may overshoot,
// which leaves a debt. Times are those of the cluster. The zero value has the whole burst.
type Rate struct {
	all    bucket
	guests side // it has what the reserve leaves
	hosts  side // it has the reserve, which hosts and backends get even while all is empty
}

// side is the account of guests, or of hosts and backends.
type side struct {
	bucket
	lastReturn time.Duration // up to which its refused writes have been told to return
}

// bucket is a token bucket that may owe tokens. It counts in seconds of the rate, so that lowering the rate makes no debt.
type bucket struct {
	taken   float64 // the seconds that it needs to fill, as of at
	at      time.Duration
	pending int // admitted writes without an outcome
}

func (b *bucket) missing(now time.Duration) float64 {
	return max(b.taken-max(now-b.at, 0).Seconds(), 0)
}

func (b *bucket) take(now time.Duration, perS int64, writes int) {
	b.taken, b.at = min(b.missing(now)+float64(writes)/float64(perS), (rateBurst+longestDebt).Seconds()), now
}

// wait returns how long it takes until the bucket has a token for another write.
func (b *bucket) wait(now time.Duration, perS int64) time.Duration {
	return max(scale(time.Second, b.missing(now)+float64(b.pending+1)/float64(perS))-rateBurst, 0)
}

// Count counts the writes of a log entry. guests of them are those to which the reserve applies.
func (r *Rate) Count(at time.Duration, q Quota, writes, guests int) {
	r.all.take(at, q.PerS, writes)
	r.guests.take(at, q.GuestsPerS(), guests)
	if reserved := q.PerS - q.GuestsPerS(); reserved > 0 {
		r.hosts.take(at, reserved, writes-guests)
	}
}

// Check returns 0 if the rate allows another write, and otherwise how long its client should wait. byReserve says that
// only the reserve stands in its way.
func (r *Rate) Check(now time.Duration, q Quota, guest bool) (pause time.Duration, byReserve bool) {
	wait, byReserve := r.wait(now, q, guest)
	if wait == 0 {
		return 0, false
	}
	// Each refused write gets a time of its own. Together, they would be refused again, or overshoot on all nodes at once.
	s := r.side(guest)
	pause = min(max(s.lastReturn-now+time.Second/time.Duration(q.PerS), wait), wait+returnWithin)
	s.lastReturn = now + pause
	return pause, byReserve
}

// AllowsRest reports whether a request whose first write was admitted may make another. It may run up a debt of one burst,
// so that few requests end halfway: the writes that they leave out cost a place in the log each.
func (r *Rate) AllowsRest(now time.Duration, q Quota, guest bool) bool {
	wait, _ := r.wait(now, q, guest)
	return wait <= rateBurst
}

// CheckRepeat is Check for a write that its client says it has sent before. Refusing one costs a reconnect, so it may run
// up the whole debt. It is not exempt, because any client can say that.
func (r *Rate) CheckRepeat(now time.Duration, q Quota, guest bool) (pause time.Duration, byReserve bool) {
	wait, byReserve := r.wait(now, q, guest)
	return max(wait-longestDebt, 0), byReserve
}

// wait returns how long it takes until the buckets of a caller have a token for another write.
func (r *Rate) wait(now time.Duration, q Quota, guest bool) (wait time.Duration, byReserve bool) {
	wait = r.all.wait(now, q.PerS)
	if guest {
		return max(wait, r.guests.wait(now, q.GuestsPerS())), wait == 0
	}
	if reserved := q.PerS - q.GuestsPerS(); reserved > 0 {
		wait = min(wait, r.hosts.wait(now, reserved))
	}
	return wait, false
}

// AddPending counts a write that this node has admitted. With n = -1, the write has got its outcome.
func (r *Rate) AddPending(guest bool, n int) {
	r.all.pending += n
	r.side(guest).pending += n
}

// Used returns how much of the burst is used up. It is above 1 while the tenant has a debt.
func (r *Rate) Used(now time.Duration) float64 {
	return max(r.all.missing(now), r.guests.missing(now)) / rateBurst.Seconds()
}

func (r *Rate) side(guest bool) *side {
	if guest {
		return &r.guests
	}
	return &r.hosts
}
