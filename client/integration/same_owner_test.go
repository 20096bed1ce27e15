package integration

import (
	"context"
	"sync"
	"testing"
	"time"

	"conclave/client"
)

var me = client.LockOwner("me")

func TestHTTP_a_nested_call_of_the_same_owner_keeps_the_grant_and_its_TTL(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		var leftOver *client.Lock
		err := h.WithLock(ctx, "jobs", "a", func(ctx context.Context, outer *client.Lock) error {
			for _, ttl := range []time.Duration{time.Second, time.Hour} {
				err := h.WithLock(ctx, "jobs", "a", func(ctx context.Context, _ *client.Lock) (err error) {
					leftOver, err = h.Lock(ctx, "jobs", "a", me, client.TTL(ttl))
					return err
				}, me, client.TTL(ttl))
				wantError(t, "the inner call", err, nil)
				lease, err := h.Renew(ctx, "jobs", "a", outer.Fence(), "me")
				if err != nil || lease != 30*time.Second {
					t.Fatalf("after an inner TTL of %v, the lease is %v: %v", ttl, lease, err)
				}
			}
			_, err := h.TryLock(ctx, "jobs", "a")
			wantError(t, "a stranger", err, client.ErrLocked)
			return ctx.Err()
		}, me, client.OpenLasting(), client.TTL(30*time.Second))
		wantError(t, "the outer call", err, nil)
		wantError(t, "a handle that has outlived the outer call", leftOver.Err(), client.ErrNotHolder)
		_, err = h.TryLock(ctx, "jobs", "a")
		wantError(t, "a stranger afterwards", err, nil)
	})
}

func TestHTTP_a_release_ends_the_other_handles_of_its_grant(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		unlock := func(ctx context.Context, _, second *client.Lock) error { return second.Unlock(ctx) }
		for key, test := range map[string]struct {
			option  func(first *client.Lock) client.LockOption
			release func(ctx context.Context, first, second *client.Lock) error
		}{
			"shared":    {func(*client.Lock) client.LockOption { return client.Shared() }, unlock},
			"inherited": {func(l *client.Lock) client.LockOption { return client.LockInherited(l.Fence()) }, unlock},
			"Release": {nil, func(ctx context.Context, l, _ *client.Lock) error {
				return h.Release(ctx, "jobs", l.Key(), l.Fence(), "me")
			}},
			"Txn": {nil, func(ctx context.Context, l, _ *client.Lock) error {
				_, err := h.Txn(ctx, "jobs", client.Txn{Then: []client.Op{client.ReleaseOp(l.Key(), l.Fence())}}, me)
				return err
			}},
		} {
			first, err := h.Lock(ctx, "jobs", key, me, client.OpenLasting())
			wantError(t, key, err, nil)
			options := []client.LockOption{me}
			if test.option != nil {
				options = append(options, test.option(first))
			}
			second, err := h.Lock(ctx, "jobs", key, options...)
			wantError(t, key, err, nil)
			under, cancel := first.Context(ctx) // its end must not stop the release
			wantError(t, key+": the release", test.release(under, first, second), nil)
			cancel()
			if status := first.Status(); first.Err() == nil || status.Reason != client.LostReleased {
				t.Errorf("%s: the first handle has the status %+v", key, status)
			}
			_, err = h.TryLock(ctx, "jobs", key)
			wantError(t, key+": a stranger", err, nil)
		}
	})
}

func TestHTTP_work_can_release_its_own_grant(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		err := h.WithLock(ctx, "jobs", "a", func(ctx context.Context, l *client.Lock) error {
			wantError(t, "another owner", h.Release(ctx, "jobs", "a", l.Fence(), "other"), client.ErrNotHolder)
			wantError(t, "the handle", l.Err(), nil)
			return h.Release(ctx, "jobs", "a", l.Fence(), l.Owner())
		}, client.OpenLasting())
		wantError(t, "WithLock", err, nil)
	})
}

func TestHTTP_a_second_handle_does_not_shorten_the_lease_of_the_first(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		_, err := h.Lock(ctx, "jobs", "a", me, client.OpenLasting(), client.TTL(time.Minute))
		wantError(t, "Lock", err, nil)
		grant, err := h.Acquire(ctx, "jobs", "a", me, client.TTL(time.Second))
		if err != nil || grant.TTLMs != 60_000 {
			t.Errorf("got %+v, %v", grant, err)
		}
	})
}

// The servers may grant the lock again just before they apply its release.
func TestHTTP_a_Lock_that_races_with_a_release_has_no_live_handle_of_that_grant(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, _ *servers, h *client.HTTP) {
		for i := range 40 {
			first, err := h.Lock(ctx, "jobs", "a", me, client.OpenLasting())
			wantError(t, "the first Lock", err, nil)
			var releasing sync.WaitGroup
			releasing.Go(func() {
				time.Sleep(time.Duration(i%4) * time.Microsecond)
				_ = first.Unlock(ctx)
			})
			second, err := h.Lock(ctx, "jobs", "a", me)
			releasing.Wait()
			wantError(t, "the second Lock", err, nil)
			if second.Fence() == first.Fence() && second.Err() == nil {
				t.Fatalf("round %d: the handle of a released grant is live", i)
			}
			_ = second.Unlock(ctx)
		}
	})
}

func TestHTTP_two_clients_with_the_same_owner_exclude_each_other(t *testing.T) {
	asBackend(t, func(ctx context.Context, t *testing.T, s *servers, h *client.HTTP) {
		first, err := h.Lock(ctx, "jobs", "a", me, client.OpenLasting())
		wantError(t, "the first client", err, nil)
		other := s.http()
		_, err = other.TryLock(ctx, "jobs", "a", me)
		wantError(t, "the second client", err, client.ErrLocked)
		_, err = other.TryLock(ctx, "jobs", "a", me, client.LockInherited(first.Fence()))
		wantError(t, "an heir", err, nil)
	})
}
