package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
)

// crowded is an HTTP whose server holds each request for the key "held" until the test lets it go.
type crowded struct {
	*HTTP
	servers *scripted
	proceed chan struct{} // each value lets one held request go
	calls   sync.WaitGroup
	tokens  atomic.Int32

	mu        sync.Mutex
	paths     []string // of the requests, in order and without "/v1/rooms/"; guarded by mu
	sequences map[string]bool
}

// crowdedBubble lets respond handle the requests that are not held.
func crowdedBubble(t *testing.T, respond http.HandlerFunc, test func(t *testing.T, c *crowded)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{t: t, conns: make(chan net.Conn)}
		c := &crowded{servers: s, proceed: make(chan struct{}), sequences: map[string]bool{}}
		s.server = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/livez" || refusesBatch(w, r) || takesSeals(w, r) {
				return
			}
			sequence, _, _ := strings.CutLast(r.Header.Get("Idempotency-Key"), "~")
			c.mu.Lock()
			c.paths = append(c.paths, strings.TrimPrefix(r.URL.Path, "/v1/rooms/"))
			c.sequences[sequence] = true
			c.mu.Unlock()
			if !strings.HasSuffix(r.URL.Path, "/held") {
				respond(w, r)
				return
			}
			<-c.proceed
			written(w, r)
		})}
		go func() { _ = s.server.Serve(s) }()
		defer s.server.Close()
		cfg := s.patient()
		cfg.Token = func(context.Context) (string, error) { return fmt.Sprint(c.tokens.Add(1)), nil }
		var err error
		if c.HTTP, err = NewHTTP(cfg); err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		defer func() {
			close(c.proceed)
			c.calls.Wait()
			for _, q := range []*callQueue{&c.queue, &c.renewals} {
				if q.inFlight != 0 || len(q.rooms) != 0 {
					t.Errorf("%d slots and %d rooms are left after all calls", q.inFlight, len(q.rooms))
				}
			}
		}()
		test(t, c)
	})
}

// start starts puts that must succeed, and returns when all of them are blocked.
func (c *crowded) start(t *testing.T, n int, room, key string) {
	for range n {
		c.calls.Go(func() {
			if _, err := c.Put(context.Background(), room, key, 1); err != nil {
				t.Error(err)
			}
		})
	}
	synctest.Wait()
}

func (c *crowded) requests() []string {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.paths)
}

func TestHTTP_queue_bounds_connections_tokens_and_sequences(t *testing.T) {
	crowdedBubble(t, written, func(t *testing.T, c *crowded) {
		const puts = 3 * maxInFlight
		for round := range 2 {
			c.start(t, puts, "r", "held")
			want := round*puts + maxInFlight
			if sent, tokens := len(c.requests()), int(c.tokens.Load()); sent != want || tokens != want {
				t.Errorf("got %d requests and %d tokens, want %d", sent, tokens, want)
			}
			for range puts {
				c.proceed <- struct{}{}
				synctest.Wait()
			}
		}
		// A call frees its slot just before its sequence, so the next one may need another.
		if dials, sequences := len(c.servers.dials), len(c.sequences); dials != maxInFlight || sequences > maxInFlight+1 {
			t.Errorf("got %d connections and %d sequences, want %d", dials, sequences, maxInFlight)
		}
	})
}

func TestHTTP_queue_serves_retries_and_then_the_rooms_in_turn(t *testing.T) {
	var refused atomic.Bool
	respond := func(w http.ResponseWriter, r *http.Request) {
		if refused.CompareAndSwap(false, true) {
			refuses(wire.Errorf(wire.RateLimited, "slowly"))(w, r)
			return
		}
		written(w, r)
	}
	crowdedBubble(t, respond, func(t *testing.T, c *crowded) {
		c.start(t, 1, "a", "retry")
		c.start(t, maxInFlight, "a", "held") // one of them takes the slot of the call that pauses
		for _, call := range []string{"a1", "a2", "a3", "b1", "b2", "c1"} {
			c.start(t, 1, call[:1], call)
		}
		time.Sleep(3 * time.Second)
		c.proceed <- struct{}{}
		var got []string
		for _, path := range c.requests()[1+maxInFlight:] {
			got = append(got, path[strings.LastIndex(path, "/")+1:])
		}
		equal(t, got, []string{"retry", "a1", "b1", "c1", "a2", "b2", "a3"})
	})
}

