package fsm

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// visitor is a peer whose requests come over a socket, and are remembered.
type visitor struct {
	w      *world
	room   string
	caller Caller
	client string
	sent   uint64
}

// arrive joins a room that lingers for an hour, as a new client.
func (w *world) arrive(room, name string) *visitor {
	v := &visitor{w: w, room: room, client: name, caller: Caller{User: name, Address: name}}
	r := w.must(v.hello())
	v.caller.Kind, v.caller.Peer, v.caller.Gen = CallerPeer, r.Peer, r.Gen
	return v
}

func (v *visitor) hello() Command {
	join := joinCommand(v.room)
	join.Open.Linger, join.Caller = 3_600_000, Caller{User: v.caller.User, Address: v.caller.Address}
	join = v.numbered(join)
	join.Hello = join.Request
	return join
}

func (v *visitor) numbered(cmd Command) Command {
	v.sent++
	cmd.Client, cmd.Request, cmd.Hash = v.client, v.sent, fmt.Append(nil, v.sent)
	return cmd
}

func (v *visitor) put(value string) Command {
	return v.numbered(single(v.room, v.caller, putOp("k", value)))
}

func (v *visitor) leave() {
	v.w.must(v.numbered(Command{Kind: CommandLeave, Room: v.room, Caller: v.caller, Target: v.caller.Peer}))
}

func (w *world) clientsIn(room string) int {
	return w.s.Publish().Session(room).remembered.clients.len()
}

func TestDepartedClient_CountsOnlyItsResponses(t *testing.T) {
	for rules, want := range map[int][2]int{
		NinthRules: {4 * clientShare, 5 * clientShare}, TenthRules: {4096, 7000}, NewestRules: {3000, 4500},
	} {
		w := newWorldAt(t, rules)
		for i := range 4 {
			v := w.arrive("r", fmt.Sprint("person", i))
			w.must(v.put("1"))
			v.leave()
		}
		before := w.s.held.Bytes
		w.restart()
		if got := w.s.held.Bytes; got != before || got < want[0] || got > want[1] {
			t.Errorf("rules %d: a finished call counts %d bytes, and %d after a restart; want %v", rules, before, got, want)
		}
	}
}

func TestDepartedClient_ANewRequestReservesAgainAndARepeatDoesNot(t *testing.T) {
	w := newWorld(t)
	v := w.arrive("r", "ada")
	v.caller.Address = "" // only the limit of the cluster is in the way
	put := v.put("1")
	first := w.must(put)
	v.leave()
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: w.s.held.Bytes + clientShare/2}})
	if r := w.one(v.hello()); code(r) != CodeLimitExceeded || r.Refusal.Details.Limit != "bytes" {
		t.Fatalf("a join without room for its responses: %+v", r)
	}
	put.Caller = Caller{User: "ada"}
	if r := w.must(put); !r.Repeated || r.Rev != first.Rev {
		t.Errorf("the repeat got %+v, want %+v", r, first)
	}
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 1 << 20}})
	w.must(v.hello())
	if w.s.held.Bytes < clientShare {
		t.Errorf("a client that is back counts %d bytes", w.s.held.Bytes)
	}
}

func TestDepartedClient_IsForgottenInALiveRoom(t *testing.T) {
	w := newWorld(t)
	host := w.arrive("r", "host")
	w.must(Command{Kind: CommandLeave, Room: "r", Target: w.arrive("r", "troll").caller.Peer, Bar: true})
	w.passes(rememberFor / 2)
	guest := w.arrive("r", "guest")
	put := guest.put("1")
	w.must(put)
	w.passes(rememberFor/2 - 1) // its ten minutes begin when it leaves, not with its last request
	w.must(Command{Kind: CommandLeave, Room: "r", Target: guest.caller.Peer})
	for _, step := range []struct {
		after   int64
		clients int
	}{{0, 3}, {1, 2}, {rememberFor - 1, 2}, {1, 1}} {
		w.restart()
		w.passes(step.after)
		if got := w.clientsIn("r"); got != step.clients {
			t.Fatalf("at %d ms the room remembers %d clients, want %d", w.now, got, step.clients)
		}
	}
	if s := w.s.Publish().Session("r"); s.tidyAt != 0 || !s.barred("troll") {
		t.Errorf("the next timer is at %d, and the ban holds: %v", s.tidyAt, s.barred("troll"))
	}
	w.must(host.put("2"))
	hello := guest.hello()
	back := w.must(hello)
	put.Caller.Peer, put.Caller.Gen, put.Hello = back.Peer, back.Gen, hello.Request
	if r := w.one(put); r.Refusal == nil || r.Refusal.Details.Reason != "forgotten" {
		t.Errorf("the repeat of a forgotten write got %+v", r)
	}
}

