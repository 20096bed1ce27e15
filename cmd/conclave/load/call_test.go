package load

import (
	"context"
	"strings"
	"testing"
	"time"

	"conclave/client"
)

// rejoinedPerson returns a person who has lost its peer, and has then ended the call as a new one. The end of the
// session makes sure that its watch is reset.
func rejoinedPerson(ctx context.Context, t *testing.T) *participant {
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg := client.Config{Servers: []string{startServer(t)}}
	backend, err := client.NewHTTP(cfg)
	check(backend, err)
	defer backend.Close()
	device, err := client.Dial(ctx, cfg)
	check(device, err)
	t.Cleanup(func() { _ = device.Close() })

	c, p := new(calls), new(participant)
	p.room, err = device.Join(ctx, "call", client.JoinOptions{NextSession: true, OnStatus: c.countLosses(p)})
	check(p.room, err)
	p.joinedAs = p.room.Peer()
	p.watch, err = p.room.Watch(ctx, client.Filter{})
	check(p.watch, err)
	check(p.watch.Next(ctx))

	check(nil, backend.EndRoom(ctx, "call"))
	for c.lostPeers.Load() == 0 {
		check(nil, ctx.Err())
		time.Sleep(10 * time.Millisecond)
	}
	for range peoplePerCall {
		check(nil, p.takeTurn(ctx))
	}
	check(p.room.Put(ctx, "over", true))
	if broken, lost := c.brokenSockets.Load(), c.lostPeers.Load(); broken != 1 || lost != 1 {
		t.Errorf("counted %d broken sockets and %d lost peers, want one of each", broken, lost)
	}
	return p
}

func TestCalls_OnlyCallsInUseSurviveALostPeer(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testPatience)
	defer cancel()
	if err := rejoinedPerson(ctx, t).follow(ctx, true); err != nil {
		t.Errorf("in use: %v", err)
	}
	err := rejoinedPerson(ctx, t).follow(ctx, false)
	if err == nil || !strings.Contains(err.Error(), "events are missing") {
		t.Errorf("not in use: %v", err)
	}
}
