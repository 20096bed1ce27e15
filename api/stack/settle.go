package stack

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"conclave/client"
	"conclave/fsm"
)

// settleLimit is longer than any backoff, and than the silence after which clients and nodes give up a connection.
const settleLimit = 90 * time.Second

// settle is the checker "settles": when the faults have ended, all watchers come to agree with the state. Their mirrors
// only have to reach the last write, because checkMirrors then compares them, including their kept messages.
func (w *world) settle(people []*person) {
	deadline := time.Now().Add(settleLimit)
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, 5*time.Second) {
		time.Sleep(pause)
		w.Settle()
		wrong := w.rec.behind()
		for _, p := range people {
			wrong = append(wrong, p.disagrees(w.Node(0).View().Session(hall), people)...)
		}
		if len(wrong) == 0 || time.Now().After(deadline) {
			for _, complaint := range wrong {
				w.t.Errorf("settles: %s", complaint)
			}
			return
		}
	}
}

// behind names the mirrors that lack the last write.
func (r *Record) behind() (wrong []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.watchers {
		if _, ok := w.mirror.Get(lastKey); !ok && w.mirror.Err() == nil { // an error is for checkFinalErrors
			wrong = append(wrong, fmt.Sprintf("the mirror of %s stays at rev %d", w.user, w.mirror.Rev()))
		}
	}
	return wrong
}

// disagrees says where the person's presence, peer count and tally differ from the state.
func (p *person) disagrees(s *fsm.Session, people []*person) (wrong []string) {
	if p.room == nil || p.room.Err() != nil {
		return nil // checkFinalErrors reports that
	}
	say := func(what string, got, want any) {
		wrong = append(wrong, fmt.Sprintf("%s on %s has %s %v, want %v", p.user, p.room.Node(), what, got, want))
	}
	if self := s.Peer(p.room.Peer()); self == nil || !self.Attached || p.room.State() != client.Attached {
		say("the state", p.room.State(), "an attached peer")
	}
	if p.stream.PeerCount {
		ctx, cancel := context.WithTimeout(p.ctx, time.Millisecond)
		defer cancel()
		if got, _ := p.room.PeerCount(ctx); got != s.PeerCount() {
			say("the peer count", got, s.PeerCount())
		}
	}
	p.seen.Lock()
	seen, tally := maps.Clone(p.presence), p.tally
	p.seen.Unlock()
	if want := votes(s); tally == nil || !maps.Equal(tally.Counts, want) {
		say("the tally", tally, want)
	}
	for _, other := range people {
		if other == p || other.room == nil || other.room.Err() != nil {
			continue
		}
		other.seen.Lock()
		want := fmt.Sprint(other.value)
		other.seen.Unlock()
		if got := seen[other.room.Peer()]; got != want {
			say(fmt.Sprintf("as the presence of %s on %s", other.user, other.room.Node()), got, want)
		}
	}
	return wrong
}

func votes(s *fsm.Session) map[string]int {
	counts := map[string]int{}
	s.Entries("default", "vote/", "", func(e *fsm.Entry) bool {
		var choice string
		_ = json.Unmarshal(e.Value, &choice) // all votes are strings
		counts[choice]++
		return true
	})
	return counts
}
