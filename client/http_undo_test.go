package client

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"sync/atomic"
	"testing"
	"time"
)

func TestHTTP_releases_a_cancelled_lock_ahead_of_queued_acquires(t *testing.T) {
	batchBubble(t, func(t *testing.T, b *batching) {
		var released atomic.Bool
		for _, server := range b.bases { // this server would run the parts of a batch one after another
			b.HTTP.batches.noteRefusal(server)
		}
		b.part = func(w http.ResponseWriter, r *http.Request, _ bool) {
			time.Sleep(300 * time.Millisecond)
			if r.Method == http.MethodDelete && path.Base(r.URL.Path) == "cancelled" {
				released.Store(true)
			}
			fmt.Fprint(w, `{"fence":1,"owner":"o","ttl_ms":15000,"expires_in_ms":15000,"rev":1}`)
		}
		atOnce(10*maxInFlight, func(i int) {
			if i > 0 {
				time.Sleep(time.Millisecond)
				_, _ = b.Acquire(t.Context(), "room", fmt.Sprint(i))
				return
			}
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(100*time.Millisecond, cancel)
			_, _ = b.Lock(ctx, "room", "cancelled")
		})
		if !released.Load() {
			t.Error("the lock of the cancelled call was not released")
		}
	})
}
