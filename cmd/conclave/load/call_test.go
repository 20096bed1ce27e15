package load

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client"
)

// rejoinedPerson returns a person who has lost its peer, and has then ended the call as a new one.
func rejoinedPerson(ctx context.Context, t *testing.T, c *calls) *participant {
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
	check(backend.OpenRoom(ctx, "call", client.Grace(0)))

	var offline atomic.Bool
	link, cut := context.WithCancel(ctx)
	defer cut()
	cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if offline.Load() {
			return nil, net.ErrClosed
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err == nil && link.Err() == nil {
			context.AfterFunc(link, func() { _ = conn.Close() })
		}
		return conn, err
	}
	device, err := client.Dial(ctx, cfg)
	check(device, err)
	t.Cleanup(func() { _ = device.Close() })
	p := new(participant)
	p.room, err = device.Join(ctx, "call", client.JoinOptions{OnStatus: c.countLosses(p)})
	check(p.room, err)
	p.joinedAs = p.room.Peer()
	p.watch, err = p.room.Watch(ctx, client.Filter{})
	check(p.watch, err)
	check(p.watch.Next(ctx))

	offline.Store(true)
	cut()
	for c.lostPeers.Load() == 0 {
		peers, err := backend.Peers(ctx, "call")
		check(peers, err)
		if len(peers) == 0 {
			offline.Store(false)
		}
		time.Sleep(10 * time.Millisecond)
	}
	for range peoplePerCall {
		check(nil, p.takeTurn(ctx))
	}
	check(p.room.Put(ctx, "over", true))
	return p
}

func TestCalls_OnlyCallsInUseSurviveALostPeer(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testPatience)
	defer cancel()
	c := new(calls)
	if err := rejoinedPerson(ctx, t, c).follow(ctx, true); err != nil {
		t.Errorf("in use: %v", err)
	}
	if c.brokenSockets.Load() == 0 {
		t.Error("the broken socket was not counted")
	}
	err := rejoinedPerson(ctx, t, new(calls)).follow(ctx, false)
	if err == nil || !strings.Contains(err.Error(), "events are missing") {
		t.Errorf("not in use: %v", err)
	}
}
