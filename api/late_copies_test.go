package api

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"conclave/api/internal/presence"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// The node of a peer's earlier connection may relay a value after the peer has sent a newer one through another node.
func TestRegression_ALateValueDoesNotReplaceNewerPresence(t *testing.T) {
	memnet.Bubble(t, testRegression_ALateValueDoesNotReplaceNewerPresence)
}

func testRegression_ALateValueDoesNotReplaceNewerPresence(t *testing.T) {
	s := newSocketServer(t, Config{})
	ada := s.join("r", "")
	before := s.store.View().Rev()
	ada = s.join("r", ada.resuming())
	ada.shows("new")
	by := fsm.By{Kind: fsm.CallerPeer, Peer: ada.hello.Peer}
	s.store.receive(presence.Message("r", ada.hello.Session, before, by, []byte(`"old"`), nil))
	bob := s.join("r", watchesAll)
	bob.snapshot(1)
	s.wave("r")
	if caught := bob.catches(); len(caught) == 0 || caught[len(caught)-1] != "~presence new" {
		t.Errorf("got %q", caught)
	}
}

// The first copy of a hello may reach the log after the second, whose response the client has. That replaces the resume
// key. forbidden would end the client for good.
func TestRegression_AClientWhoseKeyALateHelloHasReplacedJoinsAgain(t *testing.T) {
	memnet.Bubble(t, testRegression_AClientWhoseKeyALateHelloHasReplacedJoinsAgain)
}

func testRegression_AClientWhoseKeyALateHelloHasReplacedJoinsAgain(t *testing.T) {
	s := newSocketServer(t, Config{})
	hello := func(id int, more string) *wsClient {
		c := s.dial("r")
		c.write(fmt.Sprintf(`{"id":%d,"do":"hello","v":1,"client":"ada"%s}`, id, comma(more)))
		f := c.answer(uint64(id))
		if f.Error != nil {
			t.Fatalf("hello %d: %v", id, f.Error)
		}
		c.decode(f.OK, &c.hello)
		return c
	}
	second, late := hello(1, ""), hello(1, "")
	if late.hello.Peer != second.hello.Peer || late.hello.ResumeKey == second.hello.ResumeKey {
		t.Fatalf("the copies got %+v and %+v", second.hello, late.hello)
	}
	if back := hello(2, second.resuming()).hello; back.PeerResumed || back.Peer == second.hello.Peer {
		t.Errorf("got %+v, want a new peer", back)
	}
}

// A peer may be removed between its attach and the start of its stream. It then has no rights, and must not be taken
// for a caller who needs none.
func TestG13_Regression_APeerThatIsRemovedDuringItsHelloSeesNoSecrets(t *testing.T) {
	memnet.Bubble(t, testG13_Regression_APeerThatIsRemovedDuringItsHelloSeesNoSecrets)
}

func testG13_Regression_APeerThatIsRemovedDuringItsHelloSeesNoSecrets(t *testing.T) {
	s, keys := newGuarded(t)
	s.setPolicy(keys, `{"roles":{"guest":{"join":true,"read":"open/*"}}}`)
	sockets := s.sockets()
	sockets.join("r", keys.hello("bob", "guest")) // keeps the session alive
	ada := sockets.join("r", keys.hello("ada", "guest"))
	rev := s.store.View().Rev()
	s.do("PUT", "/v1/rooms/r/stores/default/keys/secret", "1", keys.as("app", "server")...).want(201)

	held, release := make(chan struct{}), make(chan struct{})
	lane := s.store.NewLane()
	lane.Submit(&fsm.Command{Kind: fsm.CommandGreeted, Room: "other"}, func(*fsm.Result, error) {
		close(held)
		<-release
	})
	<-held
	back := sockets.dial("r")
	back.write(fmt.Sprintf(`{"id":2,"do":"hello","v":1,"watch":[{}],%s}`, ada.resume(rev)))
	waitFor(t, "the attach to be submitted", func() bool { return len(s.store.queue) > 0 })
	lane.Submit(&fsm.Command{Kind: fsm.CommandLeave, Room: "r", Target: ada.hello.Peer}, func(*fsm.Result, error) {})
	close(release)
	for {
		_, frame, err := back.ws.ReadMessage()
		if err != nil {
			if !websocket.IsCloseError(err, wire.CloseRemoved) {
				t.Error(err)
			}
			return
		}
		if strings.Contains(string(frame), `"secret"`) {
			t.Errorf("got %s", frame)
		}
	}
}
