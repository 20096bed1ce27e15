package api

import (
	"testing"

	"conclave/internal/memnet"
)

func TestServer_takes_times_below_a_second(t *testing.T) {
	memnet.Bubble(t, testServer_takes_times_below_a_second)
}

func testServer_takes_times_below_a_second(t *testing.T) {
	s := newTestServer(t, Config{})
	s.do("PUT", keys+"typing?ttl_ms=1&open_ms=900", "1").want(201)
	s.do("POST", "/v1/rooms/r/txn", `{"then":[{"do":"put","key":"k","value":1,"ttl_ms":300}]}`).want(200)
	s.do("POST", peers, `{"ttl_ms":500}`).want(201)
	s.do("PUT", "/v1/rooms/brief", `{"idle_timeout_ms":300}`).want(201)
}
