package watch

import (
	"fmt"
	"slices"
	"testing"
)

// woken is a watcher that keeps what it was woken with.
type woken struct {
	Watcher
	wakes [][]RoomChange
}

func (w *woken) Wake(list []RoomChange) { w.wakes = append(w.wakes, slices.Clone(list)) }

// Changes that came while the shard was busy wake each watcher once, with all changes of its room.
func TestShard_WakesOnceForWhatHasPiledUp(t *testing.T) {
	a, b := new(woken), new(woken)
	s := shard{rooms: map[string]map[Watcher]struct{}{"a": {a: {}}, "b": {b: {}}}}
	s.wake([]RoomChange{
		{Room: "a", Moved: []string{"p1"}},
		{Room: "none", Ended: true},
		{Room: "b", Moved: []string{"p2"}},
		{Room: "a"},
		{Room: "a", Moved: []string{"p3", "p4"}},
	}, false)
	if len(a.wakes) != 1 || len(b.wakes) != 1 {
		t.Fatalf("%d and %d wakes", len(a.wakes), len(b.wakes))
	}
	forA, forB := a.wakes[0], b.wakes[0]
	if len(forA) != 3 || len(forB) != 1 {
		t.Errorf("got %v and %v", forA, forB)
	}
	var moved []string
	for _, change := range forA {
		moved = append(moved, change.Moved...)
	}
	slices.Sort(moved)
	if got := fmt.Sprint(moved); got != "[p1 p3 p4]" {
		t.Errorf("the watcher of a is told that %s have moved", got)
	}
}

// resting is a watcher that does nothing.
type resting struct{ Watcher }

func (*resting) Wake([]RoomChange) {}

// BenchmarkHub_Wake finds and wakes the watchers of a room that has changed, of a hub with 10,000 watchers in all. One
// iteration is one change.
func BenchmarkHub_Wake(b *testing.B) {
	for _, each := range []int{1, 1000} {
		b.Run(fmt.Sprintf("watchers=%d", each), func(b *testing.B) {
			s := shard{rooms: map[string]map[Watcher]struct{}{}}
			for i := range max(10_000/each/hubShards, 1) {
				room := map[Watcher]struct{}{}
				for range each {
					room[new(resting)] = struct{}{}
				}
				s.rooms[fmt.Sprint("room-", i)] = room
			}
			list := []RoomChange{{Room: "room-0"}}
			b.ReportAllocs()
			for b.Loop() {
				s.wake(list, false)
			}
		})
	}
}