func TestHTTP_queue_lets_reads_and_writes_under_a_lock_pass_other_writes(t *testing.T) {
	respond := says(`{"rev":1,"fence":7,"expires_in_ms":9000,"applied":true,"results":[{}]}`)
	crowdedBubble(t, respond, func(t *testing.T, c *crowded) {
		ctx := t.Context()
		l, err := c.Lock(ctx, "r", "locked")
		if err != nil {
			t.Fatal(err)
		}
		c.start(t, maxInFlight, "r", "held")
		c.start(t, 3, "r", "import")
		for _, call := range []func(){
			func() { _, _ = c.Get(ctx, "r", "read") },
			func() { _, _ = c.Txn(ctx, "r", Txn{Then: []Op{{Do: "get", Key: "read"}}}) },
			func() { _, _ = l.Put(ctx, 1) },
			func() { _, _ = c.Fenced(l).Put(ctx, "other", 1) },
		} {
			c.calls.Go(call)
			synctest.Wait()
		}
		sent := len(c.requests())
		c.proceed <- struct{}{}
		var got []string
		for _, path := range c.requests()[sent:] {
			got = append(got, path[strings.LastIndex(path, "/")+1:])
		}
		equal(t, got, []string{"import", "read", "locked", "import", "txn", "other", "import"})
		if err := l.Unlock(ctx); err != nil {
			t.Error(err)
		}
	})
}

func TestHTTP_queue_fails_a_call_unsent(t *testing.T) {
	crowdedBubble(t, written, func(t *testing.T, c *crowded) {
		c.start(t, maxInFlight, "r", "held")
		check := func(ctx context.Context, want error, after time.Duration) {
			t.Helper()
			begun := time.Now()
			_, err := c.Put(ctx, "r", "k", 1)
			if !errors.Is(err, want) || MayHaveApplied(err) || time.Since(begun) != after ||
				!strings.Contains(err.Error(), "too many calls were started at once") ||
				!strings.Contains(err.Error(), "the nodes may be slow or down") {
				t.Errorf("got %v after %v, want %v after %v", err, time.Since(begun), want, after)
			}
		}
		for timeout, after := range map[time.Duration]time.Duration{
			5 * time.Second: 3 * time.Second, 200 * time.Millisecond: 100 * time.Millisecond,
		} {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			check(ctx, context.DeadlineExceeded, after)
			cancel()
		}
		c.patience = time.Second
		check(t.Context(), ErrUnavailable, time.Second)

		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, cancel)
		if _, err := c.Get(ctx, "r", "k"); !errors.Is(err, context.Canceled) {
			t.Errorf("a cancelled call: %v", err)
		}
		if sent, moves := len(c.requests()), c.current.Load(); sent != maxInFlight || moves != 0 {
			t.Errorf("got %d requests and %d changes of node, want %d and 0", sent, moves, maxInFlight)
		}
	})
}

