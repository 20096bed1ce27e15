package api

import (
	"strings"
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestHTTP_SpeaksTheSamplesOfLastingRooms(t *testing.T) {
	memnet.Bubble(t, testHTTP_SpeaksTheSamplesOfLastingRooms)
}

func testHTTP_SpeaksTheSamplesOfLastingRooms(t *testing.T) {
	x := newExchanges(t)
	x.ask("PUT", "/v1/rooms/board", `{"lasting":true}`).want(201)
	x.ask("PUT", "/v1/rooms/wiki", `{"lasting":true,"silence_ms":0}`).want(201)
	x.ask("POST", "/v1/rooms/call/peers", `{"ttl_ms":60000}`).want(201)
	x.ask("PUT", "/v1/rooms/call", `{"lasting":true,"silence_ms":86400000}`).want(200)
	x.ask("GET", "/v1/rooms", "").want(200)
	compareSamples(t, "http_lasting.json", x.list)

	metrics := x.s.do("GET", "/metrics", "").want(200)
	if !strings.Contains(metrics.body, "\nconclave_lasting_rooms 3\n") {
		t.Error("the metrics do not count three lasting rooms")
	}
	for _, body := range []string{
		`{"lasting":"yes"}`, `{"silence_ms":60000}`,
		`{"lasting":true,"silence_ms":90}`, `{"lasting":true,"silence_ms":-1}`,
		`{"lasting":true,"linger_ms":0}`, `{"lasting":true,"idle_timeout_ms":1000}`,
	} {
		x.s.do("PUT", "/v1/rooms/bad", body).refused("bad_request")
	}
}

func TestSocket_SpeaksTheSampleOfALastingRoom(t *testing.T) {
	memnet.Bubble(t, testSocket_SpeaksTheSampleOfALastingRoom)
}

func testSocket_SpeaksTheSampleOfALastingRoom(t *testing.T) {
	v := &conversation{c: newSocketServer(t, Config{}).dial(sampleRoom)}
	v.next(`"do":"hello","v":1,"client":"h1","lasting":true,"grace_ms":60000`)
	compareSamples(t, "ws_hello_lasting.json", v.samples)
}

func TestG13_OnlyHostsChooseHowLongARoomLasts(t *testing.T) {
	memnet.Bubble(t, testG13_OnlyHostsChooseHowLongARoomLasts)
}

func testG13_OnlyHostsChooseHowLongARoomLasts(t *testing.T) {
	s, keys := newGuarded(t)
	sockets := s.sockets()
	guest, host := keys.hello("ada", "guest"), keys.hello("eve", "host")
	for _, member := range []string{`"lasting":true`, `"grace_ms":0`, `"linger_ms":0`} {
		sockets.dial("r").fails(wire.Forbidden, "hello", `"v":1,`+member+`,`+guest)
	}
	s.do("PUT", "/v1/rooms/r", `{"lasting":true,"silence_ms":0}`, keys.as("eve", "host")...).refused("forbidden")

	eve := sockets.join("r", `"grace_ms":1000,"linger_ms":2000,`+host)
	ada := sockets.join("r", `"grace_ms":0,`+guest)
	sockets.dial("r").fails(wire.Forbidden, "hello", `"v":1,"lasting":true,`+guest)
	sockets.dial("r").fails(wire.Forbidden, "hello", `"v":1,"lasting":true,`+ada.resume(1))
	if got := sockets.session("r"); got.Lasting || got.Grace != 1000 || got.Linger != 2000 || got.Counts().Peers != 2 {
		t.Fatalf("a guest has changed the session: %+v", got)
	}
	sockets.join("r", `"lasting":true,`+eve.resume(1)) // the host's page is loaded again, with the option
	sockets.join("r", `"lasting":true,`+guest)
	if got := sockets.session("r"); !got.Lasting || got.Idle != 0 {
		t.Errorf("the session does not last: %+v", got)
	}
}

func TestProfile_MakesRoomsLast(t *testing.T) { memnet.Bubble(t, testProfile_MakesRoomsLast) }

func testProfile_MakesRoomsLast(t *testing.T) {
	keys := newKeyFile(t)
	board, _ := protocol.BuiltinProfile(protocol.StandardProfile)
	board.Lasting, board.Silence = true, 48*time.Hour
	cfg := unhurried()
	cfg.Auth, cfg.Profile, cfg.Profiles = keys.Verifier, "board", map[string]protocol.Profile{"board": board}
	s := newSocketServer(t, cfg)
	s.join("r", keys.hello("ada", "guest")).must(nil, "leave", "")
	if s.store.advance(47 * time.Hour); s.session("r") == nil {
		t.Fatal("the room has ended early")
	}
	if s.store.advance(time.Hour); s.session("r") != nil {
		t.Error("the room has outlasted its silence")
	}
}

func TestHTTP_AServerChangesTheSilence(t *testing.T) {
	memnet.Bubble(t, testHTTP_AServerChangesTheSilence)
}

func testHTTP_AServerChangesTheSilence(t *testing.T) {
	s := newTestServer(t, unhurried())
	s.do("PUT", "/v1/rooms/r", `{"lasting":true,"silence_ms":0}`).want(201)
	s.do("PUT", "/v1/rooms/r", `{"lasting":true}`).want(200)
	s.store.advance(100 * 24 * time.Hour)
	s.do("PUT", "/v1/rooms/r", `{"lasting":true,"silence_ms":1000}`).want(200)
	s.store.advance(time.Second)
	s.do("GET", "/v1/rooms/r", "").refused("no_session")
}
