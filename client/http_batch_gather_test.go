package client

import (
	"net/http"
	"testing"
	"time"
)

func TestHTTP_gathers_calls_briefly_behind_a_batch_in_flight(t *testing.T) {
	const roundTrip = 150 * time.Millisecond
	batchBubble(t, func(t *testing.T, b *batching) {
		b.part = func(w http.ResponseWriter, r *http.Request, inBatch bool) {
			if !inBatch {
				time.Sleep(roundTrip)
			}
			written(w, r)
		}
		// The first call goes alone, and the second is a batch of its own. The others follow within its round trip.
		atOnce(12, func(i int) {
			time.Sleep(time.Duration(i) * 100 * time.Microsecond)
			began := time.Now()
			if _, err := b.Put(t.Context(), "r", "k", i); err != nil {
				t.Error(err)
			}
			if took := time.Since(began); i >= 2 && took > longestGathering {
				t.Errorf("call %d has waited for %v", i, took)
			}
		})
		if got := b.batches(t); len(got) != 1 || len(got[0]) != 10 {
			t.Errorf("got %d batches, of which the first has %d parts", len(got), len(got[0]))
		}
	})
}
