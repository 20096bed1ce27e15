package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/api"
	"conclave/client"
	"conclave/client/wire"
	"conclave/cluster/sim"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

const testPatience = time.Minute

// startServer starts a cluster of one node in this process, and returns its URL.
func startServer(t *testing.T) string {
	front := api.New(api.Config{Version: "test"}, api.NodeOf(sim.Start(t, sim.Options{Seed: 1, Nodes: 1}).Node(0)))
	server := httptest.NewServer(front.Handler())
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testPatience)
		defer cancel()
		if err := front.Close(ctx); err != nil {
			t.Error(err)
		}
		server.Close()
	})
	return server.URL
}

// benchOf returns a benchmark without a warm-up, so that all of its operations count.
func benchOf(server string, n loadFlags) *bench {
	return &bench{
		Connection: cli.Connection{Servers: []string{server}, Patience: testPatience}, loadFlags: n,
		size: 64, profile: "large", prefix: "bench-test",
	}
}

// counted runs a workload, longer each time, until it has done something. check gets the counts by kind of operation,
// and compares them with the rooms before they end.
func counted(t *testing.T, b *bench, w *work, check func(t *testing.T, counts map[string]int64, rooms *benchRooms)) {
	t.Helper()
	for b.duration = 200 * time.Millisecond; ; b.duration *= 4 {
		rooms, err := b.openRooms(t.Context(), b.rooms)
		if err != nil {
			t.Fatal(err)
		}
		tally := newTally()
		workers, err := b.workers(t.Context(), rooms, w, tally)
		if err != nil {
			t.Fatal(err)
		}
		tally.begins(b)
		if _, err := b.drive(t.Context(), workers, w, tally); err != nil {
			t.Fatal(err)
		}
		report := b.report(w.name, len(rooms.names), tally)
		counts, sum := map[string]int64{}, int64(0)
		for _, o := range report.Operations {
			counts[o.Operation] = o.Count
			sum += o.Count
			if len(o.Errors) > 0 {
				t.Errorf("%s has errors: %v", o.Operation, o.Errors)
			}
		}
		if sum > 0 {
			check(t, counts, rooms)
		}
		if err := rooms.close(); err != nil {
			t.Error(err)
		}
		for _, name := range rooms.names {
			if _, err := rooms.http.Room(t.Context(), name); !errors.Is(err, client.ErrNoSession) {
				t.Errorf("room %s after the run: %v", name, err)
			}
		}
		if sum > 0 {
			return
		}
		if b.duration > testPatience {
			t.Fatal("nothing was done")
		}
	}
}

// versions returns how often the keys with each prefix were written: the sum of their versions.
func versions(t *testing.T, rooms *benchRooms, of ...string) map[string]int64 {
	t.Helper()
	sums := map[string]int64{}
	for _, room := range rooms.names {
		for e, err := range rooms.http.AllEntries(t.Context(), room) {
			if err != nil {
				t.Fatal(err)
			}
			for _, begin := range of {
				if strings.HasPrefix(e.Key, begin) {
					sums[begin] += int64(e.Version)
				}
			}
		}
	}
	return sums
}

// The counts of a workload are those of the cluster.
func TestBench_counts_what_was_done(t *testing.T) {
	tier.Long(t)
	server := startServer(t)
	n := loadFlags{connections: 6, inFlight: 2, rooms: 3}
	workers := int64(n.connections * n.inFlight)
	equal := func(t *testing.T, what string, got, want int64) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %d, want %d", what, got, want)
		}
	}
	t.Run("put", func(t *testing.T) {
		counted(t, benchOf(server, n), putWork(), func(t *testing.T, counts map[string]int64, rooms *benchRooms) {
			equal(t, "puts", counts["put"], versions(t, rooms, "key-")["key-"])
		})
	})
	t.Run("put at a rate", func(t *testing.T) {
		at := n
		at.rate = 200
		counted(t, benchOf(server, at), putWork(), func(t *testing.T, counts map[string]int64, rooms *benchRooms) {
			equal(t, "puts", counts["put"], versions(t, rooms, "key-")["key-"])
		})
	})
	for _, w := range []*work{getWork("get"), getWork("get-stale", client.Stale())} {
		t.Run(w.name, func(t *testing.T) {
			counted(t, benchOf(server, n), w, func(t *testing.T, _ map[string]int64, rooms *benchRooms) {
				equal(t, "writes of the keys that are read", versions(t, rooms, "key-")["key-"], workers)
			})
		})
	}
	t.Run("cas", func(t *testing.T) {
		counted(t, benchOf(server, n), casWork(2), func(t *testing.T, counts map[string]int64, rooms *benchRooms) {
			equal(t, "won", counts["won"], versions(t, rooms, "hot-")["hot-"])
		})
	})
	t.Run("txn", func(t *testing.T) {
		counted(t, benchOf(server, n), txnWork(3), func(t *testing.T, counts map[string]int64, rooms *benchRooms) {
			equal(t, "puts of transactions", 3*counts["txn"], versions(t, rooms, "key-")["key-"]-workers)
		})
	})
	for _, hot := range []bool{false, true} {
		t.Run(fmt.Sprintf("lock, hot: %v", hot), func(t *testing.T) {
			n := n
			n.inFlight = 1
			counted(t, benchOf(server, n), lockWork(hot), func(t *testing.T, counts map[string]int64, rooms *benchRooms) {
				equal(t, "locks", counts["lock"], counts["unlock"])
				for _, room := range rooms.names {
					if left, err := rooms.http.Locks(t.Context(), room); err != nil || len(left) > 0 {
						t.Errorf("locks that are left in %s: %v, %v", room, left, err)
					}
				}
			})
		})
	}
	t.Run("mixed", func(t *testing.T) {
		w, err := mixWork(map[string]int{"put": 2, "cas": 1, "get": 1})
		if err != nil {
			t.Fatal(err)
		}
		counted(t, benchOf(server, n), w, func(t *testing.T, counts map[string]int64, rooms *benchRooms) {
			got := versions(t, rooms, "key-", "hot-")
			equal(t, "puts", counts["put"], got["key-"]-workers) // each worker has made the key that it reads
			equal(t, "won", counts["won"], got["hot-"])
		})
	})
}

