package socket

import (
	"testing"

	"conclave/api/internal/watch"
)

func TestMayEndAttachment(t *testing.T) {
	changes := []watch.RoomChange{{Moved: []string{"p1"}}, {}, {Moved: []string{"p3", "p4"}}}
	for peer, want := range map[string]bool{"p1": true, "p2": false, "p3": true, "p4": true, "p5": false} {
		if got := mayEndAttachment(changes, peer); got != want {
			t.Errorf("%s is concerned: %v", peer, got)
		}
	}
	if !mayEndAttachment([]watch.RoomChange{{}, {Ended: true}}, "p5") {
		t.Error("the end of a session concerns everybody")
	}
}
