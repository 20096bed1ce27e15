package limit

import (
	"maps"
	"net/netip"
	"runtime"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Throttle slows down addresses and callers that use more than their share of the node's processors, while others send
// requests, too. A refusal would cost as much time as an answer, so their requests wait in the network instead. Taking
// turns after each request would cost honest clients 12 % and help little. A fixed rate would not grow with the machine.
//
// Each request counts a least time for its address. What work has really taken counts only while the node is saturated,
// so a slow machine delays nobody as long as it keeps up.
//
// A caller is named as in fsm.Caller.Address. Backends have the name "", and only the share of their address.
type Throttle struct {
	pressure       pressure
	shares                            // of all work
	light, skipped shares             // of the parts that light_users.go spares
	users          debts[[2]string]   // by room and name; only while their address or caller is in debt
	spent          prometheus.Counter // seconds
}

// shares has the debts of addresses and callers.
type shares struct {
	requests  debts[netip.Addr] // by their least time
	addresses debts[netip.Addr] // by measured time
	callers   debts[string]     // likewise
}

// A request counts at least so much of a processor's time, for the system's part in it.
const (
	SocketRequestTime = 50 * time.Microsecond
	HttpRequestTime   = 100 * time.Microsecond
)

// longestPause is how long a request waits at most. Some clients send more and do not wait for answers: others at their
// address must not pay for that long after.
const longestPause = time.Second

const (
	// One may be busy for so long before being slowed down. A measurement may include a pause of the process.
	requestsBurst = 20 * time.Millisecond
	measuredBurst = 100 * time.Millisecond

	severalFor = time.Second // after requests of two addresses or callers
)

// newThrottle gives each address and each caller so many percent of the processors.
func newThrottle(clock func() time.Duration, share int, spent prometheus.Counter) *Throttle {
	t := &Throttle{pressure: pressure{clock: clock, used: processTime}, spent: spent}
	processors := 0.0
	if share < 100 {
		processors = float64(share*runtime.GOMAXPROCS(0)) / 100
	}
	t.setProcessors(processors)
	return t
}

func (t *Throttle) setProcessors(each float64) {
	clock := t.pressure.clock
	for s, processors := range map[*shares]float64{&t.shares: each, &t.light: each / 2, &t.skipped: each} {
		alone := s != &t.shares // the others only shorten a wait
		s.requests.init(clock, processors, requestsBurst, alone)
		s.addresses.init(clock, processors, measuredBurst, alone)
		s.callers.init(clock, processors, measuredBurst, alone)
	}
	t.users.init(clock, lightProcessors, lightBurst, true)
}

// Saturated reports whether the node lacks CPU time.
func (t *Throttle) Saturated() bool { return t.pressure.saturated() }

// LacksTime reports whether the node has been saturated within calmFor. Under a CPU quota, one measurement often misses
// that, because the process runs freely until its quota is used up.
func (t *Throttle) LacksTime() bool {
	p := &t.pressure
	return p.saturated() || p.until.Load() > max(0, int64(p.clock()-calmFor))
}

// Arrived charges an address the least time of a request whose caller is not known yet, and returns how long that
// request must wait.
func (t *Throttle) Arrived(addr netip.Addr, least time.Duration) time.Duration {
	t.spent.Add(least.Seconds())
	wait := t.requests.add(addr, least, true)
	if t.Saturated() {
		wait = max(wait, t.addresses.add(addr, 0, true))
	}
	return wait
}

// Excuse takes back what Arrived has charged, once a token has shown that the request is a backend's. So a backend has
// the share of its address only while the node is saturated.
func (t *Throttle) Excuse(addr netip.Addr, least time.Duration) {
	if !t.Saturated() {
		t.requests.add(addr, -least, false)
	}
}

// Request charges a request whose work has taken so long. least is 0 if Arrived has charged that. It returns how long the
// next request must wait.
func (t *Throttle) Request(addr netip.Addr, caller string, took, least time.Duration) (wait time.Duration) {
	took = t.pressure.ofProcessors(took)
	t.spent.Add(max(took, least).Seconds())
	return t.add(addr, caller, took, least, t.Saturated())
}

func (s *shares) add(addr netip.Addr, caller string, took, least time.Duration, saturated bool) (wait time.Duration) {
	if least > 0 {
		wait = s.requests.add(addr, least, true)
	}
	if !saturated {
		return wait
	}
	if wait = max(wait, s.addresses.add(addr, took, true)); caller == "" {
		took = 0
	}
	return max(wait, s.callers.add(caller, took, true))
}

// Caused charges a caller for work that was done for others, such as sending its writes to watchers. who is called only
// while the node is saturated.
func (t *Throttle) Caused(who func() string, took time.Duration) {
	t.CausedBy(func() User { return User{Caller: who()} }, took)
}

// Debt returns how long the next request of a caller must wait.
func (t *Throttle) Debt(caller string) time.Duration {
	if caller == "" || !t.Saturated() {
		return 0
	}
	return t.callers.add(caller, 0, false)
}

// WritersOf names those who write to a room without being its peers. Events do not tell their names as callers, so they
// share one debt.
func WritersOf(room string) string { return "\x00" + room }

// debts has, for each who has caused work lately, the time until which that takes their share of the processors.
type debts[K comparable] struct {
	clock      func() time.Duration
	processors float64 // that each may use; 0: all
	burst      time.Duration
	alone      bool // debts also grow while nobody else sends requests

	mu      sync.Mutex
	until   map[K]time.Duration
	sweepAt int           // the size of until at which paid debts are dropped
	last    K             // who has sent the last request
	several time.Duration // when that was another one than before
}

func (d *debts[K]) init(clock func() time.Duration, processors float64, burst time.Duration, alone bool) {
	d.burst, d.alone = burst, alone
	d.clock, d.processors, d.until, d.several = clock, processors, map[K]time.Duration{}, -severalFor
}

// add adds work, and returns how long the next request must wait. asks says that who has just sent a request.
func (d *debts[K]) add(who K, took time.Duration, asks bool) time.Duration {
	if d.processors == 0 {
		return 0
	}
	now := d.clock()
	d.mu.Lock()
	defer d.mu.Unlock()
	if asks && who != d.last {
		d.last, d.several = who, now
	}
	if len(d.until) >= d.sweepAt {
		maps.DeleteFunc(d.until, func(_ K, until time.Duration) bool { return until <= now })
		d.sweepAt = 2*len(d.until) + 1024
	}
	longest := longestPause
	if now-d.several >= severalFor && !d.alone {
		longest = 0
	}
	until := max(d.until[who], now) + time.Duration(float64(took)/d.processors)
	until = min(until, now+d.burst+longest)
	d.until[who] = until
	return max(until-now-d.burst, 0)
}
