package main

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

func TestRecipes_TheRateLimiterServesMoreUsersThanAGuestsRoomHasKeys(t *testing.T) {
	tier.Long(t)
	withTokens(t, func(t *testing.T, start func() *client.HTTP) {
		const callers, each = 50, 100
		h := start()
		var all sync.WaitGroup
		for caller := range callers {
			all.Go(func() {
				for i := range each {
					if ok, err := allow(t.Context(), h, fmt.Sprint(caller, "-", i), 1); !ok {
						t.Errorf("a user's first call is refused: %v", err)
						return
					}
				}
			})
		}
		all.Wait()
		for _, want := range []int{callers * each, 0} {
			if room, err := h.Room(t.Context(), "limits"); err != nil || room.Counts.Keys != want {
				t.Errorf("got %+v, %v, want %d keys", room, err, want)
			}
			time.Sleep(time.Minute + 5*time.Second)
		}
	})
}
