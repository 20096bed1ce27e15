package integration

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

// asBackend runs a test with an HTTP client of a cluster, in virtual time.
func asBackend(t *testing.T, test func(ctx context.Context, t *testing.T, s *servers, h *client.HTTP)) {
	memnet.Bubble(t, func(t *testing.T) {
		s := startServers(t)
		test(patience(t), t, s, s.http())
	})
}

func wantError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func TestHTTP_OpenLasting_takes_a_first_lock(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, s *servers, h *client.HTTP) {
		if _, err := h.Lock(ctx, "jobs", "a"); !errors.Is(err, client.ErrNoSession) || !strings.Contains(err.Error(), "OpenLasting") {
			t.Fatal(err)
		}
		_, err := h.Lock(ctx, "jobs", "a", client.OpenLasting())
		wantError(t, "lock", err, nil)
		if info, err := h.Room(ctx, "jobs"); err != nil || !info.Lasting {
			t.Fatal(info, err)
		}

		other := s.http()
		time.AfterFunc(time.Second, func() { other.Close() })
		_, err = other.Lock(ctx, "jobs", "a")
		wantError(t, "a wait during Close", err, client.ErrClosed)

		m, err := h.Mirror(ctx, "jobs")
		wantError(t, "mirror", err, nil)
		_, err = h.Lock(ctx, "jobs", "b", client.LockData("web1"))
		wantError(t, "lock", err, nil)
		eventually(t, "the holder's data", func() bool {
			locks := m.Locks()
			return len(locks) == 2 && string(locks[1].Holders[0].Data) == `"web1"`
		})
	})
}

func TestHTTP_an_instance_that_gives_up_frees_nothing(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		first, err := h.Lock(ctx, "jobs", "a", client.OpenLasting(), client.LockOwner("web1"), client.LockInstance("1"))
		wantError(t, "lock", err, nil)
		brief, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, err = h.Lock(brief, "jobs", "a", client.LockOwner("web1"), client.LockInstance("2"))
		wantError(t, "the second instance", err, context.DeadlineExceeded)
		wantError(t, "unlock", first.Unlock(ctx), nil)
	})
}

func TestHTTP_WithLock_reports_a_loss_that_only_the_release_shows(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		for name, test := range map[string]struct {
			work func(context.Context, *client.Lock) error
			want error
		}{
			"broken":            {func(context.Context, *client.Lock) error { return h.Break(ctx, "jobs", "a") }, client.ErrStaleFence},
			"ended by others":   {func(context.Context, *client.Lock) error { return h.EndRoom(ctx, "jobs") }, client.ErrStaleFence},
			"ended by the work": {func(ctx context.Context, _ *client.Lock) error { return h.EndRoom(ctx, "jobs") }, nil},
			"released by the work": {func(ctx context.Context, l *client.Lock) error {
				return h.Release(ctx, "jobs", "a", l.Fence(), l.Owner())
			}, nil},
		} {
			wantError(t, name, h.WithLock(ctx, "jobs", "a", test.work, client.OpenLasting()), test.want)
		}
	})
}

func TestHTTP_Fenced(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		err := h.WithFencedLock(ctx, "jobs", "a", func(ctx context.Context, held *client.Fenced) error {
			_, err := held.Transact(ctx, func(tx *client.Tx) error { return errors.Join(tx.Put("a", 1), tx.Put("b", 1)) })
			wantError(t, "under the lock", errors.Join(err, h.Break(ctx, "jobs", "a")), nil)
			_, err = held.Put(ctx, "b", 2)
			wantError(t, "after the loss", err, client.ErrStaleFence)
			return nil
		}, client.OpenLasting())
		wantError(t, "the call", err, client.ErrStaleFence)
		if e, err := h.Get(ctx, "jobs", "b"); err != nil || string(e.Value) != "1" {
			t.Fatal(e, err)
		}
	})
}

func TestG10_HTTP_Transact_stays_in_its_session(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		var writers sync.WaitGroup
		seats := client.InStore("seats")
		for range 5 {
			writers.Go(func() {
				if _, err := h.Transact(ctx, "class", func(tx *client.Tx) error {
					taken, err := tx.Entries(ctx, "", seats)
					return errors.Join(err, tx.Put(strings.Repeat("i", len(taken)+1), true, seats))
				}, client.OpenLasting()); err != nil {
					t.Error(err)
				}
			})
		}
		writers.Wait()
		first, err := h.Room(ctx, "class")
		if err != nil || first.Counts.Keys != 5 {
			t.Fatal(first, err)
		}

		_, err = h.Transact(ctx, "class", func(tx *client.Tx) error {
			_, err := tx.Get(ctx, "scores")
			wantError(t, "read", err, client.ErrNotFound)
			return errors.Join(h.EndRoom(ctx, "class"), tx.Put("scores", 1))
		}, client.OpenLasting())
		wantError(t, "commit", err, client.ErrSessionEnded)
		_, err = h.Get(ctx, "class", "scores", client.InSession(first.Session))
		wantError(t, "a read in that session", err, client.ErrSessionEnded)
	})
}

