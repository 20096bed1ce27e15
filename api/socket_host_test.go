package api

import (
	"fmt"
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

func TestSocket_SpeaksTheSamplesOfAHost(t *testing.T) {
	memnet.Bubble(t, testSocket_SpeaksTheSamplesOfAHost)
}

func testSocket_SpeaksTheSamplesOfAHost(t *testing.T) {
	s := newSocketServer(t, Config{})
	guest := s.join(sampleRoom, "")
	v := &conversation{c: s.dial(sampleRoom)}
	v.next(`"do":"hello","v":1,"client":"h1"`)
	v.next(fmt.Sprintf(`"do":"set_role","peer":%q,"role":"host"`, guest.hello.Peer))
	if got := s.session(sampleRoom).Peer(guest.hello.Peer).Role; got != "host" {
		t.Errorf("the peer's role is %q, want host", got)
	}
	v.next(`"do":"set_role","peer":"p99","role":"host"`)
	v.next(fmt.Sprintf(`"do":"set_role","peer":%q`, guest.hello.Peer))
	v.next(`"do":"end"`)
	s.wantClose(v.c, wire.CloseSessionEnded)
	s.wantClose(guest, wire.CloseSessionEnded)
	compareSamples(t, "ws_host.json", v.samples)
}

func TestSocket_AnObserverEndsTheSessionAndStays(t *testing.T) {
	memnet.Bubble(t, testSocket_AnObserverEndsTheSessionAndStays)
}

func testSocket_AnObserverEndsTheSessionAndStays(t *testing.T) {
	s := newSocketServer(t, Config{})
	guest, observer := s.join("r", ""), s.join("r", `"observe":true`)
	observer.must(nil, "end", "")
	s.wantClose(guest, wire.CloseSessionEnded)
	observer.must(nil, "ping", "")
}
