package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

func httpTo(t *testing.T, cfg client.Config) *client.HTTP {
	h, err := client.NewHTTP(cfg)
	must(t, err)
	t.Cleanup(func() { h.Close() })
	return h
}

func fetch(t *testing.T, s *Stack, node int, path string) (body string, closes bool) {
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+Addr(node)+path, nil)
	transport := s.Clients.Transport()
	defer transport.CloseIdleConnections()
	res, err := transport.RoundTrip(req)
	must(t, err)
	defer res.Body.Close()
	text, _ := io.ReadAll(res.Body)
	return string(text), res.Close
}

func TestH4_ANodeThatIsNotReadyClosesEachConnection(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		node := s.Followers()[0]
		if _, closes := fetch(t, s, node, "/v1/rooms"); closes {
			t.Error("a node that is ready has closed the connection")
		}
		s.Isolate(node) // the first request begins while the node is still ready
		for _, path := range []string{"/v1/rooms", "/v1/rooms?consistency=stale", "/livez"} {
			if body, closes := fetch(t, s, node, path); !closes {
				t.Errorf("%s: the connection stays open after %s", path, body)
			}
		}
		s.Mend()
	})
}

// Whenever the holder releases the lock, the first waiter is in the queue, although it asks again and again.
func TestG6_AWaiterOverHTTPIsNeverOutOfTheQueue(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{Latency: 75 * time.Millisecond})
		h := httpTo(t, s.Config(0))
		held, err := h.Lock(t.Context(), "r", "k", client.OpenLasting())
		must(t, err)
		order := make(chan int, 2)
		for i := range 2 {
			go func() {
				_ = h.WithLock(t.Context(), "r", "k", func(context.Context, *client.Lock) error { order <- i; return nil },
					client.LockOwner(fmt.Sprint("waiter", i)))
			}()
			time.Sleep(time.Second)
		}
		var since int64
		for range 800 {
			time.Sleep(50 * time.Millisecond)
			first := s.Node(0).View().Session("r").Lock("default", "k").Record().Queue[0]
			if first.Owner.Name != "waiter0" || since != 0 && first.Since != since {
				t.Fatalf("the first waiter is %+v, want waiter0 since %d", first, since)
			}
			since = first.Since
		}
		must(t, held.Unlock(t.Context()))
		if first, second := <-order, <-order; first != 0 || second != 1 {
			t.Errorf("the lock went to %d, and then to %d", first, second)
		}
	})
}

func TestH5_AWaiterLeavesASilentNodeBehindOneAddress(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		silent, healthy := s.Followers()[0], s.Followers()[1]
		held, err := httpTo(t, s.Config(healthy)).Lock(t.Context(), "r", "k", client.OpenLasting())
		must(t, err)
		var target atomic.Int32
		target.Store(int32(silent))
		cfg := s.Config(silent)
		cfg.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return s.Clients.DialContext(ctx, network, Addr(int(target.Load())))
		}
		time.AfterFunc(time.Second, func() {
			s.Pause(silent)
			target.Store(int32(healthy))
			_ = held.Unlock(t.Context()) // the wait below shows a failure
		})
		begun := time.Now()
		l, err := httpTo(t, cfg).Lock(t.Context(), "r", "k", client.Wait(time.Hour))
		must(t, err)
		if took := time.Since(begun); took > 30*time.Second {
			t.Errorf("the waiter has needed %v", took)
		}
		s.Mend()
		time.Sleep(10 * time.Second) // the node's late cancellation must not take the lock back
		must(t, l.Unlock(t.Context()))
	})
}

// The lock is granted while the client is hanging up, so the node has to take back the grant of that very instance.
func TestCancel_NamesItsInstance(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		node := s.Followers()[0]
		h := httpTo(t, s.Config(node))
		as := func(instance string) []client.LockOption {
			return []client.LockOption{
				client.OpenLasting(), client.LockOwner("web1"), client.LockInstance(instance), client.Permits(2), client.Wait(0),
			}
		}
		first, err := h.Acquire(t.Context(), "r", "k", as("a")...)
		must(t, err)
		s.Lag(node, 300*time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if _, err := h.Acquire(ctx, "r", "k", as("b")...); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v", err)
		}
		time.Sleep(3 * time.Second)
		if l := s.Node(node).View().Session("r").Lock("default", "k"); l.Holding() != 1 || l.Oldest().Fence != first.Fence {
			t.Errorf("got %+v, want only the first instance", l.Record())
		}
	})
}

func TestLock_AnInterruptedCallKeepsAnInheritedGrant(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{Latency: 20 * time.Millisecond})
		h, owner := httpTo(t, s.Config(0)), client.LockOwner("web1")
		interrupt := func(ctx context.Context, opts ...client.LockOption) {
			ctx, cancel := context.WithTimeout(ctx, 30*time.Millisecond)
			defer cancel()
			if _, err := h.Lock(ctx, "r", "k", append(opts, owner)...); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("got %v", err)
			}
		}
		must(t, h.WithLock(t.Context(), "r", "k", func(nested context.Context, l *client.Lock) error {
			interrupt(nested)
			interrupt(t.Context(), client.LockInherited(l.Fence()))
			return nil
		}, owner, client.OpenLasting()))
	})
}

func TestMetrics_AWaiterThatHangsUpIsNoServerError(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		h := httpTo(t, s.Config(0))
		_, err := h.Acquire(t.Context(), "r", "k", client.OpenLasting())
		must(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := h.Acquire(ctx, "r", "k"); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v", err)
		}
		time.Sleep(time.Second)
		metrics, _ := fetch(t, s, 0, "/metrics")
		if !strings.Contains(metrics, `="499"`) || strings.Contains(metrics, `="504"`) ||
			strings.Contains(metrics, `"unknown_outcome"} 1`) {
			t.Errorf("got %s", metrics)
		}
	})
}
