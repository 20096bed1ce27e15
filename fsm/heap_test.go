package fsm

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// wasteful has, for each kind of operation, requests that are large or make large intermediate values, and leave little
// in the state. key is new for each request; pad has 64 KiB or more.
var wasteful = map[OpKind]func(key, pad string) [][]Operation{
	OpPut: func(key, pad string) [][]Operation {
		return [][]Operation{
			{putOp(key, `"`+pad+`"`), putOp(key, "1")},
			{{Kind: OpPut, Key: key, Value: []byte("1"), If: &If{Value: []byte(`"` + pad + `"`)}}},
		}
	},
	OpGet: func(key, pad string) [][]Operation {
		return [][]Operation{{putOp(key, `"`+pad+`"`), {Kind: OpGet, Key: key}, putOp(key, "1")}}
	},
	OpDelete: func(key, pad string) [][]Operation {
		return [][]Operation{{putOp(key, `"`+pad+`"`), {Kind: OpDelete, Key: key}}}
	},
	OpUpdate: func(key, pad string) [][]Operation {
		return [][]Operation{{putOp(key, `{"a":"`+pad+`"}`), {Kind: OpUpdate, Key: key, Value: []byte(`{"a":1}`)}}}
	},
	OpAppend: func(key, pad string) [][]Operation {
		return [][]Operation{{{Kind: OpAppend, Key: key, Unique: true, Value: []byte("[1" + strings.Repeat(",1", len(pad)/16) + "]")}}}
	},
	OpRemove: func(key, pad string) [][]Operation {
		return [][]Operation{{putOp(key, `[1,"`+pad+`"]`), {Kind: OpRemove, Key: key, Value: []byte(`["` + pad + `"]`)}}}
	},
	OpAdd: func(key, pad string) [][]Operation {
		return [][]Operation{{{Kind: OpAdd, Key: key, Value: []byte("1." + strings.Repeat("0", len(pad)))}}}
	},
	OpPatch: func(key, pad string) (all [][]Operation) {
		all = append(all, []Operation{{Kind: OpPatch, Key: key, Value: []byte(`{"` + pad + `":null,"up":1}`)}})
		grow := strings.Repeat(`{"op":"copy","from":"/a","path":"/a/-"},`, 14)
		for _, steps := range []string{
			grow + `{"op":"remove","path":"/a"}`,
			grow + `{"op":"copy","from":"/a/0","path":""}`,
			`{"op":"add","path":"/b","value":"` + pad + `"},{"op":"replace","path":"","value":1}`,
			`{"op":"remove","path":"/` + pad + `"}`,
			`{"op":"test","path":"/a","value":"` + pad + `"}`,
			`{"op":"` + pad + `","path":""}`,
		} {
			all = append(all, []Operation{
				putOp(key, `{"a":["0123456789"]}`), {Kind: OpPatch, Key: key, Steps: true, Value: []byte("[" + steps + "]")},
			})
		}
		return all
	},
	OpMerge: func(key, pad string) [][]Operation {
		set := []KeyValue{{key + "a", []byte(`"` + pad + `"`)}, {key + "b", []byte("1")}}
		return [][]Operation{{{Kind: OpMerge, Set: set}, {Kind: OpDelete, Key: key + "a"}}}
	},
	OpReplace: func(key, pad string) [][]Operation {
		set := []KeyValue{{"a", []byte(`"` + pad + `"`)}, {"b", []byte("1")}}
		return [][]Operation{{{Kind: OpReplace, Store: key, Set: set}, {Kind: OpReplace, Store: key, Set: set[1:]}}}
	},
	OpDeletePrefix: func(key, pad string) [][]Operation {
		return [][]Operation{{putOp(key+"/a", `"`+pad+`"`), {Kind: OpDeletePrefix, Key: key + "/"}}}
	},
	OpSend: func(key, pad string) [][]Operation {
		send := Operation{Kind: OpSend, Message: &Message{Topic: key, Data: []byte("1")}}
		return [][]Operation{{putOp(key, `"`+pad+`"`), send, putOp(key, "1")}}
	},
	OpDeleteMessage: func(key, pad string) [][]Operation {
		return [][]Operation{{putOp(key, `"`+pad+`"`), deleteMessageOp(key, 1), putOp(key, "1")}}
	},
	OpAcquire: func(key, pad string) [][]Operation {
		acquire := Operation{Kind: OpAcquire, Key: key, Lock: &LockRequest{Data: []byte("1")}}
		return [][]Operation{{putOp(key, `"`+pad+`"`), putOp(key, "1"), acquire}}
	},
	OpRelease: func(key, pad string) [][]Operation {
		return [][]Operation{{putOp(key, `"`+pad+`"`), {Kind: OpRelease, Key: key, Fence: 1}}}
	},
}

