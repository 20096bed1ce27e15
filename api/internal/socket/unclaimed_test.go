package socket

import (
	"testing"
	"time"

	"conclave/api/internal/protocol"
	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestHandler_DetachesAPeerThatNobodyServes(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newServer(t)
		served := s.join("unclaimed")
		open, _ := s.svc.NewSession("", 0)
		join := &fsm.Command{
			Kind: fsm.CommandJoin, Room: "unclaimed", Open: open, Client: "c", Request: 1,
			Join: &fsm.Join{Key: fsm.HashKey("k1"), Node: s.node.ID(), Incarnation: s.node.Incarnation()},
		}
		r, err := s.node.Do(t.Context(), join)
		if err := protocol.Outcome(r, err); err != nil {
			t.Fatal(err)
		}
		peer := func(id string) *fsm.Peer { return s.node.View().Session("unclaimed").Peer(id) }

		s.detachUnclaimed(join, 1)
		if time.Sleep(time.Second); peer(r.Peer).Attached {
			t.Error("a peer without a socket stays attached")
		}

		mine := peer(served.id)
		s.detachUnclaimed(&fsm.Command{Room: "unclaimed", Attach: &fsm.Attach{Peer: mine.ID}}, 1)
		s.detachUnclaimed(&fsm.Command{Room: "unclaimed", Join: &fsm.Join{Key: mine.Key}}, 1)
		s.detachUnclaimed(&fsm.Command{Room: "elsewhere", Join: &fsm.Join{Key: mine.Key}}, 1)
		time.Sleep(time.Second)
		if served.must(`"do":"put","key":"k","value":1`); !peer(mine.ID).Attached {
			t.Error("a peer with a socket was detached")
		}
	})
}
