package recent

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/ledger"
	"conclave/internal/tier"
)

func newRecords() *Records { return New("n1", func() int64 { return KeptFor }) }

func refusalBy(user string, n int) *refusal {
	return &refusal{wire.RefusedWrite{User: user, Do: "put", Key: fmt.Sprint(strings.Repeat("k", 200), n)}, 1, 1, user}
}

func TestRecords_NeverBlockWhoeverReports(t *testing.T) {
	r := newRecords() // nobody runs it
	for range 2 * queued {
		r.Refused(nil, &fsm.Command{}, wire.Errorf(wire.Forbidden, "no"))
	}
	for range 2 * queued {
		r.Observe(&fsm.Published{Results: []fsm.ResultFate{{}}})
	}
	if len(r.queue) != queued {
		t.Errorf("%d records wait", len(r.queue))
	}
}

func TestRefusals_OneCallerDoesNotPushOutTheOthers(t *testing.T) {
	r := newRecords()
	r.noteRefusal("r", refusalBy("ada", 0))
	for n := range 1000 {
		r.noteRefusal("r", refusalBy("bob", n))
	}
	if got := r.Refusals("r"); len(got) != 1+refusalsOfCaller || got[0].User != "ada" {
		t.Errorf("%d are kept, the first of %s", len(got), got[0].User)
	}
}

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func TestRecords_AreBoundedInMemory(t *testing.T) {
	before, r := liveHeap(), newRecords()
	for n := range 60_000 {
		room := fmt.Sprint("room", n/(1+n%3))
		r.noteRefusal(room, refusalBy(fmt.Sprint("user", n), n))
		left := &fsm.Event{Type: fsm.EventPeer, State: "left", Peer: &fsm.Peer{User: fmt.Sprint("user", n)}}
		r.noteDepartures(&fsm.RoomFrame{Room: room, Session: room, Holder: room, Frame: &fsm.Frame{Events: []*fsm.Event{left}}})
	}
	if live, most := liveHeap()-before, ledger.RefusalBytes+ledger.SessionBytes; live > most {
		t.Errorf("%d bytes of heap, for a bound of %d", live, most)
	}
	if r.Refusals("room0") != nil || r.Refusals("room59997") == nil {
		t.Error("the oldest must give way to the newest")
	}
}

func TestRefusals_TakeNoMoreMemoryThanIsCounted_NoRace(t *testing.T) {
	tier.NoRace(t)
	for _, perRoom := range []int{1, 3, 20, 100} {
		before, r := liveHeap(), newRecords()
		for n := range 30_000 {
			r.noteRefusal(fmt.Sprint("room", n/perRoom), refusalBy(fmt.Sprint("user", n/20), n))
		}
		if live := liveHeap() - before; live > r.refusals.pool.Used() {
			t.Errorf("with %d in each room, %d bytes of heap count as %d", perRoom, live, r.refusals.pool.Used())
		}
	}
}

func TestRecords_OneCallerDoesNotPushOutThoseOfOtherRooms(t *testing.T) {
	r := newRecords()
	note := func(who, room string) {
		r.noteRefusal(room, refusalBy(who, 0))
		left := &fsm.Event{Type: fsm.EventPeer, State: "left", Peer: &fsm.Peer{User: who}}
		r.noteDepartures(&fsm.RoomFrame{Room: room, Session: room, Holder: who, Frame: &fsm.Frame{Events: []*fsm.Event{left}}})
	}
	note("ada", "quiet")
	for n := range 40_000 {
		note("mallory", fmt.Sprint(n))
	}
	_, quiet := r.sessions.get("quiet")
	if _, first := r.sessions.get("0"); !quiet || first || r.Refusals("quiet") == nil || r.Refusals("0") != nil {
		t.Error("the records of whoever holds the most must give way, and only those")
	}
}

func TestSessions_ASearchFindsTheLatestOfManyVisitors(t *testing.T) {
	const visitors = usersOfSession + 2*unlistedUsers + 1
	s := &session{room: "r", id: "s", reason: "ended", touchedAt: KeptFor, users: map[string]fsm.Visit{}}
	for i := range visitors {
		s.visit(&fsm.Peer{User: fmt.Sprint(i)}, KeptFor)
	}
	r := newRecords()
	r.sessions.set(s.id, "", s)
	for user, want := range map[int]int{0: 1, usersOfSession: 0, visitors - unlistedUsers: 1, visitors - 1: 1, visitors: 0} {
		q := Search{User: fmt.Sprint(user), Limit: 1, Covers: func(string) bool { return true }}
		if found, _ := r.Sessions(fsm.NewState().Publish(), q); len(found.Sessions) != want {
			t.Errorf("visitor %d is found in %d sessions, want %d", user, len(found.Sessions), want)
		}
	}
}
