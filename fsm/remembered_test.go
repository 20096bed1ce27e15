package fsm

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// allocated is how many bytes a function allocates. Tests count work in them, so that
// the machine's speed does not matter.
func allocated(do func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// waiting has a client ask n times for a lock that another one holds, or for n such locks. Its requests come from as
// many peers as that takes; it returns the first.
func waiting(w *world, n, locks int) (ada Caller) {
	join := joinCommand("r")
	join.Open.Limits.LockWaiters, join.Open.Limits.Locks, join.Open.Limits.Peers = n, locks, 2500+n
	w.must(join)
	holder := w.joined("r")
	for i := range locks {
		w.must(lockKey(holder, i, 0))
	}
	ada = w.joined("r")
	peer := ada
	for i := range n {
		if i > 0 && i%maxPeerLocks == 0 {
			peer = w.joined("r")
		}
		cmd := lockKey(peer, i%locks, 60_000)
		cmd.Client, cmd.Request = "c", uint64(i+1)
		w.must(cmd)
	}
	return ada
}

func lockKey(by Caller, i int, wait int64) Command {
	cmd := acquireCommand("r", by, 0, wait)
	cmd.Acquire.Key = fmt.Sprint("k", i)
	return cmd
}

// TestRegression_WhatIsRememberedIsNotCopied_NoRace: remembering one more answer costs the same,
// however much a caller has asked before. When it did not, each request copied the answers
// of a client with many waiting acquires or large results, and each repeat of a waiting
// acquire copied the idempotency keys of its session.
func TestRegression_WhatIsRememberedIsNotCopied_NoRace(t *testing.T) {
	tier.NoRace(t)
	put := func(by Caller, id int) Command {
		cmd := single("r", by, putOp("a", "1"))
		cmd.Client, cmd.Request = "c", uint64(id)
		return cmd
	}
	for name, test := range map[string]struct {
		before  func(w *world, n int) Caller
		request func(by Caller, id int) Command
	}{
		"writes of a client whose acquires wait": {
			func(w *world, n int) Caller { return waiting(w, n, 1) }, put,
		},
		"reads of a client whose answers are over their bytes": {
			func(w *world, n int) Caller {
				ada := w.joined("r")
				// Of 5000/5 bytes each, 200 answers are as many as are kept.
				w.must(single("r", ada, putOp("large", `"`+strings.Repeat("x", n/5)+`"`)))
				for i := range rememberedResults {
					get := single("r", ada, Operation{Kind: OpGet, Key: "large"})
					get.Client, get.Request = "c", uint64(i+1)
					w.must(get)
				}
				return ada
			},
			func(by Caller, id int) Command {
				cmd := single("r", by, Operation{Kind: OpGet, Key: "large"})
				cmd.Client, cmd.Request = "c", uint64(id)
				return cmd
			},
		},
		"repeats of a waiting acquire under its key": {
			func(w *world, n int) Caller {
				holder := w.joined("r")
				w.must(acquireCommand("r", holder, 0, 0))
				for i := range n {
					cmd := single("r", Caller{User: "u"}, putOp("a", "1"))
					cmd.Idem = fmt.Sprint("key", i)
					w.must(cmd)
				}
				return Caller{User: "u", Owner: "o"}
			},
			func(by Caller, _ int) Command {
				cmd := acquireCommand("r", by, 5000, 60_000)
				cmd.Idem, cmd.Acquire.Node, cmd.Acquire.Incarnation, cmd.Acquire.Name = "wait", "n1", 1, "w"
				return cmd
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			each := func(n int) uint64 {
				w := newWorld(t)
				by := test.before(w, n)
				const requests = 500
				return allocated(func() {
					for i := range requests {
						w.must(test.request(by, 1_000_000+i))
					}
				}) / requests
			}
			few, many := each(20), each(5000)
			t.Logf("bytes for each request after 20: %d, after 5000: %d", few, many)
			if many > 2*few {
				t.Errorf("%d bytes for each request after 20 others, %d after 5000", few, many)
			}
		})
	}
}

// TestRegression_ASnapshotOfManyWaits_NoRace: a client that reconnected again and again could
// have more waiting acquires than a snapshot's record may have answers. No replica could
// read such a snapshot.
func TestRegression_ASnapshotOfManyWaits_NoRace(t *testing.T) {
	tier.NoRace(t)
	w := newWorld(t)
	ada := waiting(w, maxClientWaits, 10)
	more := lockKey(ada, 0, 60_000)
	more.Client, more.Request = "c", maxClientWaits+1
	if no := w.one(more).Refusal; no == nil || no.Details.Limit != "waiting_acquires" {
		t.Errorf("one more is refused with %+v", no)
	}
	more.Request = 1
	if r := w.must(more); r.Waiting != 1 {
		t.Errorf("the first, repeated: %+v", r)
	}
	hash := w.hash()
	w.restart()
	if w.hash() != hash {
		t.Error("the snapshot gives another state")
	}
	// The state that was read still knows where each of them waits.
	r := w.one(Command{Kind: CommandCancel, Room: "r", Caller: ada, Client: "c", Request: maxClientWaits + 2, Cancel: &Cancel{Request: 7}})
	if code(r) != CodeLockTimeout || r.Refusal.Details.Key != "k6" || !r.Changed {
		t.Errorf("cancelled: %+v, %+v", r, r.Refusal)
	}
}

// TestG9_WaitsThatEndTogether: as many acquires as one connection may have waiting can end
// at once, and a client that lost its connection then still learns of each of them.
func TestG9_WaitsThatEndTogether(t *testing.T) {
	w := newWorld(t)
	const n = 1024
	ada := waiting(w, n, n)
	holder := w.s.Publish().Session("r").Lock(DefaultStore, "k0").Oldest().Owner.Peer
	w.must(Command{Kind: CommandLeave, Room: "r", Caller: Caller{User: "host"}, Target: holder})
	for i := range n {
		cmd := lockKey(ada, i, 60_000)
		cmd.Client, cmd.Request = "c", uint64(i+1)
		if r := w.must(cmd); r.Fence == 0 || !r.Repeated {
			t.Fatalf("acquire %d answers %+v", i, r)
		}
	}
}

// TestRegression_ACancelFindsItsLock: what a cancel costs does not grow with the number of locks
// that its peer holds or waits for.
func TestRegression_ACancelFindsItsLock(t *testing.T) {
	each := func(n int) uint64 {
		w := newWorld(t)
		ada := waiting(w, n, n)
		const cancels = 20
		return allocated(func() {
			for i := range uint64(cancels) {
				request := uint64(n) - i
				r := w.one(Command{
					Kind: CommandCancel, Room: "r", Caller: ada, Client: "c", Request: uint64(n) + 1 + i, Cancel: &Cancel{Request: request},
				})
				if want := fmt.Sprint("k", request-1); code(r) != CodeLockTimeout || r.Refusal.Details.Key != want {
					t.Fatalf("the wait for %s: %+v", want, r.Refusal)
				}
			}
		}) / cancels
	}
	few, many := each(20), each(2000)
	t.Logf("bytes for each cancel among 20 locks: %d, among 2000: %d", few, many)
	if many > 2*few {
		t.Errorf("%d bytes for each cancel among 20 locks, %d among 2000", few, many)
	}
}

// TestRegression_OneCallerFillsTheMemoryForAnswers: answers with large values took all of a session's memory. Then
// nobody could write with an Idempotency-Key for ten minutes, not even to release a lock.
func TestRegression_OneCallerFillsTheMemoryForAnswers(t *testing.T) {
	never := uint64(99_999)
	list := `["` + strings.Repeat("x", 60_000) + `"]`
	for name, op := range map[string]Operation{
		"appends to a large list":    {Kind: OpAppend, Key: "list", Value: []byte("[1]")},
		"conflicts on a large value": {Kind: OpPut, Key: "list", Value: []byte("1"), If: &If{Rev: &never}},
		"reads of a large value":     {Kind: OpGet, Key: "list"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.joined("r")
			hog, other := Caller{Owner: "hog", Address: "10.0.0.1"}, Caller{Owner: "other", Address: "10.0.0.2"}
			w.must(single("r", hog, putOp("list", list)))
			fence := w.must(acquireCommand("r", hog, 60_000, 0)).Fence
			for i := range 1200 {
				cmd := single("r", hog, op)
				cmd.Idem = fmt.Sprint("key ", i)
				if r := w.one(cmd); code(r) == CodeLimitExceeded {
					t.Fatalf("request %d: %v", i, r.Refusal)
				}
			}
			put := single("r", other, putOp("a", "1"))
			put.Idem = "another's"
			w.must(put)
			release := single("r", hog, Operation{Kind: OpRelease, Key: "k", Fence: fence})
			release.Idem = "release"
			w.must(release)
		})
	}
}

