package socket

import (
	"testing"
	"testing/synctest"

	"conclave/api/internal/watch"
	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestMayEndAttachment(t *testing.T) {
	changes := []watch.RoomChange{{Moved: []string{"p1"}}, {}, {Moved: []string{"p3", "p4"}}}
	for peer, want := range map[string]bool{"p1": true, "p2": false, "p3": true, "p4": true, "p5": false} {
		if got := mayEndAttachment(changes, &fsm.Caller{Peer: peer}); got != want {
			t.Errorf("%s is concerned: %v", peer, got)
		}
	}
	if !mayEndAttachment([]watch.RoomChange{{}, {Ended: true}}, &fsm.Caller{Peer: "p5"}) {
		t.Error("the end of a session concerns everybody")
	}
}

func TestSocket_Wake_leavesAPeerAloneThatWatchesNothing(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newServer(t)
		quiet := s.join("r")
		k := quiet.socket
		wokenBy := func(moved string) (woken bool) {
			synctest.Wait()
			release := make(chan struct{})
			defer close(release)
			k.mu.Lock() // an item that the writer finds only if it is woken, and that keeps it running
			k.mail.queue = append(k.mail.queue, item{send: func() error { <-release; return nil }})
			k.mu.Unlock()
			k.Wake([]watch.RoomChange{{Room: "r", Moved: []string{moved}}, {Room: "r"}})
			k.mu.Lock()
			defer k.mu.Unlock()
			return k.mail.writing
		}
		if wokenBy("another") {
			t.Error("it was woken for another peer")
		}
		if !wokenBy(quiet.id) {
			t.Error("it was not woken for its own peer")
		}
	})
}
