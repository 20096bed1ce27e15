package limit

import (
	"net/netip"
	"runtime"
	"time"
)

// Throttle slows down addresses that use more than their share of the node's processors, while others send requests,
// too. A refusal would cost as much time as an answer, so their requests wait in the network instead. Taking turns
// after each request would cost honest clients 12 % and help little. A fixed rate would not grow with the machine.
type Throttle struct {
	processors float64 // that one address may use; 0: all
	*accounts

	last    netip.Addr    // who has sent the last request
	several time.Duration // when that was another one than before
}

// A request takes about so much of a processor's time, with its share of the system's.
const (
	SocketRequestTime = 50 * time.Microsecond
	HttpRequestTime   = 100 * time.Microsecond
)

// longestPause is how long a request waits at most. Some clients send more and do not wait for answers: others at their
// address must not pay for that long after.
const longestPause = time.Second

const (
	throttleBurst = 20 * time.Millisecond // an address may be busy for so long before it is slowed down
	severalFor    = time.Second           // after requests of two addresses
)

// newThrottle gives each address so many percent of the processors.
func newThrottle(accounts *accounts, share int) *Throttle {
	p := &Throttle{accounts: accounts, several: -severalFor}
	if share < 100 {
		p.processors = float64(share*runtime.GOMAXPROCS(0)) / 100
	}
	return p
}

// Wait returns how long the next request of an address must wait after one that has taken so long.
func (p *Throttle) Wait(addr netip.Addr, took time.Duration) time.Duration {
	if p.processors == 0 {
		return 0
	}
	now := p.clock()
	p.mu.Lock()
	defer p.mu.Unlock()
	if addr != p.last {
		p.last, p.several = addr, now
	}
	a := p.of(addr)
	until := max(a.busy, now) + time.Duration(float64(took)/p.processors)
	longest := longestPause
	if now-p.several >= severalFor {
		longest = 0
	}
	until = min(until, now+throttleBurst+longest)
	a.busy = until
	return max(until-now-throttleBurst, 0)
}
