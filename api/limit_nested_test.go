package api

import (
	"strings"
	"testing"

	"conclave/api/internal/protocol"
	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestG12_NestedValuesAreChargedBeforeTheyAreChecked(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		file := newKeyFile(t)
		s := newTestServer(t, new(testClock).of(Config{Auth: file.Verifier}))
		costly := strings.Repeat(`{"topic":"costly","value":{"items":2}},`, 10)
		s.setPolicy(file, `{"roles":{"guest":{"join":true,"write":["free",{"key":"k","value":{"items":1}}],`+
			`"send":[`+costly+`{"value":{"items":1}}]}}}`)
		c, list := s.sockets().join("r", file.hello("u", "guest")), "["+strings.Repeat("1,", 499)+"1]"
		c.wantLimit("", 80, "send", `"topic":"plain","ephemeral":true,"data":`+list)
		c.wantLimit("work_per_s", 10, "send", `"topic":"costly","ephemeral":true,"data":`+list)

		for key, want := range map[string]int{"free": 0, "k": len(list) + 500*128} {
			cmd := &fsm.Command{
				Kind: fsm.CommandTxn, Room: "r", Caller: fsm.Caller{Kind: fsm.CallerPeer, Peer: c.hello.Peer},
				Txn: protocol.SingleOp(fsm.Operation{Kind: fsm.OpPut, Store: fsm.DefaultStore, Key: key, Value: []byte(list)}),
			}
			if got := s.store.View().PolicyCost(cmd); got != want {
				t.Errorf("checking a put of %s is estimated at %d bytes, want %d", key, got, want)
			}
		}
	})
}