// Whatever the state keeps must own memory of its own size, or no limit protects the node. Each seed sends random
// wasteful requests of every kind, changes peer data, and fills an outbox.
func TestState_HeapFollowsCountedBytes_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	var kinds []OpKind
	for kind := OpKind(1); ; kind++ {
		cmd := single("r", Caller{}, Operation{Kind: kind, Key: "k"})
		if no := cmd.Check(); no != nil && no.Details.Field == "do" {
			break
		}
		if kinds = append(kinds, kind); wasteful[kind] == nil {
			t.Fatalf("the table has no requests of the kind %d", kind)
		}
	}
	for seed := range uint64(3) {
		random := rand.New(rand.NewPCG(seed, 0))
		before := heapBytes()
		w := newWorld(t)
		w.setWebhook("h", WebhookSettings{Events: []NoticeType{NoticeEmpty}})
		join := joinCommand("r")
		join.Open.Limits.ValueBytes, join.Open.Limits.Stores, join.Open.Linger = 512<<10, 1000, 300_000
		r := w.must(join)
		peer := Caller{Kind: CallerPeer, Peer: r.Peer, Gen: r.Gen}
		applied := map[OpKind]bool{}
		for i := range 25 * len(kinds) {
			kind := kinds[i%len(kinds)]
			choices := wasteful[kind](fmt.Sprint("k", i), strings.Repeat("x", 64<<10+random.IntN(64<<10)))
			ops := choices[random.IntN(len(choices))]
			for j := range ops {
				if ops[j].Store == "" && ops[j].Kind != OpSend {
					ops[j].Store = DefaultStore
				}
			}
			cmd := Command{Kind: CommandTxn, Room: "r", Caller: peer, Txn: &Txn{Then: ops}, Hash: []byte("hash")}
			if cmd.Idem = fmt.Sprint("i", i); random.IntN(2) == 0 {
				cmd.Idem, cmd.Client, cmd.Request = "", "c", uint64(i+1)
			}
			if no := cmd.Check(); no != nil {
				t.Fatalf("a request of the kind %d is malformed: %v", kind, no)
			}
			setData := Command{
				Kind: CommandSetPeer, Room: "r", Caller: peer, Target: peer.Peer, SetPeer: &SetPeer{Data: fmt.Append(nil, i)},
			}
			results, _ := w.do(cmd, setData) // in one log entry, which the small value must not keep
			applied[kind] = applied[kind] || results[0].Refusal == nil
			w.log = nil
		}
		w.leave("r", peer)
		for range 20 { // a node's last results are bounded by themselves
			w.do(Command{})
		}
		w.log = nil
		live, counted := int(heapBytes())-int(before), w.s.held.Bytes
		if len(notices(w.s.Publish(), "h")) != 1 || !applied[OpPatch] || !applied[OpUpdate] || !applied[OpRemove] {
			t.Fatalf("the requests have not done what they are meant to: %v", applied)
		}
		if t.Logf("seed %d: %d bytes live, %d counted", seed, live, counted); live > 2*counted+128<<10 {
			t.Errorf("seed %d: %d bytes of heap for %d that are counted", seed, live, counted)
		}
		runtime.KeepAlive(w)
	}
}