func TestG9_HTTP_a_retry_that_gets_no_slot_stays_unknown(t *testing.T) {
	slowGateway := func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(time.Second)
		badGateway(w, r)
	}
	for _, timeout := range []time.Duration{3 * time.Second, time.Hour} {
		crowdedBubble(t, slowGateway, func(t *testing.T, c *crowded) {
			c.patience = 4 * time.Second
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			c.calls.Go(func() {
				time.Sleep(time.Millisecond)
				c.start(t, maxInFlight, "r", "held")
			})
			if _, err := c.Put(ctx, "r", "k", 1); !MayHaveApplied(err) || !strings.Contains(err.Error(), "too many calls") {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestHTTP_queue_lets_renewals_pass_and_releases_go_first(t *testing.T) {
	respond := says(`{"rev":1,"fence":7,"expires_in_ms":9000,"valid":true,"applied":true}`)
	crowdedBubble(t, respond, func(t *testing.T, c *crowded) {
		ctx := t.Context()
		c.start(t, maxInFlight, "r", "held")
		c.start(t, 2, "r", "import")
		if _, err := c.Renew(ctx, "r", "renewed", 7, "me"); err != nil {
			t.Fatal(err)
		}
		sent := len(c.requests())
		for _, call := range []func(){
			func() { _, _ = c.Acquire(ctx, "r", "acquired") },
			func() { _, _ = c.Validate(ctx, "r", "validated", 7) },
			func() { _ = c.Release(ctx, "r", "released", 7, "me") },
			func() { _, _ = c.Txn(ctx, "r", Txn{Then: []Op{{Do: "release", Key: "k"}}}) },
		} {
			c.calls.Go(call)
			synctest.Wait()
		}
		if got := c.requests()[sent:]; len(got) != 0 {
			t.Errorf("these did not queue: %v", got)
		}
		c.proceed <- struct{}{}
		var got []string
		for _, path := range c.requests()[sent:] {
			got = append(got, path[strings.LastIndex(path, "/")+1:])
		}
		equal(t, got, []string{"released", "txn", "import", "acquired", "validated", "import"})
	})
}

func TestHTTP_free_locks_need_no_connections_of_their_own(t *testing.T) {
	respond := func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(100 * time.Millisecond)
		says(`{"rev":1,"fence":7,"expires_in_ms":15000}`)(w, r)
	}
	crowdedBubble(t, respond, func(t *testing.T, c *crowded) {
		for i := range 4 * maxInFlight {
			c.calls.Go(func() {
				if err := c.WithLock(t.Context(), "r", fmt.Sprint(i), func(context.Context, *Lock) error { return nil }); err != nil {
					t.Error(err)
				}
			})
		}
		c.calls.Wait()
		if dials := len(c.servers.dials); dials > maxInFlight {
			t.Errorf("got %d connections", dials)
		}
	})
}

func TestHTTP_a_wait_past_the_bound_fails_at_once(t *testing.T) {
	crowdedBubble(t, refuses(wire.Errorf(wire.Locked, "taken")), func(t *testing.T, c *crowded) {
		c.waits.Store(maxWaits)
		begun := time.Now()
		_, err := c.Lock(t.Context(), "r", "k")
		if !errors.Is(err, ErrLimitExceeded) || MayHaveApplied(err) || time.Since(begun) != 0 || c.waits.Load() != maxWaits {
			t.Errorf("got %v after %v", err, time.Since(begun))
		}
		equal(t, c.requests(), []string{"r/locks/default/k"})
	})
}

func TestHTTP_queue_bounds_the_sequences_of_a_room_that_refuses_writes(t *testing.T) {
	var open atomic.Bool
	respond := func(w http.ResponseWriter, r *http.Request) {
		if !open.Load() && strings.Contains(r.URL.Path, "/busy/") {
			refuses(wire.Errorf(wire.RateLimited, "slowly"))(w, r)
			return
		}
		written(w, r)
	}
	crowdedBubble(t, respond, func(t *testing.T, c *crowded) {
		c.start(t, 2*maxStarted, "busy", "k")
		begun := time.Now()
		if _, err := c.Put(t.Context(), "quiet", "k", 1); err != nil || time.Since(begun) != 0 {
			t.Errorf("another room got %v after %v", err, time.Since(begun))
		}
		open.Store(true)
		c.calls.Wait()
		if n := len(c.sequences); n != maxStarted+1 { // one for the other room
			t.Errorf("got %d sequences, want %d", n, maxStarted)
		}
	})
}

func TestHTTP_a_lack_of_files_causes_no_change_of_node(t *testing.T) {
	crowdedBubble(t, written, func(t *testing.T, c *crowded) {
		c.dialer.Connect = func(context.Context, string, string) (net.Conn, error) {
			return nil, &net.OpError{Op: "dial", Err: syscall.EMFILE}
		}
		_, err := c.Put(t.Context(), "r", "k", 1)
		if attempts, moves := c.tokens.Load(), c.current.Load(); !errors.Is(err, ErrUnavailable) || attempts < 2 || moves != 0 {
			t.Errorf("got %v after %d attempts and %d changes of node", err, attempts, moves)
		}
	})
}
