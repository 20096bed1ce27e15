package limit

import (
	"net/netip"
	"testing"
	"time"
)

// Thirty sockets of one address that always had the next requests ready made the writes of others take 60 times as
// long.
func TestG12_Regression_AnAddressIsSlowedDown(t *testing.T) {
	now := time.Hour
	clock := func() time.Duration { return now }
	greedy, modest := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	most := int(10 * time.Second / (2 * SocketRequestTime))
	// rate is how many requests an address sends in ten seconds if it waits as it should.
	rate := func(p *Throttle, addr netip.Addr, others bool) (n int) {
		for end := now + 10*time.Second; now < end && n <= 10*most; n++ {
			if others && n%100 == 0 {
				if wait := p.Wait(modest, HttpRequestTime); wait > 0 {
					t.Fatalf("who sends little waits for %v", wait)
				}
			}
			now += p.Wait(addr, SocketRequestTime) + time.Microsecond
		}
		return n
	}
	p := newThrottle(newAccounts(clock), 25)
	p.processors = 0.5 // a quarter of two
	if n := rate(p, greedy, true); n < most*9/10 || n > most*11/10 {
		t.Errorf("beside others %d requests, want about %d", n, most)
	}
	now += time.Minute
	if n := rate(p, greedy, false); n < 10*most {
		t.Errorf("alone only %d requests", n)
	}
	if n := rate(newThrottle(newAccounts(clock), 100), greedy, true); n < 10*most {
		t.Errorf("only %d requests of an address that may use everything", n)
	}
	for range 100_000 { // of clients that do not wait
		p.Wait(modest, HttpRequestTime)
		p.Wait(greedy, HttpRequestTime)
	}
	if wait := p.Wait(greedy, HttpRequestTime); wait != longestPause {
		t.Errorf("the next one waits for %v, want %v", wait, longestPause)
	}
	for i := range 10_000 {
		p.Wait(netip.AddrFrom4([4]byte{11, 0, byte(i >> 8), byte(i)}), SocketRequestTime)
		now += time.Millisecond
	}
	if len(p.byAddress) > 2_000 {
		t.Errorf("%d addresses are kept", len(p.byAddress))
	}
}
