package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

// awaitJSON reads a route until its response is as wanted. The records are made on a goroutine of their own.
func awaitJSON[T any](s *testServer, path string, headers []string, ok func(T) bool) (got T) {
	s.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		var now T
		body := s.do("GET", path, "", headers...).want(200).body
		if err := json.Unmarshal([]byte(body), &now); err != nil {
			s.t.Fatal(err)
		}
		if ok(now) {
			return now
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("%s: %s", path, body)
		}
	}
}

func TestRefusals_NameTheUserAndTheLineOfThePolicy(t *testing.T) {
	memnet.Bubble(t, testRefusals_NameTheUserAndTheLineOfThePolicy)
}

func testRefusals_NameTheUserAndTheLineOfThePolicy(t *testing.T) {
	s, keys := newGuarded(t)
	s.setPolicy(keys, `{"roles":{"guest":{"join":true,"read":"seat","create":["seat",
		{"key":"vote/$user","while":{"open":true}},{"key":"mood","value":{"type":"number"}}]}}}`)
	ada := s.sockets().join("r", keys.hello("ada", "guest")+`,"name":"Ada"`)
	ada.must(nil, "put", `"key":"seat","value":"ada"`)
	for range 3 {
		ada.fails(wire.Forbidden, "put", `"key":"vote/ada","value":"secret"`)
	}
	ada.fails(wire.Forbidden, "put", `"key":"mood","value":"secret"`)
	ada.fails(wire.Forbidden, "send", `"topic":"chat","data":"secret"`)
	s.do("PUT", "/v1/rooms/r/stores/default/keys/seat", `"secret"`, append(keys.as("bob", "guest"), "If-None-Match", "*")...)
	s.do("DELETE", "/v1/rooms/r", "", keys.operator()...).want(200)

	all := awaitJSON(s, "/v1/rooms/r/refusals", keys.operator(), func(r wire.RefusedWrites) bool { return len(r.Refusals) == 4 })
	for i, want := range []string{
		"3 ada Ada guest put vote/ada forbidden: roles.guest.create[1] would allow this, but its condition does not hold: open is not true",
		"1 ada Ada guest put mood forbidden: roles.guest.create[2] would allow this, but not with this value: " +
			"it has the wrong type",
		"1 ada Ada guest send chat forbidden: no line of roles.guest allows send here",
		"1 bob  guest put seat conflict: ",
	} {
		r := all.Refusals[i]
		if got := fmt.Sprint(r.Count, " ", r.User, " ", r.Name, " ", r.Role, " ", r.Do, " ", r.Key+r.Topic, " ", r.Code, ": ", r.Why); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	if strings.Contains(fmt.Sprint(all), "secret") {
		t.Errorf("a value is kept: %+v", all)
	}
}

func TestSessions_TellWhenWhyWhoAndWhatTheWebhooksAnswered(t *testing.T) {
	memnet.Bubble(t, testSessions_TellWhenWhyWhoAndWhatTheWebhooksAnswered)
}

func testSessions_TellWhenWhyWhoAndWhatTheWebhooksAnswered(t *testing.T) {
	s, keys := newGuarded(t)
	takes, _ := taking(t, "")
	s.do("PUT", "/v1/webhooks/takes", takes, keys.operator()...).want(200)
	fails := receiver(t, "", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
	s.do("PUT", "/v1/webhooks/fails", fails, keys.operator()...).want(200)
	s.deliver()
	sockets := s.sockets()
	sockets.join("r", keys.hello("bob", "guest"))
	sockets.join("r", keys.hello("ada", "guest")).must(nil, "leave", "")
	find := func(query string, want int) []wire.SessionRecord {
		t.Helper()
		return awaitJSON(s, "/v1/sessions?"+query, keys.operator(), func(f wire.Sessions) bool { return len(f.Sessions) == want }).Sessions
	}
	if ada, bob := find("user=ada", 1)[0], find("user=bob", 1)[0]; ada.Present || !bob.Present || ada.EndedAt != "" {
		t.Errorf("ada has left and bob is there: %+v, %+v", ada, bob)
	}
	find("", 0)

	s.do("DELETE", "/v1/rooms/r", "", keys.operator()...).want(200)
	got := awaitJSON(s, "/v1/sessions?room=r", keys.operator(), func(f wire.Sessions) bool {
		return len(f.Sessions) == 1 && len(f.Sessions[0].Webhooks) == 2 && f.Sessions[0].Webhooks[0].Last != nil &&
			f.Sessions[0].Webhooks[1].State == "delivered"
	}).Sessions[0]
	if failing := got.Webhooks[0]; got.Reason != "ended" || got.EndedBy != "eve" || len(got.Users) != 2 ||
		got.Users[0].User != "ada" || failing.State != "waiting" || failing.Last.Status != http.StatusBadGateway {
		t.Errorf("got %+v", got)
	}
	find("user=ada", 1)
	find("user=cy", 0)
	find("contains=x", 0)
	otherTenant := keys.token(token.Claims{User: "app", Role: "server", Rooms: []string{"other*"}})
	if body := s.do("GET", "/v1/sessions?user=ada", "", "Authorization", "Bearer "+otherTenant).want(200).body; strings.Contains(body, `"r"`) {
		t.Errorf("another tenant sees %s", body)
	}
	s.store.advance(25 * time.Hour)
	s.do("PUT", "/v1/rooms/later", "{}", keys.operator()...).want(201)
	find("", 0)
}

func TestHTTP_SpeaksTheSamplesOfRecentRecords(t *testing.T) {
	memnet.Bubble(t, testHTTP_SpeaksTheSamplesOfRecentRecords)
}

func testHTTP_SpeaksTheSamplesOfRecentRecords(t *testing.T) {
	x := &exchanges{s: newTestServer(t, Config{wall: wallStart.UnixMilli})}
	room := x.openStudio()
	x.s.do("POST", room+"/peers", `{"name":"Ada","ref":"u7","ttl_ms":60000}`).want(201)
	x.s.do("PUT", room+"/stores/default/keys/seat?if_version=1", `1`).refused(wire.Conflict)
	x.s.do("DELETE", room, "").want(200)
	awaitJSON(x.s, "/v1/sessions", nil, func(f wire.Sessions) bool { return len(f.Sessions) == 1 })
	x.ask("GET", room+"/refusals", "").want(200)
	x.ask("GET", "/v1/sessions?room="+sampleRoom, "").want(200)
	compareSamples(t, "http_recent.json", x.list)
}

func TestRefusals_IncludeAReleaseOverASocket(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, keys := newGuarded(t)
		s.setPolicy(keys, `{"roles":{"guest":{"join":true,"lock":"pen"}}}`)
		ada := s.sockets().join("r", keys.hello("ada", "guest"))
		ada.fails(wire.NotHolder, "release", `"key":"pen","fence":1`)
		all := awaitJSON(s, "/v1/rooms/r/refusals", keys.operator(), func(r wire.RefusedWrites) bool { return len(r.Refusals) > 0 })
		r := all.Refusals[0]
		if got := fmt.Sprint(r.Count, " ", r.User, " ", r.Do, " ", r.Key, " ", r.Code); got != "1 ada release pen not_holder" {
			t.Errorf("got %s", got)
		}
	})
}
