package api

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"conclave/access/token"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

func answerAs[T any](t *testing.T, r reply) (answer T) {
	t.Helper()
	if err := json.Unmarshal([]byte(r.want(200).body), &answer); err != nil {
		t.Fatal(err)
	}
	return answer
}

func TestHTTP_SpeaksTheSamplesOfInspection(t *testing.T) {
	memnet.Bubble(t, testHTTP_SpeaksTheSamplesOfInspection)
}

func testHTTP_SpeaksTheSamplesOfInspection(t *testing.T) {
	x := &exchanges{s: newTestServer(t, Config{wall: wallStart.UnixMilli})}
	x.ask("GET", "/v1/cluster/top", "").want(200)
	room := x.openStudio()
	x.ask("PUT", room+"/stores/default/keys/k", "1").want(201)
	x.ask("DELETE", room+"/stores/default/keys/k", "").want(200)
	x.ask("GET", room+"/history?key=k", "").want(200)
	x.ask("GET", room+"/history?limit=1", "").want(200)
	x.ask("GET", "/v1/rooms?sort=writes", "").want(200)
	compareSamples(t, "http_inspection.json", x.list)
}

func TestHistory_PagesAndWhatIsForgotten(t *testing.T) {
	memnet.Bubble(t, testHistory_PagesAndWhatIsForgotten)
}

func testHistory_PagesAndWhatIsForgotten(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	s.do("PUT", "/v1/rooms/r/stores/other/keys/a", "0").want(201)
	s.do("PATCH", "/v1/rooms/r/stores/default", `{"set":{"a":1,"b":2}}`).want(200)
	s.do("PUT", "/v1/rooms/r/stores/default/keys/a", "3").want(200)
	for query, want := range map[string]string{
		"": "0123 0", "key=a": "13 0", "store=other": "0 0", "limit=2": "123 3", "before=3": "0 0", "key=b&limit=1": "2 0",
	} {
		h, got := answerAs[wire.History](t, s.do("GET", "/v1/rooms/r/history?"+query, "")), ""
		for _, e := range h.Events {
			got += string(e.Value)
		}
		if got = fmt.Sprint(got, " ", h.Next); got != want || !h.Whole {
			t.Errorf("%s: got %s, want %s; whole: %v", query, got, want, h.Whole)
		}
	}
	for i := range 20 {
		s.sockets().put("r", "large", fmt.Sprintf(`"%060000d"`, i))
	}
	if h := answerAs[wire.History](t, s.do("GET", "/v1/rooms/r/history?key=a", "")); h.Whole || len(h.Events) > 0 {
		t.Errorf("after a megabyte: %+v", h)
	}
}

func TestRooms_SortedByFigures(t *testing.T) { memnet.Bubble(t, testRooms_SortedByFigures) }

func testRooms_SortedByFigures(t *testing.T) {
	var later atomic.Int64
	s := newTestServer(t, Config{wall: func() int64 { return wallStart.UnixMilli() + later.Load() }})
	for i, room := range []string{"a", "b", "c", "d", "e"} {
		s.open(room)
		for j := range i + 1 {
			s.sockets().put(room, "k", strings.Repeat(fmt.Sprint(j+1), 9-i))
		}
	}
	for _, step := range []struct {
		later       int64
		order, want string
	}{{0, "bytes", "a10,2 b9,3 "}, {50_000, "writes", "e6,6 d7,5 "}, {60_000, "writes", "a10,0 b9,0 "}} {
		later.Store(step.later)
		got := ""
		for _, r := range answerAs[wire.Rooms](t, s.do("GET", "/v1/rooms?limit=2&sort="+step.order, "")).Rooms {
			got += fmt.Sprintf("%s%d,%d ", r.Room, *r.Bytes, *r.Writes)
		}
		if got != step.want {
			t.Errorf("%+v: got %s", step, got)
		}
	}
	s.do("GET", "/v1/rooms?sort=bytes&after=a", "").refused(wire.BadRequest)
}

func TestG13_OperatorsSeeWho(t *testing.T) { memnet.Bubble(t, testG13_OperatorsSeeWho) }

func testG13_OperatorsSeeWho(t *testing.T) {
	s, keys := newGuarded(t)
	operator := []string{"Authorization", "Bearer " + keys.token(token.Claims{User: "olga", Role: "operator"})}
	s.sockets().join("r", keys.hello("ada", "guest")).must(nil, "put", `"key":"k","value":1`)
	s.do("POST", locks+"pen", `{"owner":"the-secret","ttl_ms":60000}`, keys.as("ada", "guest")...).want(200)
	s.do("GET", "/v1/rooms/r/locks?who=true", "", keys.as("eve", "host")...).refused(wire.Forbidden)
	got := string(s.do("GET", "/v1/rooms/r/locks?who=true", "", operator...).want(200).body)
	if !strings.Contains(got, `"user":"ada"`) || strings.Contains(got, "the-secret") {
		t.Errorf("got %s, want the user and not the owner's name", got)
	}
	users := answerAs[wire.Top](t, s.do("GET", "/v1/cluster/top", "", operator...)).Users
	if len(users) != 1 || users[0].Name != "ada" || users[0].Writes != 2 || users[0].Sockets != 1 {
		t.Errorf("got %+v, want ada with two writes and a socket", users)
	}
}

func TestG13_TheSecretForMonitoringOpensNothingElse(t *testing.T) {
	memnet.Bubble(t, testG13_TheSecretForMonitoringOpensNothingElse)
}

func testG13_TheSecretForMonitoringOpensNothingElse(t *testing.T) {
	s := newTestServer(t, Config{Auth: strict{}, MonitorSecrets: []string{"old", "new"}})
	s.store.reasons = []string{"a reason"}
	for route, rule := range routeRules {
		method, path, _ := strings.Cut(route, " ")
		if len(rule.who) == 0 {
			continue
		}
		want := 401
		if slices.Contains([]string{"/metrics", "/v1/cluster", "/v1/cluster/charts", "/v1/caller"}, path) {
			want = 200
			s.do(method, path, "", "Authorization", "Bearer ne").want(401)
		}
		s.do(method, strings.ReplaceAll(path, ":", ""), rule.body, "Authorization", "Bearer new").want(want)
	}
	for secret, want := range map[string]int{"old": 1, "wrong": 0} {
		got := s.do("GET", "/readyz", "", "Authorization", "Bearer "+secret).members()["reasons"].([]any)
		if len(got) != want {
			t.Errorf("with the %s secret: %v", secret, got)
		}
	}
}
