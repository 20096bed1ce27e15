package fsm

import (
	"runtime"
	"testing"
	"weak"
)

func TestG12_AViewOfOneRoomKeepsNoRememberedResponses(t *testing.T) {
	w := newWorld(t)
	put := single("r", w.joined("r"), putOp("k", "1"))
	put.Client, put.Request = "c", 1
	w.must(put)
	whole := w.s.Publish()
	responses, ok := whole.Session("r").remembered.clients.get(put.memoryKey())
	if !ok {
		t.Fatal("the response is not remembered")
	}
	old, one := weak.Make(responses), whole.OfRoom("r")
	if whole.OfRoom("r") != one {
		t.Error("each watcher gets a copy of its own")
	}
	if other := whole.OfRoom("other"); other.Session("r") != nil {
		t.Error("the view of another room has this one")
	}

	runtime.GC() // only the view of the room is still in use
	if old.Value() != nil {
		t.Error("the remembered responses are in memory")
	}
	if one.Session("r").Entry(DefaultStore, "k") == nil {
		t.Error("the view lacks the room's entry")
	}
}
