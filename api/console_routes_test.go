package api

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"conclave/access/token"
	"conclave/api/internal/admin"
	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
	"conclave/api/internal/rooms"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestHTTP_SpeaksTheSamplesOfTheConsole(t *testing.T) {
	memnet.Bubble(t, testHTTP_SpeaksTheSamplesOfTheConsole)
}

func testHTTP_SpeaksTheSamplesOfTheConsole(t *testing.T) {
	x := &exchanges{s: newTestServer(t, Config{wall: wallStart.UnixMilli})}
	x.ask("GET", "/v1/caller", "").want(200)
	x.ask("GET", "/v1/cluster/charts", "").want(200)
	room := x.openStudio()
	x.ask("PUT", room+"/stores/default/keys/k", "1").want(201)
	x.ask("PUT", room+"/stores/default/keys/k", "2", "Conclave-Audit", "ticket 7").want(200)
	x.ask("POST", room+"/locks/default/stage", `{"owner":"me","ttl_ms":60000}`).want(200)
	x.ask("GET", room+"/history?all=true&limit=2", "").want(200)
	x.ask("GET", "/v1/rooms?sort=bytes&contains=TUD&offset=0", "").want(200)
	x.ask("GET", "/v1/policy/default", "").want(200)
	x.ask("POST", "/v1/policy/check", `{"text":"roles:\n  guest:\n    read: all\n    write: [a, b]\n"}`).want(200)
	x.ask("POST", "/v1/policy/check", `{"text":"roles:\n  guest:\n    raed: true\n"}`).want(200)
	memory := regexp.MustCompile(`,"memory_bytes":\d+`)
	charts := &x.list[1].Response.Body
	*charts = memory.ReplaceAll(*charts, nil)
	compareSamples(t, "http_console.json", x.list)
}

func TestHistory_AllEvents(t *testing.T) { memnet.Bubble(t, testHistory_AllEvents) }

func testHistory_AllEvents(t *testing.T) {
	s, keys := newGuarded(t)
	eve := keys.as("eve", "operator")
	ada := s.sockets().join("r", keys.hello("ada", "guest"))
	ada.must(nil, "put", `"key":"k","value":1`)
	ada.must(nil, "put", `"key":"k","value":2`)
	ada.must(nil, "delete", `"key":"k"`)
	ada.must(nil, "put", `"key":"k","value":3`)
	ada.must(nil, "send", `"topic":"all","data":1`)
	ada.must(nil, "send", `"topic":"private","data":1,"to":{"roles":["host"]}`)
	s.do("POST", locks+"pen", `{"owner":"the-secret","ttl_ms":60000}`, keys.as("bob", "guest")...).want(200)
	s.do("DELETE", locks+"pen?break", "", eve...).want(200)
	r := s.do("GET", "/v1/rooms/r/history?all=true", "", eve...)
	var got []string
	for _, e := range answerAs[wire.History](t, r).Events {
		by := e.By
		if by == nil {
			by = e.From
		}
		if e.At == "" {
			t.Errorf("%+v has no time", e)
		}
		got = append(got, fmt.Sprintf("%s: %s %s%s%s %s>%s",
			by.User, e.Type, e.State, e.Topic, e.User, string(e.Previous), string(e.Value)))
	}
	want := []string{
		"ada: session started >", "ada: peer joined >", "ada: put  >1", "ada: put  1>2", "ada: delete  2>",
		"ada: put  >3", "ada: message all >", "bob: lock acquiredbob >", "eve: lock brokenbob >",
	}
	if diff := cmp.Diff(want, got); diff != "" || strings.Contains(r.body, "the-secret") {
		t.Errorf("%s\n%s", diff, r.body)
	}
	last := answerAs[wire.History](t, s.do("GET", "/v1/rooms/r/history?all=true&key=k&limit=2", "", eve...))
	if len(last.Events) != 2 || string(last.Events[0].Previous) != "2" {
		t.Errorf("the value before comes from an earlier page: got %+v", last)
	}
	for i := range 20 {
		ada.must(nil, "put", fmt.Sprintf(`"key":"large","value":"%060000d"`, i))
	}
	h := answerAs[wire.History](t, s.do("GET", "/v1/rooms/r/history?all=true", "", eve...))
	if h.Whole || h.Forgotten == 0 || h.Next == 0 || len(h.Events) > 10 {
		t.Errorf("after a megabyte: %d events, next %d, forgotten %d", len(h.Events), h.Next, h.Forgotten)
	}
}

func TestG13_OperatorsSeeTheNodeOfAPeerAndTheTimeOfALease(t *testing.T) {
	memnet.Bubble(t, testG13_OperatorsSeeTheNodeOfAPeerAndTheTimeOfALease)
}