func TestDepartedClient_AlsoAfterAReloadOrARefusedJoin(t *testing.T) {
	w := newWorld(t)
	v := w.arrive("r", "ada")
	for i := range 10 {
		w.must(Command{
			Kind: CommandAttach, Room: "r", Caller: Caller{User: "ada"}, Hello: 1,
			Attach: &Attach{Peer: v.caller.Peer, Key: "secret", Node: "n1", Incarnation: 1, Client: fmt.Sprint("tab", i)},
		})
		refused := (&visitor{room: "r", client: fmt.Sprint("large", i)}).hello()
		refused.Join.Data = fmt.Appendf(nil, `"%*s"`, standardLimits.PeerDataBytes, "")
		if r := w.one(refused); code(r) != CodeLimitExceeded {
			t.Fatalf("the join got %+v", r)
		}
	}
	if clients, bytes := w.clientsIn("r"), w.s.held.Bytes; clients != 21 || bytes > 3*clientShare {
		t.Errorf("%d clients, of which one is in use, count %d bytes", clients, bytes)
	}
}

func TestVisitors_DoNotUseUpLastingBytes(t *testing.T) {
	w := newWorldAt(t, NinthRules)
	w.must(openLasting("r", Caller{}, 0))
	w.must(single("r", Caller{}, putOp("k", "1")))
	stored := w.s.Publish().Lasting()
	want := func(when string, want Totals) {
		t.Helper()
		got := w.s.Publish().Lasting()
		w.restart()
		if restored := w.s.Publish().Lasting(); got != want || restored != want {
			t.Fatalf("%s, persistent rooms count %+v, and %+v after a restart; want %+v", when, got, restored, want)
		}
	}
	w.arrive("r", "gone").leave()
	early := w.arrive("r", "early")
	want("under rules 9", w.s.held)
	w.rules = NewestRules
	w.due()
	want("after the upgrade", stored)
	early.leave()
	w.arrive("r", "late")
	want("after more visits", stored)

	w.arrive("call", "guest")
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 2 * (stored.Bytes + 100)}})
	keep := openLasting("call", Caller{}, 0)
	keep.Open.AlsoLive = true
	w.must(keep)
	want("with a call that has become persistent", stored.plus(1, Totals{Rooms: 1}))
	w.must(Command{Kind: CommandEnd, Room: "call"})
	w.must(Command{Kind: CommandEnd, Room: "r"})
	want("in the end", Totals{})
}

// passes lets time pass, and fires the timers that are due.
func (w *world) passes(ms int64) {
	w.now += ms
	w.due()
}

func TestDepartedClient_ItsRefusalsCountWhatTheyTake_NoRace(t *testing.T) {
	tier.NoRace(t)
	before := heapBytes()
	w := newWorld(t)
	for i := range 200 {
		v := w.arrive("r", fmt.Sprint("person", i))
		for range 40 {
			stale := putOp(strings.Repeat("k", 256), "1")
			stale.Fence = 77
			w.one(v.numbered(single(v.room, v.caller, stale)))
		}
		v.leave()
		w.log = nil
	}
	counted := w.s.held.Bytes + w.s.Publish().SurplusBytes()
	if ratio := (float64(heapBytes()) - float64(before)) / float64(counted); ratio < 0.8 || ratio > 1.6 {
		t.Errorf("each counted byte takes %.2f bytes of heap", ratio)
	}
	runtime.KeepAlive(w)
	w.restart()
	if restored := w.s.held.Bytes + w.s.Publish().SurplusBytes(); restored != counted {
		t.Errorf("%d bytes count after a restart, and %d before", restored, counted)
	}
}
