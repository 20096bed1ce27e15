package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestWebhooks_AnEndedKeyComesWithTheStateBefore(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, keys := newGuarded(t)
		settings, bodies := taking(t, `,"events":["key.ended"],"watch":["poll"]`)
		s.do("PUT", "/v1/webhooks/results", settings, keys.operator()...).want(200)
		s.deliver()
		host := s.sockets().join("r", keys.hello("ada", "host"))
		want := func(body, reason string, entries int) {
			t.Helper()
			e := delivered(t, body)
			if got := fmt.Sprint(e.Data.Ended); e.Type != "key.ended" || got != "[{default poll "+reason+"}]" ||
				len(e.Data.Stores[protocol.DefaultStore]) != entries {
				t.Errorf("got %.500s, want the poll %s among %d entries", body, reason, entries)
			}
		}
		host.must(nil, "merge", `"set":{"poll":1,"vote/a":1,"vote/b":1}`)
		host.must(nil, "txn", `"then":[{"do":"delete","prefix":"vote/"},{"do":"put","key":"poll","value":2,"ttl_ms":1000}]`)
		want(<-bodies, "changed", 3)

		for i := range 5 {
			host.must(nil, "put", fmt.Sprintf(`"key":"vote/%d","value":%q`, i, strings.Repeat("v", 60_000)))
		}
		s.store.advance(2 * time.Second)
		large := delivered(t, <-bodies).Data
		if large.Ended != nil || large.Stores != nil {
			t.Fatalf("a large state is in the body, with %v", large.Ended)
		}
		want(s.do("GET", large.StateURL, "", keys.as("app", "server")...).want(200).body, "expired", 6)

		s.do("POST", "/v1/webhooks/results/test", "", keys.operator()...).want(200)
		want(<-bodies, "expired", 3)
	})
}

func TestWebhooks_WatchGoesWithKeyEndedOnly(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, keys := newGuarded(t)
		for _, fields := range []string{
			`"events":["key.ended"]`,
			`"watch":["poll"]`,
			`"events":["key.ended"],"watch":["a*b"]`,
			`"events":["key.ended","session.changed"],"watch":["poll"]`,
			`"events":["key.ended"],"watch":["k` + strings.Join(strings.Split("0123456789abcdefg", ""), `","k`) + `"]`,
		} {
			body := `{"url":"https://localhost:1","key":"results",` + fields + `}`
			s.do("PUT", "/v1/webhooks/results", body, keys.operator()...).refused(wire.BadRequest)
		}
	})
}
