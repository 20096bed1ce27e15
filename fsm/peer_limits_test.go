package fsm

import (
	"bytes"
	"fmt"
	"testing"

	"conclave/internal/tier"
)

// largest returns a command that opens room r with the limits of the profile "large".
func largest() Command {
	join := joinCommand("r")
	l := &join.Open.Limits
	l.KeysPerStore, l.Stores, l.SessionBytes, l.Peers, l.Locks, l.LockWaiters = 10_000, 256, 16<<20, 20_000, 10_000, 10_000
	return join
}

func boundTo(peer Caller, i int) Operation {
	op := putOp(fmt.Sprint("k", i), `1`)
	op.Bind = peer.Peer
	return op
}

// TestRegression_APeerWithAMillionEntries: when a peer left, one command deleted all entries bound to it. The rooms of
// the whole cluster waited for that.
func TestRegression_APeerWithAMillionEntries(t *testing.T) {
	w := newWorld(t)
	w.must(largest())
	ada, bob := w.joined("r"), w.joined("r")
	for i := range maxBoundEntries {
		w.must(single("r", bob, boundTo(ada, i)))
	}
	refused := func(op Operation) {
		t.Helper()
		if r := w.one(single("r", bob, op)); !refusedBy(r, "bound_entries", maxBoundEntries, maxBoundEntries+1) {
			t.Errorf("one more: %+v", r.Refusal)
		}
	}
	more := boundTo(ada, maxBoundEntries)
	refused(more)
	w.must(single("r", bob, putOp(more.Key, `1`)))
	more.Kind = OpUpdate
	refused(more) // the entry exists, and is bound to nobody

	w.must(single("r", bob, boundTo(ada, 0))) // it is bound to ada already
	w.must(single("r", bob, boundTo(bob, 0))) // now to another peer
	w.must(single("r", bob, more))            // so there is place for one
	w.must(single("r", bob, Operation{Kind: OpDelete, Key: more.Key}))
	w.restart()
	w.must(single("r", bob, more))
	refused(boundTo(ada, maxBoundEntries+1))

	w.must(Command{Kind: CommandLeave, Room: "r", Caller: bob, Target: ada.Peer})
	if n := w.s.Publish().Session("r").Counts().Keys; n != 1 {
		t.Errorf("%d entries are left, want that of bob", n)
	}
}

// TestRegression_APeerWithAllLocks: when a peer left, one command ended all its locks and waits, and gave the locks to
// all who waited for them.
func TestRegression_APeerWithAllLocks(t *testing.T) {
	w := newWorld(t)
	w.must(largest())
	ada, bob := w.joined("r"), w.joined("r")
	refused := func(cmd Command) {
		t.Helper()
		if r := w.one(cmd); !refusedBy(r, "peer_locks", maxPeerLocks, maxPeerLocks+1) {
			t.Errorf("one more: %+v", r.Refusal)
		}
	}
	w.must(lockKey(bob, 0, 0))
	for i := range maxPeerLocks / 2 {
		w.must(lockKey(ada, 0, 60_000)) // many places in one queue
		w.must(lockKey(ada, i+1, 0))
	}
	refused(lockKey(ada, 0, 60_000))
	refused(lockKey(ada, maxPeerLocks, 0))
	refused(single("r", ada, Operation{Kind: OpAcquire, Key: "other", Lock: &LockRequest{}}))
	w.must(lockKey(ada, 1, 0)) // ada holds it already

	// One grant answers all waits of ada for this lock.
	w.must(Command{Kind: CommandLeave, Room: "r", Caller: bob, Target: bob.Peer})
	w.restart()
	for i := range maxPeerLocks/2 - 1 {
		w.must(lockKey(ada, maxPeerLocks+i, 0))
	}
	refused(lockKey(ada, 2*maxPeerLocks, 0))
}

// TestLocks_HaveAPlaceLimit_NoRace: one room could be filled with places in the queues of its locks without an end.
func TestLocks_HaveAPlaceLimit_NoRace(t *testing.T) {
	tier.NoRace(t)
	w := newWorld(t)
	app := openFrom("10.0.0.1", "r")
	w.must(app)
	most := app.Open.Limits.lockPlaces()
	var r Result
	for i := 0; r.Refusal == nil && i <= most; i++ {
		cmd := lockKey(Caller{User: "stranger", Owner: fmt.Sprint("o", i), Address: "10.0.0.2"}, i%100, 60_000)
		cmd.Acquire.Lock.TTL = 60_000
		r = w.one(cmd)
		w.log = nil
	}
	if !refusedBy(r, "lock_places", int64(most), int64(most)+1) {
		t.Errorf("one more: %+v", r.Refusal)
	}
}

// TestLocks_AllCanBeHeld_NoRace: the limit of all places leaves one for each lock that a session may have.
func TestLocks_AllCanBeHeld_NoRace(t *testing.T) {
	tier.NoRace(t)
	w := newWorld(t)
	app := openFrom("10.0.0.1", "r")
	app.Open.Limits.Locks = 10_010
	w.must(app)
	for i := range app.Open.Limits.Locks {
		cmd := lockKey(Caller{User: "job", Owner: "o"}, i, 0)
		cmd.Acquire.Lock.TTL = 60_000
		w.must(cmd)
		w.log = nil
	}
}

// BenchmarkLeave_WithTheMost removes a peer with as much as may end with it. No room is served meanwhile.
func BenchmarkLeave_WithTheMost(b *testing.B) {
	for name, fill := range map[string]func(w *world, ada, bob Caller){
		"entries": func(w *world, ada, bob Caller) {
			for i := range maxBoundEntries {
				w.must(single("r", bob, boundTo(ada, i)))
			}
		},
		"locks": func(w *world, ada, _ Caller) {
			for i := range maxPeerLocks {
				w.must(lockKey(ada, i, 0))
			}
		},
		"locks that others wait to share": func(w *world, ada, _ Caller) {
			const locks, each = 1_000, 9
			for i := range locks {
				w.must(lockKey(ada, i, 0))
				for k := range each {
					cmd := lockKey(Caller{User: "u", Owner: fmt.Sprint("o", k)}, i, 60_000)
					cmd.Acquire.Lock = LockRequest{TTL: 60_000, Shared: true}
					w.must(cmd)
				}
			}
		},
	} {
		b.Run(name, func(b *testing.B) {
			w := newWorld(b)
			w.must(largest())
			ada, bob := w.joined("r"), w.joined("r")
			fill(w, ada, bob)
			var file bytes.Buffer
			if err := w.s.Publish().WriteSnapshot(&file); err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				b.StopTimer()
				s, err := ReadSnapshot(bytes.NewReader(file.Bytes()))
				if err != nil {
					b.Fatal(err)
				}
				leaving := *w
				leaving.s = s
				b.StartTimer()
				leaving.must(Command{Kind: CommandLeave, Room: "r", Caller: bob, Target: ada.Peer})
			}
		})
	}
}