// TestRegression_ManyJoinsAndLeavesCloseNoRoom_NoRace: each join was remembered for ten minutes, and a room that remembered
// 6,000 of them took no newcomers.
func TestRegression_ManyJoinsAndLeavesCloseNoRoom_NoRace(t *testing.T) {
	tier.NoRace(t)
	w := newWorld(t)
	w.joined("r")
	for i := range 7000 {
		join := joinCommand("r")
		join.Client, join.Request = fmt.Sprint("client ", i), 1
		peer := w.must(join).Peer
		w.must(Command{Kind: CommandLeave, Room: "r", Target: peer, Caller: Caller{Kind: CallerPeer, Peer: peer}})
	}
}

// TestRegression_LargeAnswersAreNotForgotten: a client that lost its connection after 100 answers with large values
// learned only the last four of them.
func TestRegression_LargeAnswersAreNotForgotten(t *testing.T) {
	w := newWorld(t)
	ada := w.joined("r")
	w.must(single("r", ada, putOp("list", `["`+strings.Repeat("x", 60_000)+`"]`)))
	request := func(id uint64) Command {
		cmd := single("r", ada, Operation{Kind: OpAppend, Key: "list", Value: []byte("[1]")})
		cmd.Client, cmd.Request = "c", id
		return cmd
	}
	var first [257]Result
	for id := range uint64(256) {
		first[id+1] = w.must(request(id + 1))
	}
	for id := range uint64(256) {
		r := w.must(request(id + 1))
		if r.Rev != first[id+1].Rev || r.Ops[0].Version != first[id+1].Ops[0].Version {
			t.Fatalf("request %d answers %+v, then %+v", id+1, first[id+1], r)
		}
	}
}

