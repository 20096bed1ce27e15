package api

import (
	"bytes"
	"fmt"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/internal/memnet"
)

func TestG11_TheWritesOfABatchAreAppliedInOrder(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		s.open("r")
		for _, padding := range []int{0, 2000} {
			var parts []wire.BatchRequest
			for i := range 50 {
				value := fmt.Sprintf(`"%d%s"`, i, strings.Repeat(" ", padding))
				parts = append(parts, partFor("PUT", keys+"k", value), partFor("PUT", keys+"k?nonsense", "1"),
					partFor("GET", keys+"k", ""), partFor("PUT", keys+"k", value, "If-None-Match", "*"), partFor("PUT", keys+"k", value))
			}
			before, reads, rev := s.store.groups.Load(), s.store.reads.Load(), s.store.View().Rev()
			for five := range slices.Chunk(s.batch(parts), 5) {
				five[1].refused(wire.BadRequest)
				five[3].refused(wire.Conflict)
				rev += 2
				if got := [...]uint64{five[0].number("rev"), five[4].number("rev")}; got != [...]uint64{rev - 1, rev} {
					t.Fatalf("got the revisions %v, want %d and the one before", got, rev)
				}
			}
			if got, asked := s.store.groups.Load()-before, s.store.reads.Load()-reads; got != 1 || asked != 1 {
				t.Errorf("the batch has taken %d groups and %d reads, want one of each", got, asked)
			}
		}
	})
}

func TestG11_NoWriteOvertakesOneThatIsToBeSentAgain(t *testing.T) {
	large := `"` + strings.Repeat("x", 40<<10) + `"`
	costly := `{"then":[{"do":"get","key":"large"},{"do":"put","room":"r/2","key":"k","value":1}]}`
	for name, first := range map[string]wire.BatchRequest{
		"a large body":     partFor("PUT", "/v1/rooms/r%2f2/stores/default/keys/k", large),
		"a large response": partFor("POST", "/v1/rooms/r/txn", costly),
	} {
		memnet.Bubble(t, func(t *testing.T) {
			s := newTestServer(t, Config{})
			for _, room := range []string{"r", "r%2F2", "other"} {
				s.open(room)
			}
			s.do("PUT", keys+"large", large).want(201)
			put := func(room string) wire.BatchRequest {
				return partFor("PUT", "/v1/rooms/"+room+"/stores/default/keys/k", "1")
			}
			across := partFor("POST", "/v1/rooms/nowhere/txn", `{"then":[{"do":"delete","room":"r/2","key":"k"}]}`)
			replies := s.batch([]wire.BatchRequest{put("r%2F2"), first, put("r%2F2"), across, put("other")})
			replies[0].want(201)
			for _, r := range replies[1:4] {
				if d := r.refused(wire.LimitExceeded); d["limit"] != "batch_bytes" {
					t.Errorf("after %s: got %s", name, r.body)
				}
			}
			replies[4].want(201)
		})
	}
}

func TestG11_NoWriteOvertakesATransactionThatIsTooLargeToRead(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.open("r")
		large := `{"then":[{"do":"put","room":"r","key":"k","value":"` + strings.Repeat("x", 40<<10) + `"}]}`
		for _, r := range s.batch([]wire.BatchRequest{partFor("POST", "/v1/rooms/other/txn", large), partFor("PUT", keys+"k", "1")}) {
			if d := r.refused(wire.LimitExceeded); d["limit"] != "batch_bytes" {
				t.Errorf("got %s", r.body)
			}
		}
	})
}

func TestG11_NoWriteOvertakesARateLimitedOne(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		signer := newKeyFile(t)
		s := newTestServer(t, Config{Auth: signer.Verifier, TokenWritesPerS: 1, TokenWritesBurst: 1})
		as := signer.as("app", "server")
		s.do("PUT", "/v1/rooms/r", "", signer.operator()...).want(201)
		put := partFor("PUT", keys+"k", "1")
		release := partFor("DELETE", "/v1/rooms/r/locks/default/k?break", "") // alone, it may exceed the limit
		replies := s.batch([]wire.BatchRequest{put, put, release}, as...)
		replies[0].want(201)
		replies[1].refused(wire.RateLimited)
		replies[2].refused(wire.RateLimited)
	})
}

func TestG14_ABatchWaitsForTheLeaderOnce(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		s.open("r")
		s.store.breakWith(&cluster.UnavailableError{Reason: "no leader"})
		put := partFor("PUT", keys+"k", "1")
		ofStranger := partFor("PUT", "/v1/rooms/other/stores/default/keys/k", "1") // only a read can tell that it is none
		ofStranger.Headers = map[string]string{"Conclave-Peer": "p1", "Conclave-Peer-Key": "kl1codt1s4dsjiafjq7r8k95krc"}
		for _, r := range s.batch([]wire.BatchRequest{put, ofStranger, put}) {
			r.refused(wire.Unavailable)
		}
		if n := s.store.groups.Load(); n != 0 {
			t.Errorf("%d groups were submitted after the read had failed", n)
		}
	})
}

func TestG12_AThrottledBatchWaitsOnceForItsWrites(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.open("r")
		s.limits.Throttle.Arrived(netip.MustParseAddr("10.0.0.2"), 0)
		s.limits.Throttle.Arrived(netip.MustParseAddr("127.0.0.1"), time.Hour) // no debt is longer than a second
		began := time.Now()
		s.batch(slices.Repeat([]wire.BatchRequest{partFor("PUT", keys+"k", "1")}, 256))
		if took := time.Since(began); took != time.Second {
			t.Errorf("the batch took %v", took)
		}
	})
}

// BenchmarkBatch_Puts serves a backend's batches of 64 puts in 64 rooms, without a network or a log.
func BenchmarkBatch_Puts(b *testing.B) {
	signer := newKeyFile(b)
	s := newTestServer(b, Config{Auth: signer.Verifier})
	as, handler := signer.serverOf("*"), s.Handler()
	var parts []wire.BatchRequest
	for i := range 64 {
		parts = append(parts, partFor("PUT", fmt.Sprintf("/v1/rooms/app-%d/stores/default/keys/key-%d?lasting=true", i, i),
			`"`+strings.Repeat("x", 254)+`"`, "Content-Type", "application/json",
			"Idempotency-Key", "a-random-name-of-a-client.NUMBER", "Idempotency-Floor", "NUMBER"))
	}
	body := string(protocol.Marshal(wire.Batch{Requests: parts}))
	b.ReportAllocs()
	for n := 1; b.Loop(); n++ {
		req := httptest.NewRequestWithContext(b.Context(), "POST", "/v1/batch",
			strings.NewReader(strings.ReplaceAll(body, "NUMBER", fmt.Sprintf("%016d", n))))
		req.Header.Set(as[0], as[1])
		w := httptest.NewRecorder()
		if handler.ServeHTTP(w, req); bytes.Count(w.Body.Bytes(), []byte(`"status":20`)) != len(parts) {
			b.Fatal(w.Code, w.Body)
		}
	}
}
