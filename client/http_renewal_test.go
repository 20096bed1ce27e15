package client

import (
	"net/http"
	"slices"
	"testing"
	"time"
)

func TestHTTP_Lock_outlasts_silent_and_slow_nodes(t *testing.T) {
	silent := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	after := func(d time.Duration) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if sleep(r.Context(), d) == nil {
				says(`{"expires_in_ms":1}`)(w, r)
			}
		}
	}
	for name, c := range map[string]struct {
		ttl      time.Duration
		renewals []http.HandlerFunc
	}{
		"two attempts reach a dead node": {DefaultTTL, []http.HandlerFunc{silent, silent, after(600 * time.Millisecond)}},
		"the node is overloaded":         {DefaultTTL, []http.HandlerFunc{after(4500 * time.Millisecond)}},
		"the next node is slow":          {DefaultTTL, []http.HandlerFunc{silent, after(2400 * time.Millisecond)}},
		"a short lease at a distance":    {time.Second, []http.HandlerFunc{after(300 * time.Millisecond)}},
	} {
		t.Run(name, func(t *testing.T) {
			granted := []http.HandlerFunc{says(`{"fence":7}`)}
			answers := slices.Concat(granted, c.renewals, slices.Repeat([]http.HandlerFunc{silent}, 5))
			httpBubble(t, answers, func(t *testing.T, h *HTTP, _ *[]heard) {
				lock, err := h.Lock(t.Context(), "r", "k", TTL(c.ttl))
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(c.ttl)
				if err := lock.Err(); err != nil {
					t.Errorf("got %v, want a renewed lock", err)
				}
			})
		})
	}
}
