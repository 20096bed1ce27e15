package recent

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/fsm"
)

func newRecords() *Records { return New("n1", func() int64 { return KeptFor }) }

func refusalBy(user string, n int) refusal {
	return refusal{wire.RefusedWrite{User: user, Do: "put", Key: fmt.Sprint(strings.Repeat("k", 200), n)}, 1, 1}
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
		r.noteDepartures(&fsm.RoomFrame{Room: room, Session: room, Frame: &fsm.Frame{Events: []*fsm.Event{left}}})
	}
	if live, most := liveHeap()-before, refusalBytes+sessionBytes; live > most*3/2 {
		t.Errorf("%d bytes of heap, for a bound of %d", live, most)
	}
	if r.Refusals("room0") != nil || r.Refusals("room59997") == nil {
		t.Error("the oldest must give way to the newest")
	}
}
