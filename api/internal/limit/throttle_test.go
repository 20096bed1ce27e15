package limit

import (
	"net/netip"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"conclave/internal/tier"
)

// Thirty sockets of one address that always had the next requests ready made the writes of others take 60 times as
// long.
func TestG12_Regression_AnAddressIsSlowedDown(t *testing.T) {
	tier.LongWithRace(t)
	now := time.Hour
	clock := func() time.Duration { return now }
	greedy, modest := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	most := int(10 * time.Second / (2 * SocketRequestTime))
	// rate is how many requests an address sends in ten seconds if it waits as it should.
	rate := func(p *Throttle, addr netip.Addr, others bool) (n int) {
		for end := now + 10*time.Second; now < end && n <= 10*most; n++ {
			if others && n%100 == 0 {
				if wait := p.Arrived(modest, HttpRequestTime); wait > 0 {
					t.Fatalf("who sends little waits for %v", wait)
				}
			}
			now += p.Arrived(addr, SocketRequestTime) + time.Microsecond
		}
		return n
	}
	p := testThrottle(clock, 25)
	p.requests.processors = 0.5 // a quarter of two
	if n := rate(p, greedy, true); n < most*9/10 || n > most*11/10 {
		t.Errorf("beside others %d requests, want about %d", n, most)
	}
	now += time.Minute
	if n := rate(p, greedy, false); n < 10*most {
		t.Errorf("alone only %d requests", n)
	}
	if n := rate(testThrottle(clock, 100), greedy, true); n < 10*most {
		t.Errorf("only %d requests of an address that may use everything", n)
	}
	for range 100_000 { // of clients that do not wait
		p.Arrived(modest, HttpRequestTime)
		p.Arrived(greedy, HttpRequestTime)
	}
	if wait := p.Arrived(greedy, HttpRequestTime); wait != longestPause {
		t.Errorf("the next one waits for %v, want %v", wait, longestPause)
	}
	for i := range 10_000 {
		p.Arrived(netip.AddrFrom4([4]byte{11, 0, byte(i >> 8), byte(i)}), SocketRequestTime)
		now += time.Millisecond
	}
	if len(p.requests.until) > 2_000 {
		t.Errorf("%d addresses are kept", len(p.requests.until))
	}
}

// testThrottle returns a throttle whose node is saturated only when the test says so.
func testThrottle(clock func() time.Duration, share int) *Throttle {
	p := newThrottle(clock, share, prometheus.NewCounter(prometheus.CounterOpts{Name: "spent"}))
	p.pressure.probing.Store(true)
	p.pressure.used = nil
	return p
}

func TestG12_MeasuredWorkDelaysOnlyItsCauseAndOnlyWhileSaturated(t *testing.T) {
	now := time.Hour
	p := testThrottle(func() time.Duration { return now }, 25)
	p.addresses.processors, p.callers.processors = 0.5, 0.5
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	school := netip.MustParseAddr("10.0.0.1")
	round := func() (guest, watcher, backend time.Duration) {
		now += 10 * time.Millisecond
		p.Caused(func() string { return "guest" }, 10*time.Millisecond)
		return p.Request(school, "guest", 0, SocketRequestTime), p.Request(school, "watcher", 0, SocketRequestTime),
			p.Request(school, "", 2*time.Millisecond, SocketRequestTime)
	}
	for range 100 {
		p.pressure.note(time.Second) // one late probe alone is a pause of the process
		p.pressure.note(0)
		if guest, watcher, backend := round(); guest+watcher+backend > 0 {
			t.Fatalf("a node that keeps up delays by %v, %v and %v", guest, watcher, backend)
		}
	}
	for i := range 300 {
		p.pressure.note(lateAbove)
		guest, watcher, backend := round()
		if watcher+backend > 0 || i > 250 && guest != longestPause {
			t.Fatalf("the guest waits for %v, the watcher for %v, and the backend for %v", guest, watcher, backend)
		}
	}
	if now += saturatedFor; p.Debt("guest") != 0 {
		t.Error("the guest still waits when the node keeps up again")
	}
}

func TestStopwatch_LeavesOutWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Stopwatch
		w.Start()
		time.Sleep(time.Millisecond) // in place of work
		began := time.Now()
		time.Sleep(time.Minute)
		StopwatchOf(w.In(t.Context())).Waited(began)
		began = time.Now()
		time.Sleep(time.Minute)
		w.Wrote(began, 10<<10)
		if got, want := w.Lap(), time.Millisecond+timePerWrite+10*timePerKiB; got != want || w.Lap() != 0 {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestPressure_ChargesNoMoreThanTheProcessorsHad(t *testing.T) {
	now := time.Duration(0)
	p := pressure{clock: func() time.Duration { return now }}
	for _, goroutines := range []int{1, 10 * runtime.GOMAXPROCS(0)} {
		p.ofProcessors(time.Duration(goroutines) * time.Second)
		now += time.Second
		p.note(0)
		if got, want := p.ofProcessors(10), time.Duration(10/min(goroutines, 10)); got != want {
			t.Errorf("with %d goroutines at work, 10 ns count as %v, want %v", goroutines, got, want)
		}
	}
}
