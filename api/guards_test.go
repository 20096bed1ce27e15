package api

import (
	"fmt"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestG4_ARequestWhoseGuardDidNotArriveIsRefused(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		s.open("r")
		before := s.store.View().Rev()
		for _, guard := range wire.Guards {
			for _, request := range [][3]string{
				{"PUT", keys + "k", "1"},
				{"DELETE", keys + "k"},
				{"GET", keys + "k"},
				{"DELETE", "/v1/rooms/r"},
				{"POST", locks + "k", `{"ttl_ms":1000}`},
				{"GET", "/v1/rooms/r/events"},
			} {
				got := s.do(request[0], request[1], request[2], "Content-Type", "application/json; guards="+guard.Name)
				got.refused(wire.BadRequest)
				if !strings.Contains(got.body, fmt.Sprintf(`"field":%q,"reason":"missing_guard"`, guard.Header)) {
					t.Errorf("%v without %s: got %s", request, guard.Header, got.body)
				}
			}
		}
		for _, parameter := range []string{"guards=later", "guards=", "guards", `Guards="idempotency-key.session"`} {
			s.do("PUT", keys+"k", "1", "Content-Type", "application/json;"+parameter, "Idempotency-Key", "k").refused(wire.BadRequest)
		}
		if s.store.View().Rev() != before {
			t.Error("a request was applied")
		}
		s.do("PUT", keys+"k", "1", "Content-Type", "application/json; charset=utf-8; guards=if-none-match.idempotency-key",
			"Idempotency-Key", "k", "If-None-Match", "*").want(201)
	})
}

func TestG11_Seals(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, file := newGuarded(t)
		app := file.serverOf("*")
		put := func(key string) reply {
			return s.do("PUT", keys+"k?lasting", "1", append(app, "Idempotency-Key", "~a-random-name-of-a-client~"+key)...)
		}
		for _, bad := range []string{`{}`, `{"keys":[]}`, `{"keys":["chosen"]}`, `{"key":"~a-random-name-of-a-client~2"}`} {
			s.do("POST", "/v1/seals", bad, app...).refused(wire.BadRequest)
		}
		const seal = `{"keys":["~a-random-name-of-a-client~2"]}`
		if got := s.do("POST", "/v1/seals", seal, app...).want(200).number("sealed"); got != 1 {
			t.Errorf("sealed %d", got)
		}
		if got := put("1").want(504).body; !strings.Contains(got, "forgotten") {
			t.Errorf("the sealed write got %s", got)
		}
		put("3").want(201)
		s.do("POST", "/v1/policy/revoke", `{"user":"app"}`, file.operator()...).want(200)
		s.do("POST", "/v1/seals", seal, app...).refused(wire.Unauthenticated)
	})
}

func TestG13_APartOfABatchMayHaveItsOwnToken(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, file := newGuarded(t)
		s.setPolicy(file, `{"roles":{"guest":{"read":true}}}`)
		app, forged := file.serverOf("*"), []string{"Authorization", "Bearer forged"}
		s.do("PUT", "/v1/rooms/r", "", app...).want(201)
		const other = "/v1/rooms/other/stores/default/keys/k?lasting"
		parts := []wire.BatchRequest{
			partFor("PUT", keys+"k", "1", file.as("cron", "server")...), partFor("PUT", keys+"k", "2", file.as("ada", "guest")...),
			partFor("PUT", keys+"k", "3", forged...), partFor("PUT", keys+"k", "4"), partFor("PUT", other, "5"),
		}
		replies := s.batch(parts, app...)
		replies[0].want(201)
		replies[1].refused(wire.Forbidden)
		replies[2].refused(wire.Unauthenticated)
		replies[3].refused(wire.Unavailable)
		replies[4].want(201)
		if got := s.do("GET", keys+"k", "", app...).body; !strings.Contains(got, `"user":"cron"`) {
			t.Errorf("the entry is %s", got)
		}
		s.do("POST", "/v1/batch", `{"requests":[{"method":"GET","path":"/v1/rooms/r/locks"}]}`, forged...).refused(wire.Unauthenticated)
	})
}
