package api

import (
	"fmt"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

// Each request has all the faults of those after it, too. Both transports name the same one.
func TestAdmit_RefusesInOneOrder(t *testing.T) { memnet.Bubble(t, testAdmit_RefusesInOneOrder) }

func testAdmit_RefusesInOneOrder(t *testing.T) {
	keys := newKeyFile(t)
	cfg := new(testClock).of(unhurried())
	cfg.Auth, cfg.TokenWritesBurst = keys.Verifier, 1
	s := newTestServer(t, cfg)
	s.setPolicy(keys, `{"roles":{"guest":{"join":true,"read":true,"send":"chat"}}}`)
	c := s.sockets().join("r", keys.hello("ada", "guest"))
	c.must(nil, "send", `"topic":"chat","data":1`) // the bucket is empty now
	c.must(nil, "get", `"key":"k"`)                // and no write is under way
	large := strings.Repeat("x", 20_000)
	for _, test := range []struct {
		want    wire.Code
		members string
	}{
		{wire.BadRequest, fmt.Sprintf(`"topic":"other","data":%q,"echo":7`, large)},
		{wire.Forbidden, fmt.Sprintf(`"topic":"other","data":%q`, large)},
		{wire.LimitExceeded, fmt.Sprintf(`"topic":"chat","data":%q`, large)},
		{wire.RateLimited, `"topic":"chat","data":1`},
	} {
		c.fails(test.want, "send", test.members)
		s.do("POST", "/v1/rooms/r/messages", "{"+test.members+"}", keys.as("ada", "guest")...).refused(test.want)
	}
}
