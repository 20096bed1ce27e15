package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"conclave/client/wire"
)

type tenantKey struct{}

func TestHTTP_renewals_have_the_token_of_the_context_that_took_the_lock(t *testing.T) {
	var mu sync.Mutex
	renewals := map[string]int{}
	node := func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut || r.URL.Path == "/v1/renewals" {
			mu.Lock()
			renewals[r.Header.Get("Authorization")+" "+r.URL.Path]++
			mu.Unlock()
		}
		says(`{"fence":7,"expires_in_ms":1,"not_renewed":[]}`)(w, r)
	}
	httpBubble(t, slices.Repeat([]http.HandlerFunc{node}, 20), func(t *testing.T, h *HTTP, _ *[]heard) {
		h.cfg.Token = func(ctx context.Context) (string, error) {
			tenant, _ := ctx.Value(tenantKey{}).(string)
			return tenant, nil
		}
		for _, key := range []string{"a1", "a2", "b1", "b2", "c1"} {
			ctx, cancel := context.WithCancel(context.WithValue(t.Context(), tenantKey{}, key[:1]))
			_, err := h.Lock(ctx, "r", key)
			cancel()
			if err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(DefaultTTL * 5 / 6)
		want := map[string]int{
			"Bearer a /v1/renewals": 2, "Bearer b /v1/renewals": 2, "Bearer c /v1/rooms/r/locks/default/c1": 2,
		}
		mu.Lock()
		defer mu.Unlock()
		if diff := cmp.Diff(want, renewals); diff != "" {
			t.Error(diff)
		}
	})
}

func TestHTTP_a_token_source_that_says_stop_ends_its_locks(t *testing.T) {
	granted := says(`{"fence":7}`)
	httpBubble(t, []http.HandlerFunc{granted, granted}, func(t *testing.T, h *HTTP, _ *[]heard) {
		begun := time.Now()
		h.cfg.Token = func(context.Context) (string, error) {
			if time.Since(begun) > time.Second {
				return "", ErrForbidden
			}
			return "token", nil
		}
		a, errA := h.Lock(t.Context(), "r", "a")
		b, errB := h.Lock(t.Context(), "r", "b")
		if err := errors.Join(errA, errB); err != nil {
			t.Fatal(err)
		}
		time.Sleep(DefaultTTL / 2)
		if !errors.Is(a.Err(), ErrForbidden) || !errors.Is(b.Err(), ErrForbidden) {
			t.Errorf("got %v and %v, want ErrForbidden", a.Err(), b.Err())
		}
	})
}

func TestHTTP_Lock_sends_the_instance_of_its_client(t *testing.T) {
	granted := slices.Repeat([]http.HandlerFunc{says(`{"fence":7}`)}, 4)
	httpBubble(t, granted, func(t *testing.T, h *HTTP, asked *[]heard) {
		owner := LockOwner("billing")
		_, errPlain := h.TryLock(t.Context(), "r", "a", owner)
		_, errNamed := h.Lock(t.Context(), "r", "b", owner, LockInstance("mine"))
		_, errHeir := h.Lock(t.Context(), "r", "c", owner, LockInherited(7))
		_, errAcquire := h.Acquire(t.Context(), "r", "d", owner)
		if err := errors.Join(errPlain, errNamed, errHeir, errAcquire); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, request := range *asked {
			_, instance, _ := strings.Cut(request.Body, `"instance":"`)
			instance, _, _ = strings.Cut(instance, `"`)
			got = append(got, instance)
		}
		if want := []string{h.instance, "mine", "", ""}; h.instance == "" || !slices.Equal(got, want) {
			t.Errorf("got the instances %q, want %q", got, want)
		}
	})
}

// The servers remember that a revocation has ended a wait, and would repeat that to any token.
func TestC15_AWaitThatWasRevokedAsksAgainWithANewKey(t *testing.T) {
	revoked := func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprint(w, `{"code":"unauthenticated","retry":"never","details":{"reason":"revoked"}}`)
	}
	locked := refuses(wire.Errorf(wire.Locked, "taken"))
	httpBubble(t, []http.HandlerFunc{locked, revoked, says(`{"fence":1}`)}, func(t *testing.T, h *HTTP, asked *[]heard) {
		h.cfg.Token = ServerToken(SigningKey{ID: "app", Secret: "0123456789abcdef0123456789abcdef"})
		if _, err := h.Acquire(t.Context(), "r", "k", Wait(time.Minute)); err != nil || (*asked)[1].Key == (*asked)[2].Key {
			t.Errorf("got %v after %+v", err, *asked)
		}
	})
}