// A pause of the cluster is in the latency of all operations that were due during it, not only of the one that was
// sent.
func TestBench_a_rate_counts_what_waits_behind_a_pause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause, rate = 400 * time.Millisecond, 100.0
		b := &bench{
			loadFlags: loadFlags{connections: 1, inFlight: 1, rate: rate}, duration: pause + 100*time.Millisecond,
		}
		b.Patience = testPatience
		tally := newTally()
		tally.begins(b)
		row := tally.row("op")
		wk := &worker{rows: map[string]*tallyRow{"op": row}, errRow: "op", tally: tally}
		paused := false
		w := &work{do: func(context.Context, *worker) error {
			if !paused {
				paused = true
				time.Sleep(pause)
			}
			wk.took("op")
			return nil
		}}
		missed, err := b.drive(t.Context(), []*worker{wk}, w, tally)
		if err != nil {
			t.Fatal(err)
		}
		h := row.whole()
		late := int64(0)
		for _, bar := range h.Distribution() {
			if bar.From >= int64(pause/4) {
				late += bar.Count
			}
		}
		// Those due in its first three quarters waited for at least a quarter of it;
		// which of them were begun before the end is up to the machine.
		if due := int64(rate * (3 * pause / 4).Seconds()); late+missed < due {
			t.Errorf("%d were late and %d not begun, of %d that fell due in the pause", late, missed, due)
		}
	})
}

func TestPacer_between(t *testing.T) {
	start := time.Now()
	p := &Pacer{Start: start, Rate: 10}
	for _, tt := range []struct {
		from, to time.Duration
		want     int64
	}{{0, time.Second, 10}, {time.Second, 3 * time.Second, 20}, {-time.Second, time.Second, 10}, {time.Second, 0, 0}} {
		if got := p.between(start.Add(tt.from), start.Add(tt.to)); got != tt.want {
			t.Errorf("from %v to %v: %d, want %d", tt.from, tt.to, got, tt.want)
		}
	}
}

// Changes that are missing, come twice or are skipped are counted.
func TestSubscriber_change(t *testing.T) {
	s := &subscriber{feed: &feed{subscribers: 1, moved: make(chan struct{}, 1)}}
	s.feed.published.Store(12)
	snapshot := func(n int64) *wire.Snapshot {
		value, _ := json.Marshal(stamp(n, 0))
		return &wire.Snapshot{Stores: map[string][]wire.Entry{"default": {{Key: feedKey, Value: value}}}}
	}
	if err := s.restart(&wire.Snapshot{}); err != nil {
		t.Fatal(err)
	}
	for _, n := range []int64{1, 2, 5, 5, 4, 6} {
		s.change(n)
	}
	if err := s.restart(snapshot(9)); err != nil {
		t.Fatal(err)
	}
	s.change(10)
	counts := map[string]int64{}
	countWatch(counts, []*feed{s.feed}, []*subscriber{s})
	want := map[string]int64{
		"published": 12, "delivered": 5, "gaps": 2, "doubles": 2, "skipped": 3, "resets": 1, "undelivered": 2,
	}
	for name, n := range want {
		if counts[name] != n {
			t.Errorf("%s: %d, want %d", name, counts[name], n)
		}
	}
	if err := s.restart(&wire.Snapshot{Stores: map[string][]wire.Entry{"default": {{
		Key: feedKey, Value: []byte(`"x"`),
	}}}}); err == nil {
		t.Error("a value that is not a publisher's was taken")
	}
}

func TestDraw_goes_by_weight(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var drawn [3]int
	for range 10_000 {
		drawn[draw(random, []int{1, 1 + 6, 1 + 6 + 3})]++
	}
	for i, want := range []int{1000, 6000, 3000} {
		if drawn[i] < want*8/10 || drawn[i] > want*12/10 {
			t.Errorf("part %d was drawn %d times, want about %d", i, drawn[i], want)
		}
	}
}

// A run ends at errors that will come every time, and continues after others.
func TestPermanent(t *testing.T) {
	for _, tt := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{context.Canceled, false},
		{&client.InterruptedError{Do: "put", Err: context.DeadlineExceeded}, false},
		{wire.Errorf(wire.Unavailable, "no leader"), false},
		{fmt.Errorf("put: %w", wire.Errorf(wire.LimitExceeded, "too much")), true},
		{wire.Errorf(wire.StaleFence, "lost"), false},
		{errors.Join(client.ErrClosed), true},
	} {
		if got := permanent(tt.err); got != tt.want {
			t.Errorf("%v: %v, want %v", tt.err, got, tt.want)
		}
	}
}

// The error of one lane ends all lanes, long before the time is over.
func TestPacer_Run_stops_at_an_error(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failed := errors.New("failed")
		p := Pacer{Start: time.Now(), Rate: 10}
		err := p.Run(t.Context(), 3, p.Start.Add(time.Minute), func(_ int, due time.Time) error {
			if due.Sub(p.Start) == time.Second {
				return failed
			}
			return nil
		})
		if took := time.Since(p.Start); !errors.Is(err, failed) || took != time.Second {
			t.Errorf("got %v after %v, want the error after 1s", err, took)
		}
	})
}
