package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestWebhooks_StatuszFailsOnlyWhileResultsAreLost(t *testing.T) {
	memnet.Bubble(t, testWebhooks_StatuszFailsOnlyWhileResultsAreLost)
}

func testWebhooks_StatuszFailsOnlyWhileResultsAreLost(t *testing.T) {
	time.Sleep(time.Until(wallStart)) // the server's clock then agrees with the store's
	s, keys := newGuarded(t)
	settings, _ := taking(t, fmt.Sprintf(`,"max_body":16384,"max_bytes":%d`, fsm.MinOutboxBytes))
	s.do("PUT", "/v1/webhooks/results", settings, keys.operator()...).want(200)
	s.do("PUT", "/v1/policy?rooms=*", `{"roles":{"guest":{"join":true}}}`, keys.operator()...).want(200)
	s.deliver()
	finish := func(entries int) {
		s.do("PUT", "/v1/rooms/r", "{}", keys.as("app", "server")...).want(201)
		for i := range entries {
			s.do("PUT", fmt.Sprint(keys0, i), `"`+strings.Repeat("v", 40_000)+`"`, keys.as("app", "server")...).want(201)
		}
		s.do("DELETE", "/v1/rooms/r", "", keys.as("app", "server")...).want(200)
		time.Sleep(2 * time.Second) // for the delivery, and until /statusz looks again
	}
	want := func(code int, inStatus string) {
		t.Helper()
		if got := s.do("GET", "/v1/cluster", "", keys.operator()...).body; !strings.Contains(got, inStatus) {
			t.Fatalf("status lacks %q: %s", inStatus, got)
		}
		s.do("GET", "/statusz", "", keys.operator()...).want(code)
	}
	s.do("PUT", "/v1/rooms/board", `{"lasting":true}`, keys.operator()...).want(201)
	want(200, "persistent rooms")
	finish(1)
	finish(1)
	want(200, "1 whose state_url ended early")
	finish(2)
	want(503, "1 too large")
	s.store.advance(6 * time.Minute)
	time.Sleep(6 * time.Minute)
	finish(1)
	want(200, "2 whose state_url ended early")
}
