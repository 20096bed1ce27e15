package fsm

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"conclave/internal/tier"
)

// TestHashRequest_Parts_NoRace: each room is in one part, and a difference in it shows in the hashes of that part alone. All
// parts together are the whole state.
func TestHashRequest_Parts_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	const rooms = 200
	state := func(different int) *View {
		w, open := newWorld(t), make([]Command, rooms)
		for i := range open {
			limits := standardLimits
			if i == different {
				limits.Peers++
			}
			open[i] = Command{Kind: CommandOpen, Room: fmt.Sprint("room ", i), Open: &Open{Limits: limits, Idle: 60_000}}
		}
		w.do(open...)
		for range 8 { // the results of a node's last batches belong to no room
			w.do(Command{})
		}
		return w.s.Publish()
	}
	hash := func(v *View, part, parts uint64) [32]byte {
		return HashRequest{Part: part, Parts: parts, View: v}.Hash()
	}
	all, filled := state(-1), map[uint64]bool{}
	for i := range rooms {
		other, differing := state(i), 0
		for part := range uint64(HashParts) {
			if hash(all, part, 1) != hash(other, part, 1) {
				differing++
				filled[part] = true
				if before := (part + HashParts - 2) % HashParts; hash(all, before, 3) == hash(other, before, 3) || hash(all, before, 2) != hash(other, before, 2) {
					t.Errorf("parts %d to %d do not have room %d at their end alone", before, part, i)
				}
			}
		}
		if differing != 1 {
			t.Fatalf("room %d is in %d parts", i, differing)
		}
	}
	if len(filled) < HashParts*8/10 {
		t.Errorf("%d rooms are in %d parts only", rooms, len(filled))
	}
	if hash(all, 7, HashParts) != hash(all, 0, HashParts) {
		t.Error("all parts together are not the whole state")
	}
}

// A request to hash is about the state before the batches of its entry, and
// changes nothing: who does not know it stays equal.
func TestMachine_HashRequest(t *testing.T) {
	tier.RaceSample(t)
	m := NewMachine(func(err error) { t.Error(err) })
	var requests []HashRequest
	m.Observe(func(p *Published) { requests = append(requests, p.Hashes...) })
	apply := func(index uint64, p *LogEntry) {
		data, err := EncodeLogEntry(p)
		if err != nil {
			t.Fatal(err)
		}
		m.Apply(&raft.Log{Index: index, Term: 1, Data: data})
	}
	apply(1, &LogEntry{V: 1, Batches: []Batch{{Node: "n1", Incarnation: 1, Register: &Register{}}}})
	before := m.View().Hash()
	apply(2, &LogEntry{V: 1, Term: 1, Controls: []Control{{Kind: ControlHash, Rev: 7}}, Batches: []Batch{{
		Node: "n1", Incarnation: 1, Seq: 1, Commands: []Command{{
			Kind: CommandJoin, Room: "r", Client: "c", Request: 1, Open: &Open{Limits: standardLimits},
			Join: &Join{Key: "secret", Node: "n1", Incarnation: 1},
		}},
	}}})
	if len(requests) != 1 || requests[0].Version != 7 || requests[0].View.Index() != 2 {
		t.Fatalf("got %+v", requests)
	}
	v := requests[0].View
	if v.Session("r") != nil || m.View().Session("r") == nil {
		t.Error("the view is not that of before the batches")
	}
	if v.Hash() == before { // the index is part of it
		t.Error("states as of two indexes have one hash")
	}

	other := NewState()
	other.Apply(1, 1, &LogEntry{V: 1, Batches: []Batch{{Node: "n1", Incarnation: 1, Register: &Register{}}}})
	other.Apply(2, 1, &LogEntry{V: 1, Term: 1}) // the same without the request
	if other.Publish().Hash() != v.Hash() {
		t.Error("the request changed the state")
	}
}
