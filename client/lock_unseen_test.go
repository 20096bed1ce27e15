package client

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"conclave/client/wire"
)

var grantOver = wire.Errorf(wire.NotHolder, "this request got the lock, but does not hold it any more")

// taken responds to the first attempt of a lock over HTTP, which does not wait.
var taken = refuses(wire.Errorf(wire.Locked, "somebody else has it"))

func TestTryLock_asks_again_after_an_unseen_grant(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		taking := async(func() (*Lock, error) { return r.TryLock(t.Context(), "stage") })
		k.refuse(k.next("acquire"), grantOver)
		k.refuse(k.next("acquire"), wire.Errorf(wire.Locked, "somebody else has it now"))
		if _, err := taking.wait(); !errors.Is(err, ErrLocked) {
			t.Errorf("got %v, want ErrLocked", err)
		}
		k.leave(r)
	})
}

func afterSeconds(n time.Duration, respond http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(n * time.Second)
		respond(w, r)
	}
}

func TestHTTP_asks_again_after_an_unseen_grant(t *testing.T) {
	for wait, rest := range map[time.Duration]string{
		time.Minute:      `"wait_ms":15000}`,
		10 * time.Second: `"wait_ms":8000}`,
		time.Second:      `"wait_ms":1}`,
		0:                `"ttl_ms":15000}`,
	} {
		responses := []http.HandlerFunc{afterSeconds(2, refuses(grantOver)), says(`{"fence":9}`)}
		if wait > 0 {
			responses = append([]http.HandlerFunc{taken}, responses...)
		}
		httpBubble(t, responses, func(t *testing.T, h *HTTP, asked *[]heard) {
			if g, err := h.Acquire(t.Context(), "room", "stage", Wait(wait)); err != nil || g.Fence != 9 {
				t.Fatal(g, err)
			}
			last := len(*asked) - 1
			if again := (*asked)[last]; again.Key == (*asked)[last-1].Key || !strings.HasSuffix(again.Body, rest) {
				t.Errorf("asked %+v, want a new key and %s", *asked, rest)
			}
		})
	}
}

func TestHTTP_asks_again_if_an_unseen_grant_cannot_be_renewed(t *testing.T) {
	responses := []http.HandlerFunc{taken, afterSeconds(8, says(`{"fence":7}`)), refuses(grantOver), says(`{"fence":9}`)}
	httpBubble(t, responses, func(t *testing.T, h *HTTP, asked *[]heard) {
		if l, err := h.Lock(t.Context(), "room", "stage", Wait(12*time.Second)); err != nil || l.Fence() != 9 {
			t.Fatal(l, err)
		}
		if again := (*asked)[3]; !strings.Contains(again.Body, `"wait_ms":4000,`) {
			t.Errorf("asked %+v, want the rest of the wait", again)
		}
	})
}

func TestHTTP_reports_an_unseen_grant_under_the_callers_idempotency_key(t *testing.T) {
	httpBubble(t, []http.HandlerFunc{breaks, refuses(grantOver)}, func(t *testing.T, h *HTTP, _ *[]heard) {
		if _, err := h.Lock(t.Context(), "room", "stage", IdempotencyKey("mine")); !errors.Is(err, ErrNotHolder) {
			t.Errorf("got %v, want ErrNotHolder", err)
		}
	})
}

func TestHTTP_a_cancelled_acquire_releases_its_unseen_grant(t *testing.T) {
	hangs := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	httpBubble(t, []http.HandlerFunc{hangs, says(`{"fence":9}`), written}, func(t *testing.T, h *HTTP, asked *[]heard) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, cancel)
		if _, err := h.Acquire(ctx, "room", "stage"); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		h.Close() // it waits for the release
		if last := (*asked)[len(*asked)-1]; last.Method != http.MethodDelete || !strings.Contains(last.URI, "fence=9") {
			t.Errorf("asked %+v", *asked)
		}
	})
}
