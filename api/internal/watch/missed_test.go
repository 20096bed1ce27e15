package watch

import (
	"hash/maphash"
	"testing"

	"conclave/fsm"
)

// Otherwise one caller could fill the memory with indexes, by resuming and leaving again and again.
func TestMissedIndex_needsManyResumesAndEndsWithItsFeed(t *testing.T) {
	f := newFeed(testHub(), "r", nil)
	w := &follower{feed: f}
	f.members++
	f.joinCadence(w, 0)
	ring := new(fsm.Ring)
	for n := range resumesPerIndex + 1 {
		if _, ok := f.missed.find(ring, 0, 1, nil); ok != (n == resumesPerIndex) || ok != (f.missed.revs != nil) {
			t.Fatalf("resume %d: found %t, with the index %v", n+1, ok, f.missed.revs)
		}
	}
	expiry := f.missed.expiry
	(&Hub{seed: maphash.MakeSeed()}).leaveFeed(w)
	if f.missed.revs != nil || expiry.Stop() {
		t.Error("the index or its timer has outlived the feed")
	}
}
