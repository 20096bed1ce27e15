package api

import (
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestPut_AValueThatNoProfileAllowsStaysOutOfTheLog(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.do("PUT", "/v1/rooms/r", "{}").want(201)
		before := s.node.View().Rev()
		s.do("PUT", "/v1/rooms/r/stores/default/keys/k", `"`+strings.Repeat("v", 1_500_000)+`"`).refused(wire.LimitExceeded)
		if after := s.node.View().Rev(); after != before {
			t.Errorf("the log has grown from %d to %d", before, after)
		}
	})
}

func TestEnd_AnEmptyIfMatchEndsNothing(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.do("PUT", "/v1/rooms/r", "{}").want(201)
		s.do("DELETE", "/v1/rooms/r", "", "If-Match", "").refused(wire.BadRequest)
		s.do("GET", "/v1/rooms/r", "").want(200)
	})
}
