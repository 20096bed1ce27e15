package client

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/client/wire"
)

func TestHTTP_a_retry_waits_for_the_remaining_time(t *testing.T) {
	// The first request leaves a connection on which net/http would repeat the second one itself.
	responses := []http.HandlerFunc{taken, afterSeconds(6, breaks), says(`{"fence":9}`)}
	httpBubble(t, responses, func(t *testing.T, h *HTTP, asked *[]heard) {
		if _, err := h.Acquire(t.Context(), "room", "stage", Wait(9900*time.Millisecond)); err != nil {
			t.Fatal(err)
		}
		if again := (*asked)[2]; again.Key == (*asked)[1].Key || !strings.Contains(again.Body, `"wait_ms":3`) {
			t.Errorf("asked %+v, want a new key and under 4 s", *asked)
		}
	})
}

func TestHTTP_a_wait_under_a_chosen_key_ends_in_time(t *testing.T) {
	waits := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	httpBubble(t, []http.HandlerFunc{afterSeconds(16, breaks), waits}, func(t *testing.T, h *HTTP, _ *[]heard) {
		begun := time.Now()
		_, err := h.Lock(t.Context(), "room", "stage", Wait(20*time.Second), IdempotencyKey("mine"))
		if took := time.Since(begun); !errors.Is(err, ErrLockTimeout) || took > 21*time.Second {
			t.Errorf("%v after %v", err, took)
		}
	})
}

func TestHTTP_a_wait_without_a_limit_outlasts_its_patience(t *testing.T) {
	over := afterSeconds(15, refuses(wire.Errorf(wire.LockTimeout, "over")))
	rounds := int(5 * time.Minute / waitRound)
	responses := append(slices.Repeat([]http.HandlerFunc{over}, rounds), says(`{"fence":9}`), says(`{"expires_in_ms":1}`))
	responses[0] = taken
	httpBubble(t, responses, func(t *testing.T, h *HTTP, asked *[]heard) {
		h.bases = h.bases[:1] // so that it sends no probes
		if l, err := h.Lock(t.Context(), "room", "stage"); err != nil || l.Fence() != 9 {
			t.Error(err)
		}
		if last := (*asked)[rounds]; last.Key == (*asked)[rounds-1].Key || !strings.Contains(last.Body, `"wait_ms":15000,`) {
			t.Errorf("the last request is %+v", last)
		}
		time.Sleep(waitOverlap) // the last round but one ends
	})
}

func TestLock_a_wait_without_a_limit_asks_again(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		taking := async(func() (*Lock, error) { return r.Lock(t.Context(), "stage") })
		k.refuse(k.next("acquire"), wire.Errorf(wire.LockTimeout, "a day is over").With("reason", "timeout"))
		k.refuse(k.next("acquire"), wire.Errorf(wire.Forbidden, "no longer"))
		if _, err := taking.wait(); !errors.Is(err, ErrForbidden) {
			t.Error(err)
		}
		k.leave(r)
	})
}

func TestHTTP_a_wait_that_may_still_be_granted_has_an_unknown_outcome(t *testing.T) {
	waits := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	unavailable := slices.Repeat([]http.HandlerFunc{refuses(wire.Errorf(wire.Unavailable, "no leader"))}, 1000)
	httpBubble(t, append([]http.HandlerFunc{taken, waits}, unavailable...), func(t *testing.T, h *HTTP, _ *[]heard) {
		h.bases, h.patience = h.bases[:1], time.Second // with one server, it sends no probes
		_, err := h.Acquire(t.Context(), "room", "stage", Wait(waitRound+2*waitOverlap))
		if !errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("got %v, although a request has had no response", err)
		}
	})
}

func TestLock_a_wait_behind_an_unanswered_call_names_no_holder(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		s.setDown(true)
		k.drop()
		time.Sleep(time.Millisecond)
		first := async(func() (*Lock, error) { return r.Lock(t.Context(), "job", Wait(4*time.Second)) })
		time.Sleep(time.Millisecond)
		_, err := r.Lock(t.Context(), "job", Wait(3*time.Second))
		if !errors.Is(err, ErrLockTimeout) || !strings.Contains(err.Error(), "no server has responded") {
			t.Errorf("got %v", err)
		}
		_, _ = first.wait()
		s.setDown(false)
		k = s.connection()
		k.welcome("p1", true)
		time.Sleep(time.Millisecond)
		k.leave(r)
	})
}

func TestLock_a_limited_wait_ends_during_an_outage(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		lock := func(key string, wait time.Duration) *result[*Lock] {
			return async(func() (*Lock, error) { return r.Lock(t.Context(), key, Wait(wait)) })
		}
		sent := lock("sent", 3*time.Second)
		k.next("acquire")
		s.setDown(true)
		k.drop()
		time.Sleep(time.Millisecond)
		unsent := lock("unsent", 3*time.Second)
		time.Sleep(3*time.Second + responseMargin + time.Millisecond)
		for _, call := range []*result[*Lock]{sent, unsent} {
			if call.pending() {
				t.Fatal("the call still waits")
			}
			if _, err := call.wait(); !errors.Is(err, ErrLockTimeout) {
				t.Errorf("got %v", err)
			}
		}
		try := lock("unsent", 0)
		time.Sleep(5 * time.Second)

		s.setDown(false)
		k = s.connection()
		k.welcome("p1", true)
		late, cancel, tried := k.next("acquire"), k.next("cancel"), k.next("acquire")
		k.refuse(tried, wire.Errorf(wire.Locked, "held"))
		if _, err := try.wait(); !errors.Is(err, ErrLocked) {
			t.Errorf("without a wait: got %v", err)
		}
		k.ok(late, `{"fence":17}`)
		k.ok(cancel, `{}`)
		release := k.next("release")
		if release.Fence != 17 {
			t.Errorf("released fence %d, want 17", release.Fence)
		}
		k.ok(release, `{"rev":18}`)
		k.leave(r)
	})
}
