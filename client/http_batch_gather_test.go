package client

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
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

// BenchmarkHTTP_BatchedPuts measures the client's own work for 64 callers, with a server that does next to none.
func BenchmarkHTTP_BatchedPuts(b *testing.B) {
	const part = `{"status":200,"headers":{"Conclave-Rev":"12","ETag":"\"12\""},"body":{"version":3,"rev":12}}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		time.Sleep(time.Millisecond)
		if r.URL.Path != "/v1/batch" {
			written(w, r)
			return
		}
		fmt.Fprintf(w, `{"responses":[%s%s]}`, strings.Repeat(part+",", bytes.Count(body, []byte(`"method"`))-1), part)
	}))
	defer server.Close()
	cfg := Config{Servers: []string{server.URL, server.URL + "/second"}, Token: StaticToken("token")}
	for i := range 64 {
		cfg.LastingRooms = append(cfg.LastingRooms, fmt.Sprint("app-", i))
	}
	h, err := NewHTTP(cfg)
	if err != nil {
		b.Fatal(err)
	}
	defer h.Close()
	var calls atomic.Int64
	value := strings.Repeat("x", 254)
	b.ReportAllocs()
	atOnce(64, func(i int) {
		for calls.Add(1) <= int64(b.N) {
			if _, err := h.Put(b.Context(), cfg.LastingRooms[i], "key", value); err != nil {
				b.Error(err)
			}
		}
	})
}
