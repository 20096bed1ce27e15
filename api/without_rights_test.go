package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/api/internal/admin"
	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// Each route of a room gives a caller without the right the same answer, whether the room is in use or not.
func TestG13_Regression_NobodyWithoutRightsLearnsOfASession(t *testing.T) {
	memnet.Bubble(t, testG13_Regression_NobodyWithoutRightsLearnsOfASession)
}

func testG13_Regression_NobodyWithoutRightsLearnsOfASession(t *testing.T) {
	s, keys := newGuarded(t)
	peer := s.furnish()
	type ask struct {
		method, path, body string
		viewerMay          bool
	}
	asks := []ask{
		{"POST", "/txn", `{"then":[]}`, true},
		{"POST", "/txn", `{"if":[{"key":"k","fence":1}],"then":[]}`, true},
		{"DELETE", "/locks/default/held?fence=1&owner=o", "", true},
		{"PUT", "/stores/default/keys/k?open_ms=1000", "1", false},
		{"POST", "/messages", `{"topic":"t","data":1,"ephemeral":true}`, false},
		{"PATCH", "/peers/pzzz", `{"role":"guest"}`, false},
	}
	names := strings.NewReplacer(":room", "r", ":store", "default", ":key", "k", ":peer", peer, ":user", "nobody")
	for name, rule := range routeRules {
		method, path, _ := strings.Cut(name, " ")
		if path, ok := strings.CutPrefix(names.Replace(cmp.Or(rule.path, path)), "/v1/rooms/r"); ok && len(rule.who) > 0 {
			// To replace a store by what it has needs no right but to read it.
			may := slices.Contains(rule.who, "viewer") || method+path == "PUT/stores/default"
			asks = append(asks, ask{method, path, rule.body, may})
		}
	}
	of := func(role string) string {
		return keys.token(token.Claims{User: "ada", Role: role, Rooms: []string{"*"}})
	}
	nobody, viewer := of("nobody"), of("viewer")
	session := s.store.View().Session("r").ID
	for i, a := range asks {
		for _, headers := range [][]string{
			nil, {"Idempotency-Key", fmt.Sprint("i", i)}, {protocol.HeaderSession, session}, {protocol.HeaderPeer, peer, protocol.HeaderPeerKey, "wrong"},
		} {
			renews := a.method == "PUT" && (strings.HasPrefix(a.path, "/locks") || strings.HasPrefix(a.path, "/peers"))
			if slices.Contains(headers, "Idempotency-Key") && (a.method == "GET" || renews) {
				continue
			}
			do := func(room, text string) reply {
				return s.do(a.method, "/v1/rooms/"+room+a.path, a.body, append(headers, "Authorization", "Bearer "+text)...)
			}
			used, unused := do("r", nobody), do("unused", nobody)
			if used.body != unused.body || headers == nil && used.status != 403 {
				t.Errorf("%v with %v:\n%s\n%s", a, headers, used.body, unused.body)
			}
			if !a.viewerMay && used.status == 403 && len(headers) < 4 {
				do("unused", viewer).refused(wire.Forbidden)
			}
		}
	}
	for _, room := range []string{"r", "unused"} {
		s.sockets().dial(room).fails(wire.Forbidden, "hello",
			fmt.Sprintf(`"v":1,"token":%q,"resume":{"session":%q,"peer":"pzzz","key":"wrong"}`, nobody, session))
	}
}

// Writes that a policy refuses must not use up the rate for the caller's allowed writes.
func TestG12_Regression_ForbiddenWritesDoNotCount(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testG12_Regression_ForbiddenWritesDoNotCount)
}

func testG12_Regression_ForbiddenWritesDoNotCount(t *testing.T) {
	keys := newKeyFile(t)
	cfg := new(testClock).of(unhurried())
	cfg.Auth, cfg.TokenWritesBurst = keys.Verifier, 2
	s := newTestServer(t, cfg)
	s.setPolicy(keys, `{"roles":{"guest":{"join":true,"write":["mine",{"key":"k","while":{"open":true}}],
		"lock":{"while":{"open":true}}}}}`)
	c, ada := s.sockets().join("r", keys.hello("ada", "guest")), keys.as("ada", "guest")
	for range 110 { // also more than the peer's bucket holds
		for _, key := range []string{"k", "never"} {
			c.fails(wire.Forbidden, "put", `"value":1,"key":"`+key+`"`)
			s.do("PUT", "/v1/rooms/r/stores/default/keys/"+key, "1", ada...).refused(wire.Forbidden)
		}
		c.fails(wire.Forbidden, "acquire", `"key":"k"`)
	}
	c.must(nil, "put", `"key":"mine","value":1`)
	// A flood of those that only the log can refuse is still stopped.
	for range limit.RefundQuota.Burst {
		c.do("put", `"key":"k","value":1`)
	}
	c.fails(wire.RateLimited, "put", `"key":"k","value":1`)
}

// Programs written for the release 41fff5e close rooms with a policy that has no rights.
func TestRegression_AnEmptyPolicyClosesItsRooms(t *testing.T) {
	memnet.Bubble(t, testRegression_AnEmptyPolicyClosesItsRooms)
}

