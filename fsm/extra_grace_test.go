package fsm

import "testing"

// silenced detaches a peer of the room "a" because its node has fallen silent.
func (w *world) silenced(peer Caller) {
	w.propose(&LogEntry{Controls: []Control{{
		Kind: ControlNodeGone, Term: w.term, Room: "a", Session: w.s.Publish().Session("a").ID, Node: "n1", Incarnation: 1,
		Peers: []PeerGen{{peer.Peer, peer.Gen}}, ExtraGrace: 40_000,
	}}})
}

func TestNodeGone_ExtraGrace(t *testing.T) {
	for rules, want := range map[int]int64{FourthRules: 15_000, silentNodesGiveGrace: 55_000} {
		w := newWorldAt(t, rules)
		ada := w.joined("a")
		grace := func() int64 { return w.s.Publish().Session("a").Peer(ada.Peer).Deadline - w.now }
		w.silenced(ada)
		if w.restart(); grace() != want {
			t.Errorf("rules %d: the grace is %d ms, want %d", rules, grace(), want)
		}
		attach := &Attach{Peer: ada.Peer, Key: "secret", Node: "n1", Incarnation: 1}
		ada.Gen = w.must(Command{Kind: CommandAttach, Room: "a", Attach: attach}).Gen
		if w.detach(ada); grace() != 15_000 {
			t.Errorf("rules %d: the next grace is %d ms", rules, grace())
		}
	}
}

func TestNodeGone_LeavingTheCallEndsTheExtraGrace(t *testing.T) {
	w, ada := inCall(t)
	w.silenced(ada)
	w.now += 1000
	w.must(callCommand(CallEvent{Kind: CallLeft, At: w.wall(), User: "ada", Connection: 1}))
	if w.due(); w.s.Publish().Session("a").Peer(ada.Peer) != nil {
		t.Error("the peer is still there")
	}
}
