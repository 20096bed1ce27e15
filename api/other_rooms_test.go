package api

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"conclave/access/token"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

const moveToGame = `{"then":[{"do":"delete","key":"waiting"},{"do":"put","room":"game/7","key":"white","value":"ada"}]}`

func (f *keyFile) serverOf(rooms ...string) []string {
	return []string{"Authorization", "Bearer " + f.token(token.Claims{User: "app", Role: "server", Rooms: rooms})}
}

func TestG17_EachResultHasTheRevisionOfItsKey(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		s.open("r")
		s.open("a")
		s.open("b")
		s.do("PUT", keys+"gone", "1")
		same := s.do("PUT", "/v1/rooms/b/stores/default/keys/same", "5").number("rev")
		body := `{"then":[{"do":"put","room":"a","key":"x","value":1},{"do":"add","room":"r","key":"n","by":2},
			{"do":"merge","room":"a","set":{"y":1}},{"do":"delete","key":"gone"},{"do":"add","room":"b","key":"same","by":0},
			{"do":"get","room":"nowhere","key":"x"}]}`
		want := fmt.Sprintf(`{"applied":true,"rev":%[2]d,"results":[{"version":1,"rev":%[1]d},`+
			`{"value":2,"version":1,"rev":%[2]d},{"rev":%[1]d},{"existed":true,"rev":0},`+
			`{"value":5,"version":1,"rev":%[3]d},{"entry":null}]}`, same+1, same+2, same)
		for range 2 {
			got := s.do("POST", "/v1/rooms/r/txn", body, "Idempotency-Key", "once").want(200).body
			if strings.TrimSpace(got) != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		}
		s.do("PUT", "/v1/rooms/a/stores/default/keys/x", "2", "If-Match", fmt.Sprintf(`"%d"`, same+1)).want(200)
	})
}

func TestOtherRooms_TheErrorNamesTheRoom(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		s.open("r")
		refused := s.do("POST", "/v1/rooms/r/txn", moveToGame)
		if d := refused.refused(wire.NoSession); d["room"] != "game/7" || !strings.Contains(refused.body, "for this room") {
			t.Errorf("without a session: %s", refused.body)
		}
		s.open("game%2F7")
		s.do("POST", "/v1/rooms/game%2F7/locks/default/white", `{"ttl_ms":60000}`).want(200)
		d := s.do("POST", "/v1/rooms/r/txn", moveToGame).refused(wire.Locked)
		if d["room"] != "game/7" || fmt.Sprint(d["index"]) != "1" || d["expires_in_ms"] == nil {
			t.Errorf("with a locked key: %v", d)
		}
		synctest.Wait()
		if own, other := s.svc.Recent.Refusals("game/7"), s.svc.Recent.Refusals("r"); len(own) != 2 || len(other) > 0 {
			t.Errorf("the refusing room lists %+v, and that of the URL %+v", own, other)
		}
	})
}

func TestG17_ATransactionOpensEachRoomAsASingleWriteWould(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, file := newGuarded(t)
		s.setPolicy(file, `{"roles":{}}`)
		s.do("PUT", "/v1/policy?rooms=game/*", `{"roles":{},"profile":"large"}`, file.operator()...).want(200)
		as := file.serverOf("*")
		body := strings.TrimSuffix(moveToGame, "}") + `,"rooms":{"game/7":{"lasting":true}}}`
		s.do("POST", "/v1/rooms/r/txn?open_ms=1000", body, as...).want(200)
		own, game := s.store.View().Session("r"), s.store.View().Session("game/7")
		if own.Lasting || own.Idle != 1000 || own.Profile == "large" || !game.Lasting || game.Profile != "large" {
			t.Errorf("the sessions are %+v and %+v", own, game)
		}
		s.do("DELETE", "/v1/rooms/game%2F7", "", as...).want(200)
		body = fmt.Sprintf(`{"then":[{"do":"get","room":"game/7","key":"white"}],"rooms":{"game/7":{"session":%q}}}`, game.ID)
		if d := s.do("POST", "/v1/rooms/r/txn", body, as...).refused(wire.SessionEnded); d["room"] != "game/7" {
			t.Errorf("after the end: %v", d)
		}
	})
}

