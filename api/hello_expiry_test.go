package api

import (
	"fmt"
	"testing"
	"time"

	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// A peer that resumes without a token may expire between the check of its key and its attach. Clients give up after
// not_found, but they fetch a token after unauthenticated.
func TestRegression_APeerThatExpiresDuringItsHelloIsAskedForAToken(t *testing.T) {
	memnet.Bubble(t, testRegression_APeerThatExpiresDuringItsHelloIsAskedForAToken)
}

func testRegression_APeerThatExpiresDuringItsHelloIsAskedForAToken(t *testing.T) {
	s, keys := newGuarded(t)
	sockets := s.sockets()
	sockets.join("r", keys.hello("bob", "guest")) // keeps the session alive
	ada := sockets.join("r", keys.hello("ada", "guest"))
	peer := func() *fsm.Peer { return s.store.View().Session("r").Peer(ada.hello.Peer) }
	ada.ws.NetConn().Close()
	waitFor(t, "the detach", func() bool { return !peer().Attached })

	held, release := make(chan struct{}), make(chan struct{})
	s.store.NewLane().Submit(&fsm.Command{Kind: fsm.CommandGreeted, Room: "other"}, func(*fsm.Result, error) {
		close(held)
		<-release
	})
	<-held
	back := sockets.dial("r")
	back.write(fmt.Sprintf(`{"id":1,"do":"hello","v":1,%s}`, ada.resuming()))
	waitFor(t, "the attach to be submitted", func() bool { return len(s.store.queue) > 0 })
	s.store.advance(time.Minute)
	expired := peer() == nil
	close(release)
	if f := back.answer(1); !expired || f.Error == nil || f.Error.Code != wire.Unauthenticated {
		t.Fatalf("the peer has expired: %t, and its hello got %s", expired, f.raw)
	}
	back.write(fmt.Sprintf(`{"id":2,"do":"hello","v":1,%s,%s}`, keys.hello("ada", "guest"), ada.resuming()))
	if f := back.answer(2); f.Error != nil {
		t.Errorf("with a token: %s", f.raw)
	}
}
