package api

import (
	"context"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

// slowAuth verifies a token once it is allowed to go on.
type slowAuth struct {
	keys        *keyFile
	asked, goOn chan struct{}
}

func (a slowAuth) Verify(ctx context.Context, text string) (*token.Identity, error) {
	close(a.asked)
	<-a.goOn
	return a.keys.Verify(ctx, text)
}

// When thousands join at once, a join may take longer than a client has to send its hello.
func TestSocket_IsNotClosedForGoodWhileTheNodeWorksOnItsHello(t *testing.T) {
	memnet.Bubble(t, testSocket_IsNotClosedForGoodWhileTheNodeWorksOnItsHello)
}

func testSocket_IsNotClosedForGoodWhileTheNodeWorksOnItsHello(t *testing.T) {
	auth := slowAuth{newKeyFile(t), make(chan struct{}), make(chan struct{})}
	s := newSocketServer(t, Config{Auth: auth, Pace: protocol.Pace{Greeting: 2 * time.Second, Ping: 5 * time.Second}})
	c := s.dial("r")
	id := c.send("hello", `"v":1,`+auth.keys.hello("ada", "guest"))
	<-auth.asked
	s.wantClose(s.dial("r"), wire.CloseSlow) // so the time of the earlier socket is over, too
	close(auth.goOn)
	if f := c.answer(id); f.Error != nil {
		t.Errorf("got %+v", f.Error)
	}
}

// After an outage, the token of a client whose peer has expired may take longer than the time for a hello.
func TestSocket_IsNotClosedForGoodWhileAReturningClientFetchesItsToken(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		keys := newKeyFile(t)
		s := newSocketServer(t, Config{Auth: keys.Verifier, Pace: protocol.Pace{Greeting: 2 * time.Second}})
		const resume = `"v":1,"resume":{"session":"s1-4f0b1e","peer":"p1","key":"k0"}`
		slow, wrong, began := s.dial("r"), s.dial("r"), time.Now()
		wrong.fails(wire.Unauthenticated, "hello", resume)
		wrong.fails(wire.Unauthenticated, "hello", resume+`,"token":"bad"`)
		slow.fails(wire.Unauthenticated, "hello", resume)
		time.Sleep(1900 * time.Millisecond)
		slow.fails(wire.Unauthenticated, "hello", resume)
		s.wantClose(slow, wire.CloseSlow)
		s.wantClose(wrong, wire.CloseUnauthenticated)
		if took := time.Since(began); took >= 3900*time.Millisecond {
			t.Errorf("a repeated hello has kept its socket open for %v", took)
		}
	})
}
