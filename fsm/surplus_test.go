package fsm

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"conclave/internal/tier"
)

// leaveFree sets the limit of bytes so that this many are free.
func (w *world) leaveFree(bytes int) {
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: w.s.held.Bytes + bytes}})
}

// adds makes n additions in one batch, with the same floor, and returns their commands.
func (v *visitor) adds(n int, floor uint64) (cmds []Command) {
	for range n {
		cmds = append(cmds, withFloor(v.add(), floor))
	}
	results, _ := v.w.do(cmds...)
	if no := results[n-1].Refusal; no != nil {
		v.w.t.Fatal(no)
	}
	v.w.log = nil
	return cmds
}

// openCounter makes the counter so long that additions succeed in a full cluster.
func (v *visitor) openCounter() { v.w.must(single(v.room, Caller{}, putOp("n", "100000000"))) }

// checkSurplus compares the pools with the clients, and with their bounds.
func checkSurplus(t tester, s *State) {
	t.Helper()
	bytes, clients := 0, 0
	for room, ses := range itemsOf(&s.rooms) {
		for _, m := range itemsOf(&ses.remembered.clients) {
			if x := m.surplusIn(room); x.bytes > 0 {
				if listed, _ := s.poolOf(&x).byAge.get(x.key()); listed == nil || *listed != x {
					t.Fatalf("the pool has %+v, want %+v", listed, x)
				}
				bytes, clients = bytes+x.bytes, clients+1
			}
		}
	}
	old, unacknowledged := &s.surplus.old, &s.surplus.unacknowledged
	if bytes != old.bytes+unacknowledged.bytes || clients != old.byCaller.len()+unacknowledged.byCaller.len() {
		t.Fatalf("%d clients have %d bytes, and the pools are %+v", clients, bytes, s.surplus)
	}
	free := max(0, s.most.Bytes-s.held.Bytes)
	if s.most.Bytes > 0 && (old.bytes > free || bytes > free+max(minAllowance, s.most.Bytes/allowancePart)) {
		t.Fatalf("%d bytes are free, and the surplus is %d, of which %d is old", free, bytes, old.bytes)
	}
}

func TestRegression_OldResponsesKeepNobodyOut(t *testing.T) {
	w := newWorldAt(t, TenthRules)
	w.leaveFree(1 << 20)
	var first *visitor
	for i := range 24 {
		v := w.arrive(fmt.Sprint("call", i/4), fmt.Sprint("person", i))
		v.openCounter()
		if i == 0 {
			first = v
		}
		v.adds(200, 0)
	}
	join := func(prefix string) (refused int) {
		for i := range 20 {
			v := &visitor{room: "call0", client: fmt.Sprint(prefix, i)}
			if w.one(v.hello()).Refusal != nil {
				refused++
			}
		}
		return refused
	}
	if join("early") == 0 {
		t.Fatal("the responses have not filled the cluster under the old rules")
	}
	w.rules = NewestRules
	if refused := join("late"); refused > 0 {
		t.Errorf("%d joins were refused", refused)
	}
	checkSurplus(t, w.s)
	if bytes := first.memory().bytes; bytes < clientShare-256 || bytes > clientShare {
		t.Errorf("the oldest client keeps %d bytes, want its reservation", bytes)
	}
}

func TestSurplus_OlderClientsKeepAsManyResponsesWhileThereIsRoom(t *testing.T) {
	var kept [2]int
	for i, rules := range []int{TenthRules, NewestRules} {
		w := newWorldAt(t, rules)
		w.leaveFree(1 << 20)
		v := w.arrive("r", "ada")
		v.adds(500, 0)
		kept[i] = len(v.memory().answers)
	}
	if kept[0] != kept[1] {
		t.Errorf("got %d responses, want %d", kept[1], kept[0])
	}
}