func testG13_OperatorsSeeTheNodeOfAPeerAndTheTimeOfALease(t *testing.T) {
	s, keys := newGuarded(t)
	ada := s.sockets().join("r", keys.hello("ada", "guest"))
	ada.must(nil, "acquire", `"key":"pen","ttl_ms":60000`)
	for _, path := range []string{"/v1/rooms/r/peers", "/v1/rooms/r/peers/" + ada.hello.Peer} {
		s.do("GET", path+"?who=true", "", keys.as("bob", "host")...).refused(wire.Forbidden)
		for query, want := range map[string]bool{"": false, "?who=true": true} {
			got := s.do("GET", path+query, "", keys.as("eve", "operator")...).want(200).body
			if strings.Contains(got, `"node":"`+testNode+`"`) != want {
				t.Errorf("%s%s: got %s", path, query, got)
			}
		}
	}
	held := answerAs[wire.Locks](t, s.do("GET", "/v1/rooms/r/locks?who=true", "", keys.as("eve", "operator")...))
	if got := held.Locks[0].Holders[0].TTLMs; got != 60_000 {
		t.Errorf("got a lease of %d ms", got)
	}
}

func TestRooms_PagesByPosition(t *testing.T) { memnet.Bubble(t, testRooms_PagesByPosition) }

