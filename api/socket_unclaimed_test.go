package api

import (
	"testing"

	"conclave/api/internal/protocol"
	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestHub_DetachesAPeerThatNobodyServes(t *testing.T) {
	memnet.Bubble(t, testHub_DetachesAPeerThatNobodyServes)
}

func testHub_DetachesAPeerThatNobodyServes(t *testing.T) {
	s := newSocketServer(t, Config{})
	served := s.join("unclaimed", "")
	open, _ := s.svc.NewSession("", 0)
	join := &fsm.Command{
		Kind: fsm.CommandJoin, Room: "unclaimed", Open: open, Client: "c", Request: 1,
		Join: &fsm.Join{Key: fsm.HashKey("k1"), Node: s.store.ID(), Incarnation: s.store.Incarnation()},
	}
	r, err := s.store.Do(s.t.Context(), join)
	if err := protocol.Outcome(r, err); err != nil {
		t.Fatal(err)
	}
	state := func(peer string) bool { return s.session("unclaimed").Peer(peer).Attached }

	s.sockets.DetachUnclaimed(join, 1)
	waitFor(t, "the detach", func() bool { return !state(r.Peer) })

	mine := s.session("unclaimed").Peer(served.hello.Peer)
	s.sockets.DetachUnclaimed(&fsm.Command{Room: "unclaimed", Attach: &fsm.Attach{Peer: mine.ID}}, 1)
	s.sockets.DetachUnclaimed(&fsm.Command{Room: "unclaimed", Join: &fsm.Join{Key: mine.Key}}, 1)
	s.sockets.DetachUnclaimed(&fsm.Command{Room: "elsewhere", Join: &fsm.Join{Key: mine.Key}}, 1)
	for range 20 {
		served.must(nil, "put", `"key":"k","value":1`)
	}
	if !state(mine.ID) {
		t.Error("a peer with a socket was detached")
	}
}