func TestG9_InAFullClusterTheOutcomesOf128WritesSurviveOtherClients(t *testing.T) {
	w := newWorld(t)
	ada := w.arriveWithFloors("r", "ada")
	ada.openCounter()
	var older, greedy []*visitor
	for i := range 25 {
		older = append(older, w.arrive("r", fmt.Sprint("older", i)))
		greedy = append(greedy, w.arriveWithFloors("r", fmt.Sprint("greedy", i)))
		greedy[i].caller.Address = "mallory"
	}
	w.leaveFree(0)
	lost := ada.adds(128, ada.sent+1)
	w.now += 60_000
	for i := range older {
		older[i].adds(120, 0)
		greedy[i].adds(300, 1)
	}
	checkSurplus(t, w.s)
	if w.s.surplus.unacknowledged.bytes < minAllowance*9/10 {
		t.Fatal("the allowance is not full")
	}
	results, _ := w.do(lost...)
	for i, r := range results {
		if !r.Repeated || string(r.Ops[0].Value) != fmt.Sprint(100_000_001+i) {
			t.Fatalf("write %d got %+v", i, r)
		}
	}
}

func TestG9_AnOlderClientKeepsItsOutcomesInAFullClusterUnlessItHasLeft(t *testing.T) {
	for reason, wantKept := range map[string]bool{"grace": true, "left": false} {
		w := newWorld(t)
		v := w.arrive("r", "ada")
		var lost []Command
		for range 128 {
			lost = append(lost, v.put("1"))
		}
		w.do(lost...)
		w.must(Command{Kind: CommandLeave, Room: "r", Caller: v.caller, Target: v.caller.Peer, Reason: reason})
		w.leaveFree(0)
		w.restart()
		checkSurplus(t, w.s)
		w.leaveFree(1 << 20)
		back := w.must(v.hello())
		lost[0].Caller.Peer, lost[0].Caller.Gen = back.Peer, back.Gen
		if r := w.one(lost[0]); r.Repeated != wantKept || isForgotten(r) == wantKept || v.memory().reserved != clientShare {
			t.Errorf("after %q, the repeat got %+v", reason, r)
		}
	}
}

func TestG9_AForgottenConflictStillSkipsTheWritesAfterIt(t *testing.T) {
	w := newWorld(t)
	v := w.arrive("r", "ada")
	conflict, skipped := v.put("1"), v.add()
	conflict.Txn.Then[0].If, conflict.Txn.Skips = &If{Exists: true}, 1
	w.do(conflict, skipped)
	w.must(withFloor(v.add(), skipped.Request)) // an eviction can end at the same response
	if late, _ := w.do(conflict, skipped); !isForgotten(late[0]) || late[1].Refusal == nil {
		t.Errorf("a late copy got %+v", late)
	}
}

func TestG12_ClientsThatNeverAcknowledgeStayWithinTheLimit_NoRace(t *testing.T) {
	tier.NoRace(t)
	for name, abuse := range map[string]func(*visitor){
		"no floor":                             func(v *visitor) { v.adds(60, 1) },
		"a resume that is silent about floors": func(v *visitor) { v.resume(0); v.adds(60, 0) },
		"one large response": func(v *visitor) {
			cmd := withFloor(v.add(), 1)
			cmd.Txn = &Txn{Then: slices.Repeat(cmd.Txn.Then, MaxOperations)}
			v.w.must(cmd)
		},
		"ever new names": func(v *visitor) {
			for i := range 12 {
				v.client = fmt.Sprint("tab", i)
				v.resume(0)
				v.adds(5, 0)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			before := heapBytes()
			w := newWorld(t)
			var crowd []*visitor
			for i := range 400 {
				crowd = append(crowd, w.arriveWithFloors(fmt.Sprint("r", i/100), fmt.Sprint("person", i)))
				crowd[i].openCounter()
			}
			w.leaveFree(0)
			for _, v := range crowd {
				abuse(v)
			}
			checkSurplus(t, w.s)
			w.log = nil
			heap, bound := int(heapBytes())-int(before), (w.s.most.Bytes+minAllowance)*16/10
			t.Logf("%d bytes of heap, and %d count towards a limit of %d", heap, w.s.held.Bytes, w.s.most.Bytes)
			if heap > bound || w.s.held.Bytes > w.s.most.Bytes*11/10 {
				t.Errorf("the limit is exceeded, or the heap is above %d bytes", bound)
			}
			runtime.KeepAlive(w)
		})
	}
}

