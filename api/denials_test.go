package api

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

func lengthOf(t *testing.T, from, until string) time.Duration {
	t.Helper()
	a, errA := time.Parse(time.RFC3339, from)
	b, errB := time.Parse(time.RFC3339, until)
	if errA != nil || errB != nil {
		t.Fatalf("from %q until %q", from, until)
	}
	return b.Sub(a).Round(time.Minute)
}

func TestRevocations_AreListedWhileInForce(t *testing.T) {
	memnet.Bubble(t, testRevocations_AreListedWhileInForce)
}

func testRevocations_AreListedWhileInForce(t *testing.T) {
	s, keys := newGuarded(t)
	list := func() []wire.Revocation {
		var got wire.Revocations
		decodeInto(t, s.do("GET", "/v1/policy/revocations", "", keys.operator()...).want(200).body, &got)
		return got.Revocations
	}
	for _, body := range []string{
		`{"user":"mal ","for_ms":120000}`, `{"user":"bob"}`, `{"key":"APIcall","leaked":true,"force":true}`,
	} {
		s.do("POST", "/v1/policy/revoke", body, keys.operator()...).want(200)
	}
	leaked, got := wire.Revocation{Key: "APIcall", Leaked: true}, list()
	if len(got) != 3 || got[0] != leaked || got[1].User != "bob" || got[2].User != "mal " ||
		lengthOf(t, got[1].At, got[1].Until) != 24*time.Hour || lengthOf(t, got[2].At, got[2].Until) != 2*time.Minute {
		t.Fatalf("got %+v", got)
	}
	s.store.advance(3 * time.Minute)
	s.do("POST", "/v1/policy/unrevoke", `{"user":"bob"}`, keys.operator()...).want(200)
	if diff := cmp.Diff([]wire.Revocation{leaked}, list()); diff != "" {
		t.Errorf("after one has ended and one was undone (-want +got):\n%s", diff)
	}
}

func TestRevoke_RefusesAnUnknownKeyAndTellsTheEnd(t *testing.T) {
	memnet.Bubble(t, testRevoke_RefusesAnUnknownKeyAndTellsTheEnd)
}

func testRevoke_RefusesAnUnknownKeyAndTellsTheEnd(t *testing.T) {
	s, keys := newGuarded(t)
	const route = "/v1/policy/revoke"
	revoke := func(body string) (got wire.Revoked) {
		decodeInto(t, s.do("POST", route, body, keys.operator()...).want(200).body, &got)
		return got
	}
	s.do("POST", route, `{"key":"acm"}`, keys.as("eve", "host")...).refused("forbidden")
	for _, body := range []string{`{"key":"acm"}`, `{"key":"acm","leaked":true}`, `{"user":"bob","force":true}`} {
		s.do("POST", route, body, keys.operator()...).refused("bad_request")
	}
	if made := s.store.View().Revocations(); len(made) > 0 {
		t.Fatalf("refused requests have revoked %+v", made)
	}
	revoke(`{"key":"acm","leaked":true,"force":true}`)
	if got := revoke(`{"key":"acm","force":true}`); !got.Leaked || got.Until != "" {
		t.Errorf("a key that is revoked for good: got %+v", got)
	}
	day, hour := revoke(`{"user":"bob"}`), revoke(`{"user":"bob","for_ms":3600000}`)
	if lengthOf(t, day.Until, hour.Until) != 0 {
		t.Errorf("a shorter revocation says that it ends at %s, want %s", hour.Until, day.Until)
	}
}

func TestBans_AreListedWithTheirEnd(t *testing.T) { memnet.Bubble(t, testBans_AreListedWithTheirEnd) }

func testBans_AreListedWithTheirEnd(t *testing.T) {
	s := newTestServer(t, Config{})
	list := func(room string) []wire.Ban {
		var got wire.Bans
		decodeInto(t, s.do("GET", "/v1/rooms/"+room+"/barred", "").want(200).body, &got)
		return got.Barred
	}
	var board wire.Room
	s.do("PUT", "/v1/rooms/call", "{}").want(201)
	decodeInto(t, s.do("PUT", "/v1/rooms/board", `{"lasting":true}`).want(201).body, &board)
	s.bar("call", "cy")
	s.bar("call", "bob")
	s.bar("board", "bob")
	if diff := cmp.Diff([]wire.Ban{{User: "bob"}, {User: "cy"}}, list("call")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if got := list("board"); len(got) != 1 || lengthOf(t, board.StartedAt, got[0].Until) != 24*time.Hour {
		t.Errorf("in a persistent room: %+v", got)
	}
	s.do("DELETE", "/v1/rooms/board/barred/bob", "").want(200)
	if got := list("board"); len(got) != 0 {
		t.Errorf("after the ban was lifted: %+v", got)
	}
}