func TestOtherRooms_Form(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		reads := func(rooms int) string {
			ops := make([]string, rooms)
			for i := range ops {
				ops[i] = fmt.Sprintf(`{"do":"get","room":"room%d","key":"k"}`, i)
			}
			return `{"then":[` + strings.Join(ops, ",") + `]}`
		}
		s.do("POST", "/v1/rooms/r/txn?lasting=true", reads(63)).want(200)
		for _, c := range []struct{ query, body, field string }{
			{"", reads(64), "room"},
			{"", `{"then":[],"rooms":{"r":{"lasting":true}}}`, "rooms.r"},
			{"", `{"then":[],"rooms":{"a*":{}}}`, "rooms.a*"},
			{"", `{"then":[],"rooms":{"a":true}}`, "rooms.a"},
			{"", `{"then":[],"rooms":{"a":{"lasting":true,"open_ms":1000}}}`, "rooms.a.open_ms"},
			{"", `{"then":[],"rooms":{"a":{"session":""}}}`, "rooms.a.session"},
			{"", `{"then":[],"rooms":{"a":{"linger_ms":1}}}`, "rooms.a.linger_ms"},
			{"", `{"then":[{"do":"get","room":"","key":"k"}]}`, "then[0].room"},
			{"", `{"if":[{"room":"a*","key":"k","exists":true}],"then":[]}`, "if[0].room"},
			{"?owner=o", `{"then":[{"do":"acquire","room":"a","key":"k","ttl_ms":1000}]}`, "do"},
			{"?owner=o", `{"then":[{"do":"delete","room":"a","key":"k"}],"else":[{"do":"release","key":"k","fence":1}]}`, "do"},
		} {
			if d := s.do("POST", "/v1/rooms/r/txn"+c.query, c.body).refused(wire.BadRequest); d["field"] != c.field {
				t.Errorf("%s %s: %v", c.query, c.body, d)
			}
		}
	})
}

func TestG13_OtherRoomsAreForBackendsThatCoverThem(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, file := newGuarded(t)
		s.setPolicy(file, `{"roles":{"host":{"all":true}}}`)
		for _, room := range []string{"r", "game%2F7"} {
			s.do("PUT", "/v1/rooms/"+room, "", file.operator()...).want(201)
		}
		host := []string{"Authorization", "Bearer " + file.token(token.Claims{User: "u", Role: "host", Rooms: []string{"*"}})}
		peer := s.joinOverHTTP(file.serverOf("*")...)
		for _, body := range []string{
			moveToGame,
			`{"then":[],"else":[{"do":"get","room":"game/7","key":"white"}]}`,
			`{"if":[{"room":"game/7","key":"white","absent":true}],"then":[]}`,
			`{"then":[],"rooms":{"game/7":{}}}`,
		} {
			for _, as := range [][]string{host, peer, file.serverOf("r", "game/8"), file.serverOf("game/*")} {
				s.do("POST", "/v1/rooms/r/txn", body, as...).refused(wire.Forbidden)
			}
			s.do("POST", "/v1/rooms/r/txn", body, file.serverOf("r", "game/*")...).want(200)
			s.do("POST", "/v1/rooms/r/txn", body, file.operator()...).want(200)
		}
		s.do("POST", "/v1/rooms/r/txn", `{"then":[{"do":"put","room":"r","key":"k","value":1}]}`, host...).want(200)
	})
}

func TestOtherRooms_ASocketIsRefused(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newSocketServer(t, unhurried()).join("r", "")
		if e := c.fails(wire.BadRequest, "txn", moveToGame[1:len(moveToGame)-1]); !strings.Contains(e.Message, "over HTTP") {
			t.Errorf("got %v", e)
		}
	})
}

func TestOtherRooms_EachWrittenRoomsRateLimitSeesTheWrite(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		file := newKeyFile(t)
		s := newTestServer(t, new(testClock).of(Config{Auth: file.Verifier, TokenWritesPerS: 1, TokenWritesBurst: 3}))
		as := file.serverOf("*")
		s.do("PUT", "/v1/rooms/game%2F7", "", as...).want(201)
		body := `{"then":[{"do":"add","room":"game/7","key":"n","by":1},{"do":"get","room":"r","key":"k"}]}`
		s.do("POST", "/v1/rooms/a/txn", body, as...).want(200)
		s.do("POST", "/v1/rooms/b/txn", body, as...).want(200)
		s.do("POST", "/v1/rooms/c/txn", body, as...).refused(wire.RateLimited)
		for range 3 { // a room that was only read has seen nothing
			s.do("PUT", keys+"k?lasting=true", "1", as...)
		}
		s.do("GET", keys+"k", "", as...).want(200)
		if n := s.limits.Meter.PendingValues(); n != 0 {
			t.Errorf("%d values still count as pending", n)
		}
	})
}