// TestRegression_ClientsThatHaveGoneGiveWay_NoRace: the answers of clients that no peer uses any more leave room for those of
// others, also in a small room that lasts long.
func TestRegression_ClientsThatHaveGoneGiveWay_NoRace(t *testing.T) {
	tier.NoRace(t)
	defer func(before int) { rememberedBytes = before }(rememberedBytes)
	rememberedBytes = 4 << 20
	w := newWorld(t)
	w.joined("r")
	request := func(client string, id uint64, reads int) Command {
		cmd := Command{Kind: CommandTxn, Room: "r", Client: client, Request: id, Txn: &Txn{}}
		for range reads { // of absent keys
			cmd.Txn.Then = append(cmd.Txn.Then, Operation{Kind: OpGet, Store: DefaultStore, Key: "k"})
		}
		return cmd
	}
	for i := range 60 { // 15 clients
		cmds := make([]Command, 100)
		for j := range cmds {
			cmds[j] = request(fmt.Sprint("gone ", i/4), uint64(i%4*100+j+1), MaxOperations)
		}
		w.do(cmds...)
		w.log = nil
	}
	for i := range 10 {
		w.must(request(fmt.Sprint("next ", i), 1, 1))
	}
	for id := range uint64(256) {
		w.must(request("next 0", id+2, 3))
	}
	if r := w.must(request("next 0", 2, 3)); !r.Repeated {
		t.Errorf("the first of 256 answers: %+v", r)
	}
}

// TestRegression_AWaitThatRunsAgainHasOneAnswer: the state kept the answer to the first wait of a repeated acquire
// beside that to the second one. A snapshot has room for one, so the states of replicas differed.
func TestRegression_AWaitThatRunsAgainHasOneAnswer(t *testing.T) {
	w := newWorld(t)
	keeper := w.joined("r")
	fence := w.must(locking(keeper, LockRequest{}, 0)).Fence
	wait := locking(Caller{User: "u", Owner: "o"}, LockRequest{TTL: 60_000}, 60_000)
	wait.Client, wait.Request, wait.Hash = "c", 1, []byte("wait")
	wait.Acquire.Node, wait.Acquire.Incarnation, wait.Acquire.Name = "n1", 1, "w"
	w.must(wait)
	w.propose(&LogEntry{Controls: []Control{{Kind: ControlNodeGone, Term: w.term, Room: "r", Node: "n1", Incarnation: 1}}})
	if r := w.must(wait); r.Waiting != 1 {
		t.Fatalf("the repeat does not wait: %+v", r)
	}
	w.must(single("r", keeper, Operation{Kind: OpRelease, Key: "k", Fence: fence}))
	w.restart()
}
