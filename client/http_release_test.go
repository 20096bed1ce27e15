package client

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
)

func TestHTTP_Lock_does_not_reuse_a_grant_whose_release_may_still_arrive(t *testing.T) {
	silent := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	for _, released := range []http.HandlerFunc{says(`{"rev":8}`), refuses(wire.Errorf(wire.NotHolder, "it has arrived"))} {
		answers := []http.HandlerFunc{silent, says(`{"fence":7}`), released, says(`{"fence":9}`)}
		httpBubble(t, answers, func(t *testing.T, h *HTTP, _ *[]heard) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := h.Release(ctx, "r", "k", 7, "web1"); !MayHaveApplied(err) {
				t.Fatalf("got %v, want an unknown outcome", err)
			}
			lock, err := h.TryLock(t.Context(), "r", "k", LockOwner("web1"))
			if err != nil {
				t.Fatal(err)
			}
			if lock.Fence() != 9 {
				t.Errorf("got the fence %d, want a new grant", lock.Fence())
			}
		})
	}
}

func TestHTTP_Release_forgets_the_handle_that_it_ends(t *testing.T) {
	for _, opts := range [][]LockOption{nil, {LockOwner("web1")}} {
		httpBubble(t, []http.HandlerFunc{says(`{"fence":7}`), says(`{"rev":8}`)}, func(t *testing.T, h *HTTP, _ *[]heard) {
			lock, err := h.Lock(t.Context(), "r", "k", opts...)
			if err != nil {
				t.Fatal(err)
			}
			if err := h.Release(t.Context(), "r", "k", lock.Fence(), lock.Owner()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if len(h.handles.uses) != 0 {
				t.Errorf("got the handles %v, want none", h.handles.uses)
			}
		})
	}
}