func TestDepartedClient_CountsAboutWhatItTakes_NoRace(t *testing.T) {
	tier.NoRace(t)
	for _, nameBytes := range []int{16, 128} {
		before := heapBytes()
		w := newWorld(t)
		const clients = 1800
		for i := range clients {
			v := w.arriveWithFloors(fmt.Sprint("r", i/900), fmt.Sprintf("%0*d", nameBytes, i))
			w.must(acknowledging(v.put("1")))
			w.must(Command{Kind: CommandLeave, Room: v.room, Target: v.caller.Peer})
		}
		w.log = nil
		heap := int(heapBytes()) - int(before)
		t.Logf("with names of %d bytes, a client takes %d bytes and counts %d", nameBytes, heap/clients, w.s.held.Bytes/clients)
		if heap > w.s.held.Bytes*5/4 || heap < w.s.held.Bytes/2 {
			t.Error("the charge is far from the memory")
		}
	}
}

// A replica from a snapshot computes the pools from the clients, so every change of a client must update them.
func TestSurplus_IsCountedAfterAnAcquireThatWaits(t *testing.T) {
	w := newWorld(t)
	w.must(w.arriveWithFloors("r", "bob").acquire())
	ada := w.arriveWithFloors("r", "ada")
	ada.openCounter()
	ada.adds(128, 1)
	if w.s.Publish().SurplusBytes() == 0 {
		t.Fatal("the additions have left no surplus")
	}
	if r := w.must(acknowledging(ada.acquire())); r.Waiting == 0 {
		t.Fatalf("the acquire does not wait: %+v", r)
	}
	checkSurplus(t, w.s)
	before := w.s.Publish().SurplusBytes()
	w.restart()
	if got := w.s.Publish().SurplusBytes(); got != before {
		t.Errorf("a replica from a snapshot has a surplus of %d bytes, want %d", got, before)
	}
}

// The pools are not in snapshots, but decide what is evicted.
func TestSurplus_AReplicaFromASnapshotEvictsTheSameResponses_NoRace(t *testing.T) {
	tier.NoRace(t)
	var hashes [2][32]byte
	for replica := range hashes {
		w, rng := newWorld(t), rand.New(rand.NewPCG(1, 2))
		var crowd []*visitor
		for i := range 80 {
			crowd = append(crowd, w.arriveWithFloors(fmt.Sprint("r", i%8), fmt.Sprint("person", i)))
			crowd[i].openCounter()
			crowd[i].caller.Address = fmt.Sprint("address", i%5)
		}
		for step := range 400 {
			w.now += rng.Int64N(3000)
			switch v := crowd[rng.IntN(len(crowd))]; rng.IntN(12) {
			case 0:
				w.leaveFree(rng.IntN(200_000))
			case 1:
				v.resume(rng.Uint64N(2))
			case 2:
				v.client = fmt.Sprint("tab", step)
				v.resume(rng.Uint64N(2))
			case 3:
				v.adds(1, v.sent)
			case 4:
				w.due()
			default:
				v.adds(1+rng.IntN(128), 1)
			}
			checkSurplus(t, w.s)
			if replica == 1 && step%80 == 40 {
				w.restart()
			}
		}
		hashes[replica] = w.hash()
		for i := range 8 {
			w.must(Command{Kind: CommandEnd, Room: fmt.Sprint("r", i)})
		}
		checkSurplus(t, w.s)
	}
	if hashes[0] != hashes[1] {
		t.Error("the replicas differ")
	}
}
