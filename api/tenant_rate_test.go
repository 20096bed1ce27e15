package api

import (
	"fmt"
	"slices"
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestTenantRate_AHeldLockExemptsOnlyWhatEndsIt(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.open("r")
		hold := func(key string) string {
			fence := s.do("POST", "/v1/rooms/r/locks/default/"+key, `{"ttl_ms":60000,"owner":"a"}`).want(200).number("fence")
			return fmt.Sprintf(`{"do":"release","key":%q,"fence":%d}`, key, fence)
		}
		first, second := hold("first"), hold("second")
		s.do("PUT", "/v1/policy?rooms=*", `{"roles":{},"limits":{"total_writes_per_s":1}}`).want(200)
		s.do("PUT", "/v1/rooms/r/stores/default/keys/k", "0").want(201)

		const (
			txn   = "/v1/rooms/r/txn?owner=a"
			never = `"if":[{"key":"absent","exists":true}]`
			put   = `{"do":"put","key":"k","value":1}`
		)
		for _, body := range []string{ // one lock would be enough to send these for ever
			`{` + never + `,"then":[` + first + `],"else":[` + put + `]}`,
			`{"then":[` + put + `,` + first + `,{"do":"acquire","key":"first","ttl_ms":60000}]}`,
			`{` + never + `,"then":[` + first + `],"else":[` + first + `,{"do":"acquire","key":"next","ttl_ms":60000}]}`,
		} {
			s.do("POST", txn, body).refused(wire.RateLimited)
		}
		for _, body := range []string{
			`{` + never + `,"then":[` + first + `],"else":[` + put + `,` + first + `]}`,
			`{"if":[{"key":"k","exists":true}],"then":[` + put + `,` + second + `],"else":[{"do":"get","key":"k"}]}`,
		} {
			s.do("POST", txn, body).want(200)
		}
	})
}

// The writes that a request leaves out are logged too, as empty transactions. So few requests may end halfway.
func TestTenantRate_ARequestThatHasBegunMayRunUpADebtOfOneSecond(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, Config{})
		c := s.join("r", "")
		s.overHTTP().do("PUT", "/v1/policy?rooms=*", `{"roles":{},"limits":{"total_writes_per_s":32}}`).want(200)
		writes := slices.Repeat([]string{`"do":"add","key":"n","by":1`}, 128)
		if got := len(c.outcomes(c.sendWrites(writes...), "")); got != 64 {
			t.Errorf("%d writes are applied, want 64", got)
		}
		if e := c.answer(c.sendWrites(writes...).id).Error; e == nil || waitOf(e) < 1000 {
			t.Errorf("the next request gets %v, want a pause of a second", e)
		}
	})
}
