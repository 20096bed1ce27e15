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