func testRegression_AnEmptyPolicyClosesItsRooms(t *testing.T) {
	s, keys := newGuarded(t)
	for _, policy := range []string{
		`{"roles":{}}`, `{"roles":{"host":{},"guest":{}}}`, `{"roles":{},"limits":{"rooms":1}}`,
	} {
		s.setPolicy(keys, policy)
		s.do("PUT", keys0, "1", keys.as("ada", "host")...).refused(wire.Forbidden)
		check := admin.CheckPolicyText(policy)
		if check.Problem != nil || len(check.Warnings) != 1 || !strings.Contains(check.Warnings[0].Text, "no role has") {
			t.Errorf("%s: got %+v, want only a warning", policy, check)
		}
	}
	for _, policy := range []string{`{"roles":null}`, `{}`} {
		if d := s.do("PUT", "/v1/policy?rooms=*", policy, keys.operator()...).refused(wire.BadRequest); d["field"] != "roles" {
			t.Errorf("%s: got %v", policy, d)
		}
	}
}

// An empty value must not count as a missing one, which would mean: always, all, or anybody.
func TestEmptyValuesAreRefused(t *testing.T) { memnet.Bubble(t, testEmptyValuesAreRefused) }

func testEmptyValuesAreRefused(t *testing.T) {
	s := newTestServer(t, Config{})
	s.furnish()
	for _, ask := range [][]string{
		{"PUT", "/v1/policy?rooms=*", ""},
		{"DELETE", "/v1/policy?rooms=", ""},
		{"DELETE", "/v1/policy?rooms=*", "", "If-Match", ""},
		{"POST", "/v1/policy/revoke", `{"user":""}`},
		{"POST", "/v1/cluster/transfer", `{"to":""}`},
		{"PUT", keys0, ""},
		{"PUT", keys0, "1", "If-Match", ""},
		{"PUT", keys0, "1", "If-None-Match", ""},
		{"PUT", keys0, "1", "Idempotency-Key", ""},
		{"PUT", keys0, "1", protocol.HeaderSession, ""},
		{"PUT", keys0 + "?fence=", "1"},
		{"PUT", keys0 + "?ttl_ms=", "1"},
		{"PUT", keys0 + "?bind=", "1"},
		{"PATCH", keys0, "{}"},
		{"PUT", "/v1/rooms/r/stores/default", ""},
		{"PUT", "/v1/rooms/r/stores/default", " \n"},
		{"POST", "/v1/rooms/r/txn", `{"if":[{"session":""}],"then":[]}`},
		{"POST", "/v1/rooms/r/txn", `{"then":[{"do":"put","key":"k","value":1,"if":{}}]}`},
		{"POST", "/v1/rooms/r/txn", `{"then":[{"do":"delete","key":""}]}`},
		{"POST", "/v1/rooms/r/messages", `{"topic":"t","data":1,"to":{"peers":[]}}`},
		{"POST", "/v1/rooms/r/locks/default/k", `{"ttl_ms":1000,"owner":""}`},
		{"GET", "/v1/rooms/r/locks/default/held?fence=1&owner=", ""},
	} {
		if got := s.do(ask[0], ask[1], ask[2], ask[3:]...); got.status != 400 {
			t.Errorf("%q: got %d %s", ask, got.status, got.body)
		}
	}
}

// A token that was signed right after the answer had the same second as those that were revoked.
func TestRegression_RevokeAnswersInALaterSecond(t *testing.T) {
	memnet.Bubble(t, testRegression_RevokeAnswersInALaterSecond)
}

func testRegression_RevokeAnswersInALaterSecond(t *testing.T) {
	s, keys := newGuarded(t)
	operator := keys.operator()
	before := time.Now().Unix()
	s.do("POST", "/v1/policy/revoke", `{"user":"ada"}`, operator...).want(200)
	if time.Now().Unix() == before {
		t.Error("a token that is signed now would be refused")
	}
}

// With an address share of 100, one backend can use a whole limit. A share that is full shows in the metrics.
func TestRegression_TheShareOfABackend(t *testing.T) {
	memnet.Bubble(t, testRegression_TheShareOfABackend)
}

func testRegression_TheShareOfABackend(t *testing.T) {
	for share, status := range map[int]int{25: wire.Codes[wire.LimitExceeded].Status, 100: 201} {
		s := newTestServer(t, Config{AddressShare: share})
		s.do("PUT", "/v1/cluster/limits", `{"peers":4}`).want(200)
		s.do("POST", "/v1/rooms/r/peers", `{"ttl_ms":60000}`).want(201)
		s.do("POST", "/v1/rooms/r/peers", `{"ttl_ms":60000}`).want(status)
		full := strings.Contains(s.do("GET", "/metrics", "").body, `conclave_caller_share_ratio{limit="peers"} 1`)
		if full != (share == 25) {
			t.Errorf("with %d %%: the share is shown as full: %v", share, full)
		}
	}
}
