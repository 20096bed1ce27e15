package api

import (
	"fmt"
	"testing"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// observeAsWriter connects an observer that always has the same client name. lastID is the last id that it has used.
func (s *socketServer) observeAsWriter(lastID uint64, fields string) *wsClient {
	c := s.dial("r")
	c.id = lastID
	c.must(&c.hello, "hello", `"v":1,"client":"writer","observe":true`+comma(fields))
	return c
}

// sweep lets other clients write until the session has dropped the record of the writer, which has used this id.
func (s *socketServer) sweep(id uint64) {
	s.t.Helper()
	var address string
	s.session("r").Peers(func(p *fsm.Peer) bool { address = p.Address; return false })
	for i := 0; s.session("r").Answered(&fsm.Command{Client: "writer", Request: id}); i++ {
		put := fsm.Operation{Kind: fsm.OpPut, Store: protocol.DefaultStore, Key: "other", Value: []byte("1")}
		r, err := s.store.Do(s.t.Context(), &fsm.Command{
			Kind: fsm.CommandTxn, Room: "r", Caller: fsm.Caller{Address: address}, Txn: protocol.SingleOp(put),
			Client: fmt.Sprint("guest", i), Request: 2, Hello: 2,
		})
		if err := protocol.Outcome(r, err); err != nil || i > 5000 {
			s.t.Fatalf("the record is still there after %d clients: %v", i, err)
		}
	}
}

func wantForgotten(t *testing.T, e *wire.Error) {
	t.Helper()
	if e == nil || e.Code != wire.UnknownOutcome || e.Details["reason"] != "forgotten" {
		t.Errorf("got the error %v, want the reason forgotten", e)
	}
}

func TestG9_AnObserversNewRecordRefusesTheWritesOfItsSweptOne(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, unhurried())
		host := s.join("r", "")
		c := s.observeAsWriter(0, "")
		const add = `{"id":2,"do":"add","key":"n","by":1}`
		c.write(add)
		c.answer(2)
		c.id = 2
		w := c.sendWrites(`"do":"add","key":"n","by":10`, `"do":"add","key":"n","by":100`)
		c.outcomes(w, "ok ok")
		s.sweep(2)
		c.must(nil, "put", `"key":"later","value":1`)

		c = s.observeAsWriter(c.id, "")
		c.write(add)
		wantForgotten(t, c.answer(2).Error)
		c.write(w.text)
		for _, o := range c.outcomes(w, "unknown_outcome unknown_outcome") {
			wantForgotten(t, o.Error)
		}
		host.wantStored("n", "111")
	})
}

// The session cannot tell a write that it has refused before it had a record from one whose record it has dropped.
func TestG9_AnObserversRefusedWriteBeforeItsFirstRememberedOneIsForgotten(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		web, keys := newGuarded(t)
		web.setPolicy(keys, `{"roles":{"guest":{"join":true,"observe":true,"open":true,"read":true,"write":["n"]}}}`)
		s, guest := web.sockets(), keys.hello("ada", "guest")
		host := s.join("r", guest)
		c := s.observeAsWriter(0, guest)
		w := c.sendWrites(`"do":"put","key":"k","value":1`, `"do":"add","key":"n","by":1`, `"do":"put","key":"k","value":2`,
			`"do":"add","key":"n","by":10`)
		c.outcomes(w, "forbidden ok forbidden ok")

		c = s.observeAsWriter(c.id, guest)
		c.write(w.text)
		wantForgotten(t, c.outcomes(w, "unknown_outcome ok forbidden ok")[0].Error)
		host.wantStored("n", "11")
		host.wantStored("k", "<nil>")
	})
}
