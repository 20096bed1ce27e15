package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

const oneDay = 24 * 3_600_000

func openLasting(room string, by Caller, silence int64) Command {
	open := &Open{Limits: standardLimits, Grace: 15_000, Idle: silence, Lasting: true, AlsoLive: true}
	return Command{Kind: CommandOpen, Room: room, Caller: by, Open: open}
}

// restartAfter goes on with a snapshot of the state, lets time pass, and returns the session of the room r.
func (w *world) restartAfter(ms int64) *Session {
	w.t.Helper()
	before := w.s.Publish()
	var file bytes.Buffer
	err := before.WriteSnapshot(&file)
	if err == nil {
		w.s, err = ReadSnapshot(&file)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	if got := w.s.Publish().Lasting(); got != before.Lasting() || w.hash() != before.Hash() {
		w.t.Fatalf("the snapshot differs: lasting rooms hold %+v, want %+v", got, before.Lasting())
	}
	w.now += ms
	w.due()
	return w.s.Publish().Session("r")
}

func leaveOf(peer Caller) Command {
	return Command{Kind: CommandLeave, Room: "r", Caller: peer, Target: peer.Peer}
}

func TestLasting_EndsOnlyAfterItsSilence(t *testing.T) {
	w := newWorld(t)
	w.must(openLasting("r", Caller{}, 90*oneDay))
	w.must(openLasting("for ever", Caller{}, 0))
	ada := w.joined("r")
	w.must(single("r", ada, putOp("board", "1")))
	w.must(single("r", ada, Operation{Kind: OpPut, Key: "seat", Value: []byte("1"), Bind: ada.Peer}))
	if s := w.restartAfter(100 * oneDay); s == nil || s.SilentSince() != 0 {
		t.Fatal("a room with a peer counts as silent")
	}
	w.must(leaveOf(ada))
	left := w.s.wall
	s := w.restartAfter(89 * oneDay)
	if s == nil || s.Entry(DefaultStore, "board") == nil || s.Entry(DefaultStore, "seat") != nil ||
		s.SilentSince() != left {
		t.Fatalf("after 89 days: %+v", s)
	}
	w.must(single("r", Caller{}, putOp("board", "2")))
	if w.restartAfter(90*oneDay-1) == nil {
		t.Fatal("a write did not start the silence again")
	}
	if w.restartAfter(1) != nil {
		t.Error("the room has outlasted its silence")
	}
	if v := w.s.Publish(); v.Session("for ever") == nil || v.Lasting() != (Totals{Rooms: 1}) {
		t.Errorf("lasting rooms hold %+v, want the one without an end", v.Lasting())
	}
}

func TestLasting_LeavesRoomForCalls(t *testing.T) {
	w := newWorld(t)
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Rooms: 8, Bytes: 100_000}})
	refused := func(cmd Command, want string) {
		t.Helper()
		r := w.one(cmd)
		if r.Refusal == nil || r.Changed || r.Refusal.Details.Limit+" "+r.Refusal.Details.Reason != want {
			t.Fatalf("got %+v, want the limit %s", r.Refusal, want)
		}
	}
	host := withToken("eve", "host")
	host.Address = "eve"
	w.must(openLasting("r", host, 0))
	refused(openLasting("second", host, 0), "lasting_rooms caller")
	large := `"` + strings.Repeat("x", 49_700) + `"`
	seeded := openLasting("seeded", Caller{}, 0)
	seeded.Txn = &Txn{Then: []Operation{putOp("a", large), putOp("b", large)}}
	refused(seeded, "lasting_bytes cluster")
	for i := range 3 {
		w.must(openLasting(fmt.Sprint(i), Caller{}, 0))
	}
	refused(openLasting("fifth", Caller{}, 0), "lasting_rooms cluster")
	w.must(single("r", Caller{}, putOp("a", large)))
	visitor := w.joined("r")
	refused(single("r", visitor, putOp("b", strings.Repeat("1", 100))), "lasting_bytes cluster")

	call := joinCommand("call")
	call.Caller = host
	w.must(call)
	w.must(single("call", host, putOp("b", "1")))
	refused(openLasting("call", Caller{}, 0), "lasting_rooms cluster")
	w.must(Command{Kind: CommandEnd, Room: "r"})
	w.must(openLasting("call", host, 0))
	w.restartAfter(0)
}

func TestLasting_BarsRolesAndAnswersEnd(t *testing.T) {
	w := newWorld(t)
	host := withToken("eve", "host")
	ada, bob := w.joinedAs("r", "ada", "guest"), w.joinedAs("r", "bob", "guest")
	w.must(Command{Kind: CommandLeave, Room: "r", Caller: host, Target: bob.Peer, Bar: true, Idem: "i"})
	w.must(openLasting("r", host, 0))
	w.must(Command{
		Kind: CommandSetPeer, Room: "r", Caller: host, Target: ada.Peer, SetPeer: &SetPeer{Role: new("host")},
		Client: "c", Request: 1,
	})
	if s := w.restartAfter(oneDay - rememberFor); !s.barred("bob") {
		t.Fatal("the bar has ended early")
	}
	if s := w.restartAfter(rememberFor); s.barred("bob") || !s.GaveRole("ada") {
		t.Fatal("after a day, the bar must be over, and a user in the room must keep the role")
	}
	left := w.must(leaveOf(ada))
	if s := w.restartAfter(rememberFor); s.GaveRole("ada") || !s.RoleEndedAfter(left.Rev) || s.held.Bytes != 0 {
		t.Errorf("the empty room holds %+v", s.held)
	}
	w.s.Publish().Deadlines(func(d Deadline) { t.Errorf("the empty room has the timer %+v", d.Timer) })
}