func testRooms_PagesByPosition(t *testing.T) {
	var clock, wall atomic.Int64
	keys := newKeyFile(t)
	s := newTestServer(t, Config{
		Auth: keys.Verifier, clock: func() time.Duration { return time.Duration(clock.Load()) },
		wall: func() int64 { return wallStart.UnixMilli() + wall.Load() },
	})
	as := func(rooms ...string) []string {
		return []string{"Authorization", "Bearer " + keys.token(token.Claims{User: "app", Role: "server", Rooms: rooms})}
	}
	put := func(room, value string) {
		s.do("PUT", "/v1/rooms/"+room+"/stores/default/keys/k?open_ms=600000", value, as("*")...)
	}
	want := func(query, want string, rooms ...string) {
		t.Helper()
		if rooms == nil {
			rooms = []string{"*"}
		}
		list := answerAs[wire.Rooms](t, s.do("GET", "/v1/rooms?"+query, "", as(rooms...)...))
		got := fmt.Sprint(*list.Total, ":")
		for _, r := range list.Rooms {
			got += " " + r.Room
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	for room, value := range map[string]string{"a:One": "1", "a:two": "333", "b:one": "22", "b:none": "22"} {
		put(room, value)
	}
	want("offset=0", "4: a:One a:two b:none b:one")
	want("sort=bytes&offset=1&limit=2", "4: b:none b:one")
	want("sort=bytes&offset=9", "4:")
	want("sort=bytes&contains=oNe&offset=1", "3: b:one a:One")
	want("contains=one&prefix=b:&limit=1", "2: b:none")
	want("sort=bytes&offset=0", "2: a:two a:One", "a:*")
	s.do("GET", "/v1/rooms?offset=0&after=a", "", as("*")...).refused(wire.BadRequest)

	want("sort=bytes&contains=c", "0:")
	put("c", "4444")
	s.do("DELETE", "/v1/rooms/a:two", "", as("*")...).want(200)
	want("sort=bytes&offset=0", "4: b:none b:one a:One") // the old order, without what has ended
	clock.Add(int64(rooms.RankEvery))
	want("sort=bytes&offset=0", "4: c b:none b:one a:One")
	want("sort=bytes&contains=c", "1: c")

	for range 2 { // the other rooms have been silent since before the last point of the charts
		s.metrics.Chart.Add(s.metrics.Read(wallStart))
	}
	put("b:one", "1")
	want("sort=writes&offset=0&limit=1", "4: b:one")
	clock.Add(int64(rooms.RankEvery))
	wall.Add(70_000)
	want("sort=writes&offset=0&limit=1", "4: a:One") // without a new revision
}

func TestRanking_IsNotMadeAgainWhileNothingHappens(t *testing.T) {
	memnet.Bubble(t, testRanking_IsNotMadeAgainWhileNothingHappens)
}

func testRanking_IsNotMadeAgainWhileNothingHappens(t *testing.T) {
	var clock atomic.Int64
	s := newTestServer(t, Config{clock: func() time.Duration { return time.Duration(clock.Load()) }})
	s.open("r")
	first := s.rooms.Ranked(s.store.View(), "bytes", rooms.NameFilter{Contains: "r"})
	clock.Add(int64(10 * rooms.RankEvery))
	if again := s.rooms.Ranked(s.store.View(), "bytes", rooms.NameFilter{Contains: "r"}); &again[0] != &first[0] {
		t.Error("the rooms were sorted or searched again")
	}
}

func TestCharts_APointForEachMinute(t *testing.T) {
	memnet.Bubble(t, testCharts_APointForEachMinute)
}

func testCharts_APointForEachMinute(t *testing.T) {
	s := newTestServer(t, Config{wall: wallStart.UnixMilli})
	s.open("r")
	s.do("GET", "/v1/rooms/r", "").want(200)
	if p := s.metrics.Chart.UpTo(s.metrics.Read(wallStart))[0]; p.WriteP99Ms != 0 {
		t.Errorf("without writes: %+v", p)
	}
	c := s.sockets().join("r", "")
	c.must(nil, "put", `"key":"k","value":1`)
	s.do("PUT", keys0, "2").want(200)
	var r metrics.Reading
	waitFor(t, "both writes to be counted", func() bool {
		r = s.metrics.Read(wallStart.Add(time.Second))
		return r.Writes[len(metrics.RequestBuckets)] == 2
	})
	if p := s.metrics.Chart.UpTo(r)[0]; p.WritesPerS < 2 || p.WriteP50Ms <= 0 || p.Sockets != 1 {
		t.Errorf("after two writes in a second: %+v", p)
	}
}

// During an upgrade, nodes get the reports of both versions.
func TestLoadReport_IsReadByBothVersions(t *testing.T) {
	memnet.Bubble(t, testLoadReport_IsReadByBothVersions)
}

func testLoadReport_IsReadByBothVersions(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	report := s.admin.LoadReport()
	var earlier [4]json.RawMessage // how the previous release reads a report, and what it sends
	if err := json.Unmarshal(report, &earlier); err != nil {
		t.Fatal(err)
	}
	for tenants, report := range [][]byte{protocol.Marshal(earlier), report} {
		load, err := admin.LoadIn(report)
		if err != nil || load[metrics.Rooms]["r"] == nil || len(load[metrics.Tenants]) != tenants || admin.ChartIn(report) == nil {
			t.Errorf("%s gives %v, %v", report, load, err)
		}
	}
	if _, err := admin.LoadIn(nil); err == nil || admin.ChartIn(nil) != nil {
		t.Error("a node that did not respond has a report")
	}
}

func TestTestPolicy_AsAPeerOfTheRoom(t *testing.T) {
	memnet.Bubble(t, testTestPolicy_AsAPeerOfTheRoom)
}

func testTestPolicy_AsAPeerOfTheRoom(t *testing.T) {
	s, keys := newGuarded(t)
	s.setPolicy(keys, `{"roles":{"guest":{"join":true,"write":"hand/$user"}}}`)
	bob := s.sockets().join("r", keys.hello("bob", "guest")).hello.Peer
	ask := func(more string) reply {
		return s.do("POST", "/v1/policy/test", `{"room":"r","action":"create",`+more+`}`, keys.operator()...)
	}
	for more, want := range map[string]string{
		`"key":"hand/bob","as_peer":"` + bob + `"`: "roles.guest.write",
		`"key":"hand/ada","as_peer":"` + bob + `"`: "",
		`"key":"hand/bob","as_peer":"p99"`:         "",
	} {
		if got := answerAs[wire.PolicyTest](t, ask(more)); got.Line != want || got.Allowed != (want != "") {
			t.Errorf("%s: got %+v", more, got)
		}
	}
	ask(`"as_peer":"p1","role":"host"`).refused(wire.BadRequest)
}

func TestCluster_AStaleStatusIsSharedWhileAllIsWell(t *testing.T) {
	memnet.Bubble(t, testCluster_AStaleStatusIsSharedWhileAllIsWell)
}

func testCluster_AStaleStatusIsSharedWhileAllIsWell(t *testing.T) {
	var clock atomic.Int64
	s := newTestServer(t, Config{clock: func() time.Duration { return time.Duration(clock.Load()) }})
	want := func(when, query string, asks bool) wire.Cluster {
		t.Helper()
		before := s.store.leaderAsked.Load()
		status := answerAs[wire.Cluster](t, s.do("GET", "/v1/cluster?advice=true"+query, ""))
		if got := s.store.leaderAsked.Load() > before; got != asks {
			t.Errorf("%s: the other nodes were asked: %v", when, got)
		}
		return status
	}
	const stale = "&consistency=stale"
	want("at first", stale, true)
	want("again", stale, false)
	want("without the parameter", "", true)
	clock.Add(int64(admin.StatusShared))
	want("later", stale, true)
	if err := s.store.Demote(t.Context(), "n3", 0); err != nil {
		t.Fatal(err)
	}
	want("after a change of members", stale, true)
	s.store.loseLeader(time.Now())
	want("after the loss of the leader", stale, true)
	if advice := want("without a leader", stale, true).Advice; !strings.Contains(fmt.Sprint(advice), "No leader") {
		t.Errorf("without a leader, the advice is %q", advice)
	}
}
