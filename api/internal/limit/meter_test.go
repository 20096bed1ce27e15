package limit

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

// stillClock stands still until it is moved.
type stillClock struct{ now atomic.Int64 }

func (c *stillClock) advance(d time.Duration) { c.now.Add(int64(d)) }

func newTestMeter() (*Meter, *stillClock) {
	c, refused := new(stillClock), prometheus.NewCounterVec(prometheus.CounterOpts{Name: "refused"}, []string{"kind"})
	return NewMeter(func() time.Duration { return time.Duration(c.now.Load()) }, refused), c
}

func TestMeter_TakesFromAllOrNone(t *testing.T) {
	m, clock := newTestMeter()
	wide, narrow := Quota{PerS: 10, Burst: 3}, Quota{PerS: 1, Burst: 1}
	a, b := Draw{From: Bucket{Kind: countPeer, In: "s1", Who: "p1"}, Quota: wide}, Draw{From: Bucket{Kind: countToken, In: "r", Who: "u"}, Quota: narrow}
	if e := m.Take(0, a, b); e != nil {
		t.Fatal(e)
	}
	for range 10 {
		if e := m.Take(0, a, b); e == nil || e.Code != wire.RateLimited || e.Retry != wire.RetrySafe ||
			e.Details["limit"] != "token_writes_per_s" || e.Details["retry_after_ms"] != 1_000 || e.Details["max"] != 1 {
			t.Fatalf("got %+v", e)
		}
	}
	for range 2 { // what the token was refused has cost the peer nothing
		if e := m.Take(0, a); e != nil {
			t.Fatal(e)
		}
	}
	e := m.Take(0, a)
	if e == nil || e.Details["limit"] != "writes_per_s" || e.Details["retry_after_ms"] != 100 {
		t.Fatalf("got %+v", e)
	}
	clock.advance(100*time.Millisecond - 1)
	if e := m.Take(0, a); e == nil || e.Details["retry_after_ms"] != 1 { // rounded up: who waits that long gets in
		t.Fatalf("got %+v", e)
	}
	clock.advance(1)
	if e := m.Take(0, a); e != nil {
		t.Error(e)
	}
}

// Slack is a loan: a caller that uses it writes no more than others in the long run.
func TestMeter_SlackIsALoan(t *testing.T) {
	m, clock := newTestMeter()
	d := Draw{From: Bucket{Kind: countPeer, In: "s", Who: "p"}, Quota: Quota{PerS: 100, Burst: 10}}
	for range 10 + protocol.Window {
		if e := m.Take(protocol.Window, d); e != nil {
			t.Fatal(e)
		}
	}
	if e := m.Take(protocol.Window, d); e == nil {
		t.Fatal("the loan has no bound")
	}
	clock.advance(protocol.Window * 10 * time.Millisecond)
	if e := m.Take(0, d); e == nil || e.Details["retry_after_ms"] != 10 {
		t.Fatalf("got %+v before the loan is paid back", e)
	}
	clock.advance(10 * time.Millisecond)
	if e := m.Take(0, d); e != nil {
		t.Error(e)
	}
}

// Buckets that are full again are not kept, and their number has a bound.
func TestG12_BucketsAreBounded(t *testing.T) {
	m, clock := newTestMeter()
	m.Max = 5_000
	q := Quota{PerS: 100, Burst: 200}
	for i := range 20_000 {
		if e := m.Take(0, Draw{From: Bucket{Kind: countPeer, In: "s", Who: strconv.Itoa(i)}, Quota: q}); e != nil {
			t.Fatal(e)
		}
		if i%100 == 0 {
			clock.advance(time.Millisecond)
		}
		if n := len(m.levels); n > 4_096 { // each is full again after 10 ms, so at most a thousand are not
			t.Fatalf("%d buckets after %d callers", n, i)
		}
	}
	for i := range 3 * m.Max { // and now none fills up again
		if e := m.Take(0, Draw{From: Bucket{Kind: countToken, In: "r", Who: strconv.Itoa(i)}, Quota: q}); e != nil {
			t.Fatal(e)
		}
		if n := len(m.levels); n > m.Max+1 {
			t.Fatalf("%d buckets", n)
		}
	}
	clock.advance(sweepBuckets)
	if _ = m.Take(0, Draw{From: Bucket{Kind: countPeer, In: "s", Who: "last"}, Quota: q}); len(m.levels) != 1 {
		t.Errorf("%d buckets are left", len(m.levels))
	}
}

func TestMeter_ManyCallersAtOnce(t *testing.T) {
	m, _ := newTestMeter()
	var admitted atomic.Int64
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 100 {
				if m.Take(0, Draw{From: Bucket{Kind: countPeer, In: "s", Who: "p"}, Quota: Quota{PerS: 20, Burst: 40}}) == nil {
					admitted.Add(1)
				}
			}
		})
	}
	if all.Wait(); admitted.Load() != 40 {
		t.Errorf("%d were admitted, want the burst of 40", admitted.Load())
	}
}
