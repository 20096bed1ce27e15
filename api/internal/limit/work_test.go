package limit

import (
	"testing"

	"conclave/api/internal/protocol"
	"conclave/fsm"
)

func TestMeter_NotesAllValuesButThatOfASmallPut(t *testing.T) {
	for _, test := range []struct {
		kind        fsm.OpKind
		bytes, want int
	}{{fsm.OpPut, untrackedBytes, 0}, {fsm.OpPut, untrackedBytes + 1, untrackedBytes + 1}, {fsm.OpAppend, 3, 3}} {
		m := &Meter{pendingBytes: map[valueKey]int{}}
		op := fsm.Operation{Kind: test.kind, Store: "s", Key: "k", Value: make([]byte, test.bytes)}
		m.TrackPending("r", protocol.SingleOp(op), 1)
		if got := m.pendingBytes[valueKey{"r", "s", "k"}]; got != test.want {
			t.Errorf("%+v: %d bytes are noted", test, got)
		}
		if m.TrackPending("r", protocol.SingleOp(op), -1); len(m.pendingBytes) != 0 {
			t.Errorf("%+v: the note stays", test)
		}
	}
}

func TestMeter_AddsToOneNumberGrowItOnce(t *testing.T) {
	m := &Meter{pendingBytes: map[valueKey]int{}, pendingAdds: map[fieldKey]pendingAdd{}}
	add := func(field string, sign int) int {
		options := &fsm.ComputeOptions{Path: []string{field}, Initial: make([]byte, 200)}
		m.TrackPending("r", protocol.SingleOp(fsm.Operation{Kind: fsm.OpAdd, Store: "s", Key: "k", Options: options}), sign)
		return m.Pending("r", "s", "k")
	}
	one := add("a", 1)
	for range 499 {
		add("a", 1)
	}
	if both := add("b", 1); one < 200 || both != 2*one {
		t.Errorf("one add brings %d bytes, and 501 adds to two fields %d", one, both)
	}
	for range 500 {
		add("a", -1)
	}
	if add("b", -1) != 0 || len(m.pendingBytes)+len(m.pendingAdds) != 0 {
		t.Error("a note stays")
	}
}
