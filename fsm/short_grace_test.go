package fsm

import "testing"

func (w *world) joinedWithGrace(grace int64) Caller {
	join := joinCommand("a")
	join.Open.Grace = grace
	r := w.must(join)
	return Caller{Kind: CallerPeer, Peer: r.Peer, Gen: r.Gen}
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
			w := newWorldAt(t, test.rules)
			ada, bob := w.joinedWithGrace(test.grace), w.joined("a")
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

func TestDetach_WithoutGraceOnlyAClaimKeepsItsPeer(t *testing.T) {
	for _, test := range []struct {
		rules int
		when  *If
		stays bool
	}{{holdersGetGrace, &If{Absent: true}, true}, {holdersGetGrace, nil, false}, {FifthRules, &If{Absent: true}, false}} {
		w := newWorldAt(t, test.rules)
		ada, put := w.joinedWithGrace(0), putOp("seat", "1")
		w.joined("a")
		put.Bind, put.If = ada.Peer, test.when
		w.must(single("a", ada, put))
		w.restart()
		w.detach(ada)
		seat := func() bool { return w.s.Publish().Session("a").Entry(DefaultStore, "seat") != nil }
		w.now += 2999
		if w.due(); seat() != test.stays {
			t.Errorf("%+v: the entry is there: %v", test, seat())
		}
		w.now++
		if w.due(); seat() {
			t.Errorf("%+v: the entry is there after 3 s", test)
		}
	}
}

func TestAttach_AHolderResumesOnlyWithinTheRoomsGrace(t *testing.T) {
	for _, test := range []struct {
		grace, after int64
		resumes      bool
	}{{0, 0, false}, {500, 499, true}, {500, 500, false}} {
		w := newWorldAt(t, holdersGetGrace)
		ada := w.joinedWithGrace(test.grace)
		w.must(single("a", ada, Operation{Kind: OpAcquire, Key: "k", Lock: &LockRequest{}}))
		w.detach(ada)
		w.now += test.after
		if w.due(); w.s.Publish().Session("a") == nil {
			t.Fatal("the session has ended, so the next one could grant the lock")
		}
		attach := &Attach{Peer: ada.Peer, Key: "secret", Node: "n1", Incarnation: 1}
		no := w.one(Command{Kind: CommandAttach, Room: "a", Attach: attach}).Refusal
		if (no == nil) != test.resumes || no != nil && no.Code != CodeNotFound {
			t.Errorf("%+v: got %v", test, no)
		}
	}
}
