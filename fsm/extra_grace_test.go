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

func TestDetach_AShortGraceLastsAsLongAsAClientTrustsItsLock(t *testing.T) {
	for _, test := range []struct {
		name        string
		rules       int
		grace, want int64
		lock        *LockRequest
	}{
		{"no grace", holdersGetGrace, 0, 3000, &LockRequest{}},
		{"a short grace", holdersGetGrace, 999, 3000, &LockRequest{}},
		{"a grace that clients keep up with", holdersGetGrace, 1000, 1000, &LockRequest{}},
		{"no lock", holdersGetGrace, 0, 0, nil},
		{"a lock that ends with the connection", holdersGetGrace, 0, 0, &LockRequest{OnDetach: true}},
		{"earlier rules", FifthRules, 0, 0, &LockRequest{}},
	} {
		t.Run(test.name, func(t *testing.T) {
			w, join := newWorldAt(t, test.rules), joinCommand("a")
			join.Open.Grace = test.grace
			joined := w.must(join)
			ada, bob := Caller{Kind: CallerPeer, Peer: joined.Peer, Gen: joined.Gen}, w.joined("a")
			acquire := func(by Caller, lock *LockRequest) Result {
				return w.one(single("a", by, Operation{Kind: OpAcquire, Key: "k", Lock: lock}))
			}
			if test.lock != nil && acquire(ada, test.lock).Refusal != nil {
				t.Fatal("the lock was refused")
			}
			w.detach(ada)
			if w.restart(); test.want > 0 {
				w.now += test.want - 1
				if w.due(); acquire(bob, &LockRequest{}).Refusal == nil {
					t.Fatalf("the lock changed hands before %d ms", test.want)
				}
				w.now++
			}
			if w.due(); w.s.Publish().Session("a").Peer(ada.Peer) != nil || acquire(bob, &LockRequest{}).Refusal != nil {
				t.Errorf("the peer or its lock remains after %d ms", test.want)
			}
		})
	}
}