func TestG5_HTTP_a_lease_outlasts_the_linger_but_not_for_ever(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, s *servers, h *client.HTTP) {
		_, err := h.OpenRoom(ctx, "room", client.Linger(3*time.Second))
		wantError(t, "open", err, nil)
		l, err := h.Lock(ctx, "room", "a", client.TTL(6*time.Second))
		wantError(t, "lock and visit", errors.Join(err, s.join("room").Leave(ctx)), nil)
		time.Sleep(7 * time.Second) // it was renewed after 2 s
		_, err = h.TryLock(ctx, "room", "a", client.OpenSession(time.Minute))
		wantError(t, "another caller", err, client.ErrLocked)
		wantError(t, "the holder", l.Err(), nil)
		eventually(t, "the session's end", func() bool {
			_, err := h.Room(ctx, "room")
			return errors.Is(err, client.ErrNoSession)
		})
		if err := l.Err(); !errors.Is(err, client.ErrExpired) || !strings.Contains(err.Error(), "the room is ending") {
			t.Fatal(err)
		}
	})
}

func TestHTTP_leaves_no_memory_behind_while_another_call_waits(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		_, err := h.Lock(ctx, "jobs", "leader", client.OpenLasting())
		wantError(t, "lock", err, nil)
		var standby sync.WaitGroup
		standby.Go(func() { _, _ = h.Lock(ctx, "jobs", "leader") })
		defer standby.Wait()
		defer h.Close()
		time.Sleep(time.Second)
		bytesAfter := func(pairs int) int {
			for range pairs {
				wantError(t, "pair", h.WithLock(ctx, "jobs", "order", func(context.Context, *client.Lock) error { return nil }), nil)
			}
			limits, err := h.ClusterLimits(ctx)
			wantError(t, "limits", err, nil)
			return limits.Used.Bytes
		}
		if before, after := bytesAfter(2), bytesAfter(50); after != before {
			t.Errorf("the state has grown from %d to %d bytes", before, after)
		}
	})
}

func TestHTTP_BreakFence_spares_the_next_holder(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		in := client.InStore("s")
		first, err := h.Lock(ctx, "jobs", "a", client.OpenLasting(), in)
		wantError(t, "lock", err, nil)
		wantError(t, "break", h.BreakFence(ctx, "jobs", "a", first.Fence(), in), nil)
		next, err := h.TryLock(ctx, "jobs", "a", in)
		wantError(t, "the next lock", err, nil)
		wantError(t, "a late break", h.BreakFence(ctx, "jobs", "a", first.Fence(), in), client.ErrNotHolder)
		wantError(t, "the fence 0", h.BreakFence(ctx, "jobs", "a", 0, in), client.ErrBadRequest)
		wantError(t, "unlock", next.Unlock(ctx), nil)
	})
}

func TestHTTP_Reader_serves_GetAs(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		in := client.InStore("s")
		w, err := h.Put(ctx, "jobs", "n", 7, client.OpenLasting(), in)
		wantError(t, "put", err, nil)
		if n, rev, err := client.GetAs[int](ctx, h.Reader("jobs"), "n", in); n != 7 || rev != w.Rev || err != nil {
			t.Errorf("got %d at %d, %v; want 7 at %d", n, rev, err, w.Rev)
		}
		if n, rev, err := client.GetAs[int](ctx, h.Reader("jobs"), "absent", in); n != 0 || rev != 0 || err != nil {
			t.Errorf("an absent key: got %d at %d, %v", n, rev, err)
		}
	})
}

func TestTokenSource_gets_the_values_of_the_context_of_Join(t *testing.T) {
	type tenantKey struct{}
	asBackend(t, func(ctx context.Context, t *testing.T, s *servers, _ *client.HTTP) {
		cfg := s.Config()
		cfg.Token = func(ctx context.Context) (string, error) {
			if ctx.Value(tenantKey{}) == nil {
				return "", client.ErrForbidden
			}
			return "", nil
		}
		ofTenant := context.WithValue(ctx, tenantKey{}, "acme")
		c, err := client.Dial(ofTenant, cfg)
		wantError(t, "Dial", err, nil)
		defer c.Close()
		_, err = c.Join(ctx, "room", client.JoinOptions{})
		wantError(t, "a join without a tenant", err, client.ErrForbidden)
		_, err = c.Join(ofTenant, "room", client.JoinOptions{})
		wantError(t, "a join with one", err, nil)
	})
}
