package client

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// skew moves only the monotonic reading of a time, for which package time has no function.
func skew(at time.Time, by time.Duration) time.Time {
	*(*time.Duration)(reflect.ValueOf(&at).Elem().FieldByName("ext").Addr().UnsafePointer()) += by
	return at
}

func TestRequestAge_survives_sleep_and_a_clock_that_is_set_back(t *testing.T) {
	for name, sent := range map[string]time.Time{
		"sleep":    skew(time.Now().Add(-time.Hour), time.Hour),
		"set back": skew(time.Now(), -time.Hour),
	} {
		if age := requestAge(sent); age.Round(time.Hour) != time.Hour {
			t.Errorf("%s: the age is %v, want an hour", name, age)
		}
	}
}

// silentKeeper stands for servers that never respond.
type silentKeeper struct{ keeper }

func (silentKeeper) confirm(ctx context.Context, _ *Lock) error { <-ctx.Done(); return ctx.Err() }
func (silentKeeper) forget(*Lock)                               {}

func TestLock_counts_sleep_towards_its_lease(t *testing.T) {
	var group sync.WaitGroup
	t.Cleanup(group.Wait)
	beforeSleep := skew(time.Now().Add(-2*time.Hour), 2*time.Hour)
	l := (&Lock{lease: time.Hour}).begin(t.Context(), &group, silentKeeper{}, beforeSleep)
	if err := l.Err(); !errors.Is(err, ErrExpired) {
		t.Errorf("got %v, want ErrExpired", err)
	}
}

func TestLock_is_done_soon_after_the_machine_wakes(t *testing.T) {
	for name, awake := range map[string]time.Duration{"between renewals": time.Second, "during a renewal": 21 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			l := (&Lock{lease: time.Minute}).begin(t.Context(), new(sync.WaitGroup), silentKeeper{}, time.Now())
			time.Sleep(awake)
			l.mu.Lock()
			l.confirmed = l.confirmed.Add(-time.Hour) // an hour passes, but not for timers
			l.mu.Unlock()
			woke := time.Now()
			<-l.Done()
			if got := time.Since(woke); got > time.Second {
				t.Errorf("%s: done after %v, want within a second", name, got)
			}
		})
	}
}

func TestLock_starts_no_work_after_its_lease(t *testing.T) {
	var group sync.WaitGroup
	t.Cleanup(group.Wait)
	l := (&Lock{lease: time.Hour}).begin(t.Context(), &group, silentKeeper{}, time.Now().Add(-time.Hour))
	held, cancel := l.Context(t.Context())
	defer cancel()
	if err := context.Cause(held); !errors.Is(err, ErrExpired) {
		t.Errorf("the context has the cause %v, want ErrExpired", err)
	}
	err := l.run(t.Context(), heldKey{}, func(context.Context, *Lock) error {
		t.Error("the work has started")
		return nil
	})
	if !errors.Is(err, ErrStaleFence) {
		t.Errorf("got %v, want ErrStaleFence", err)
	}
}

func TestLock_distrusts_a_confirmation_older_than_its_lease(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		taking := async(func() (*Lock, error) { return r.TryLock(t.Context(), "stage", TTL(time.Second)) })
		for _, verb := range []string{"acquire", "renew"} {
			m := k.next(verb)
			time.Sleep(time.Second)
			k.ok(m, `{"fence":7}`)
		}
		k.refuse(k.next("renew"), grantOver)
		if _, err := taking.wait(); !errors.Is(err, ErrNotHolder) {
			t.Errorf("got %v, want ErrNotHolder", err)
		}
		k.leave(r)
	})
}

func TestHTTP_distrusts_a_confirmation_older_than_its_lease(t *testing.T) {
	late := afterSeconds(1, says(`{"fence":7,"expires_in_ms":1000}`))
	responses := []http.HandlerFunc{late, late, refuses(grantOver), says(`{"fence":9}`)}
	httpBubble(t, responses, func(t *testing.T, h *HTTP, _ *[]heard) {
		if l, err := h.Lock(t.Context(), "room", "stage", TTL(time.Second)); err != nil || l.Fence() != 9 {
			t.Fatal(l, err)
		}
	})
}

func TestHTTP_does_not_confirm_for_ever_on_a_slow_link(t *testing.T) {
	late := afterSeconds(1, says(`{"fence":7,"expires_in_ms":1000}`))
	responses := []http.HandlerFunc{late, late, late, says(`{"rev":8}`)}
	httpBubble(t, responses, func(t *testing.T, h *HTTP, _ *[]heard) {
		if l, err := h.Lock(t.Context(), "room", "stage", TTL(time.Second)); err != nil || !errors.Is(l.Err(), ErrExpired) {
			t.Fatal(l, err)
		}
	})
}

func TestLock_is_done_a_tenth_before_its_lease_ends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := time.Now()
		l := (&Lock{lease: 10 * time.Second}).begin(t.Context(), new(sync.WaitGroup), silentKeeper{}, sent)
		left := l.Status().Left
		<-l.Done()
		if done := time.Since(sent); done != 9*time.Second || left != done {
			t.Errorf("done after %v with %v left at first, want 9s for both", done, left)
		}
	})
}
