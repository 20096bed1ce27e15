package api

import (
	"context"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestG12_ABatchNeverWaitsForMemory(t *testing.T) {
	small := partFor("PUT", keys+"k", "1")
	for name, c := range map[string]struct {
		parts     []wire.BatchRequest
		ofAnswers bool
	}{
		"for its responses": {slices.Repeat([]wire.BatchRequest{small}, 9), true},
		"for its body":      {slices.Repeat([]wire.BatchRequest{partFor("PUT", keys+"k", quoted(30<<10))}, 10), false},
		"for its commands":  {[]wire.BatchRequest{small, partFor("PATCH", keys+"k", appendObjects(100))}, false},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			s := newTestServer(t, Config{})
			s.open("r")
			from, budget := netip.MustParseAddr("127.0.0.1"), s.limits.Requests
			if c.ofAnswers {
				budget = s.limits.Answers
			}
			if !budget.TryTake(from, budget.Each) {
				t.Fatal("the budget is not free")
			}
			began, before := time.Now(), s.store.View().Rev()
			body := string(protocol.Marshal(wire.Batch{Requests: c.parts}))
			details := s.do("POST", "/v1/batch", body).refused(wire.LimitExceeded)
			if took := time.Since(began); details["limit"] != "batch_bytes" || took > time.Second {
				t.Errorf("got %v after %v", details, took)
			}
			if s.store.View().Rev() != before {
				t.Error("a part has run")
			}
			s.do("PUT", keys+"alone", "1").want(201)
			budget.Give(from, budget.Each)
			s.batch(c.parts)
		})
	}
}

func quoted(bytes int) string { return `"` + strings.Repeat("x", bytes) + `"` }

// appendObjects returns a body that takes far more memory when it is decoded.
func appendObjects(n int) string { return `{"append":[` + strings.Repeat("{},", n) + `{}]}` }

func TestG12_ABatchBoundsTheMemoryOfItsCommands(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.open("r")
		heavy := partFor("PATCH", "/v1/rooms/closed/stores/default/keys/k", appendObjects(limit.FreeBytes/8))
		replies := s.batch([]wire.BatchRequest{heavy, heavy, partFor("PUT", keys+"k", "1")})
		replies[0].refused(wire.NoSession)
		if details := replies[1].refused(wire.LimitExceeded); details["limit"] != "batch_bytes" {
			t.Errorf("got %v", details)
		}
		replies[2].want(201)
	})
}

func TestG12_ABatchGivesBackTheMemoryOfAnUnforeseenResult(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.open("r")
		txn := `{"then":[{"do":"put","key":"k","value":` + quoted(20<<10) + `}` +
			strings.Repeat(`,{"do":"get","key":"k"}`, 3) + `]}`
		if r := s.batch([]wire.BatchRequest{partFor("POST", "/v1/rooms/r/txn", txn)})[0].want(200); len(r.body) < 60<<10 {
			t.Fatalf("got %.200s", r.body)
		}
		synctest.Wait()
		if held := s.limits.Answers.SharesWanted(netip.MustParseAddr("127.0.0.1")); held != 0 {
			t.Errorf("the batch still holds %v of the budget", held)
		}
	})
}

// After a stall, a node finds a cancelled acquire together with the one that should undo it.
func TestAcquire_IsNotSubmittedForAClientThatHasLeft(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.open("r")
		before := s.store.View().Rev()
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		body := strings.NewReader(`{"owner":"o","ttl_ms":60000}`)
		request := httptest.NewRequestWithContext(gone, "POST", "http://localhost"+locks+"pen", body)
		request.RemoteAddr = "127.0.0.1:1"
		response := httptest.NewRecorder()
		s.Handler().ServeHTTP(response, request)
		if !strings.Contains(response.Body.String(), "the client ended") || s.store.View().Rev() != before {
			t.Errorf("got %s, and the revision %d after %d", response.Body, s.store.View().Rev(), before)
		}
	})
}
