package fsm

import (
	"bytes"
	"fmt"
	"testing"
)

// arriveWithFloors is arrive for a client that announces floors.
func (w *world) arriveWithFloors(room, name string) *visitor {
	v := &visitor{w: w, room: room, client: name, caller: Caller{User: name, Address: name}}
	r := w.must(withFloor(v.hello(), 1))
	v.caller.Kind, v.caller.Peer, v.caller.Gen = CallerPeer, r.Peer, r.Gen
	return v
}

func withFloor(cmd Command, floor uint64) Command {
	cmd.Floor = floor
	return cmd
}

// acknowledging makes a command acknowledge all earlier ones.
func acknowledging(cmd Command) Command { return withFloor(cmd, cmd.Request) }

func (v *visitor) add() Command {
	return v.numbered(single(v.room, v.caller, Operation{Kind: OpAdd, Key: "n", Value: []byte("1")}))
}

func (v *visitor) acquire() Command {
	return v.numbered(Command{
		Kind: CommandAcquire, Room: v.room, Caller: v.caller,
		Acquire: &Acquire{Store: DefaultStore, Key: "stage", Wait: 60_000},
	})
}

func (v *visitor) release(fence uint64) Command {
	return v.numbered(single(v.room, v.caller, Operation{Kind: OpRelease, Key: "stage", Fence: fence}))
}

// resume gives the peer a new connection. A floor of 1 announces floors.
func (v *visitor) resume(floor uint64) {
	v.sent++
	v.caller.Gen = v.w.must(Command{
		Kind: CommandAttach, Room: v.room, Caller: Caller{User: v.caller.User, Address: v.caller.Address},
		Hello: v.sent, Floor: floor,
		Attach: &Attach{Peer: v.caller.Peer, Key: "secret", Node: "n1", Incarnation: 1, Client: v.client},
	}).Gen
}

func (v *visitor) memory() *client {
	m, _ := v.w.s.Publish().Session(v.room).remembered.clients.get(place(v.caller.User, v.client))
	return m
}

func isForgotten(r Result) bool { return r.Refusal != nil && r.Refusal.Details.Reason == "forgotten" }

func TestG9_AFloorDropsTheResponsesBelowItAndRefusesLateCopies(t *testing.T) {
	w := newWorld(t)
	v := w.arriveWithFloors("r", "ada")
	seen, neverApplied, unseen := acknowledging(v.add()), v.add(), v.add()
	w.must(seen)
	first := w.must(withFloor(unseen, seen.Request))
	w.must(withFloor(v.add(), unseen.Request))
	w.restart()
	for _, late := range []Command{seen, neverApplied} {
		if r := w.one(late); !isForgotten(r) {
			t.Errorf("a late copy of request %d got %+v", late.Request, r)
		}
	}
	if r := w.must(unseen); !r.Repeated || r.Rev != first.Rev {
		t.Errorf("the request at the floor got %+v, want %+v", r, first)
	}
	if r := w.one(withFloor(v.add(), v.sent+1)); code(r) != CodeBadRequest {
		t.Errorf("a floor above its id got %+v", r)
	}
}

func TestSocketFloor_KeepsUpWithManyRequestsInFlight(t *testing.T) {
	const inFlight = 100
	w := newWorld(t)
	v := w.arriveWithFloors("r", "ada")
	for range 5 * inFlight {
		add := v.add()
		floor := max(add.Request, inFlight+1) - inFlight
		w.must(withFloor(add, floor))
		if m := v.memory(); m.find(floor) == nil || len(m.answers) > inFlight*3/2 {
			t.Fatalf("at the floor %d, there are %d responses from %d on", floor, len(m.answers), m.answers[0].id)
		}
	}
}

func TestG9_AFloorSparesAWaitAndItsUnseenOutcome(t *testing.T) {
	for _, rules := range []int{TenthRules, NewestRules} { // under which the wait ends
		w := newWorldAt(t, rules)
		holder, v := w.arrive("r", "bob"), w.arrive("r", "ada")
		fence := w.must(holder.acquire()).Fence
		wait := v.acquire()
		w.must(wait)
		write := func() {
			for range 5 {
				add := acknowledging(v.add())
				add.WaitFloor = wait.Request
				w.must(add)
			}
		}
		if rules == NewestRules {
			write()
			if r := w.must(wait); r.Waiting != 1 {
				t.Fatalf("the repeat of a wait below the floor got %+v", r)
			}
		}
		w.must(holder.release(fence))
		w.rules = NewestRules
		write()
		w.restart()
		if r, n := w.must(wait), len(v.memory().answers); r.Fence <= fence || n != 2 {
			t.Fatalf("rules %d: the repeat got %+v, and %d responses are stored", rules, r, n)
		}
		w.must(acknowledging(v.add()))
		if r := w.one(wait); !isForgotten(r) {
			t.Errorf("rules %d: a late copy of the acknowledged acquire got %+v", rules, r)
		}
	}
}

func TestSocketFloor_AWaitBelowItRunsAgainAfterARestore(t *testing.T) {
	w := newWorld(t)
	w.must(w.arrive("r", "bob").acquire())
	v := w.arriveWithFloors("r", "ada")
	wait, add := acknowledging(v.acquire()), acknowledging(v.add())
	add.WaitFloor = wait.Request
	w.do(wait, add)
	restored, err := ReadBackup(w.backupFile(), Continuation{Cluster: "c2"})
	if err != nil {
		t.Fatal(err)
	}
	w.s, w.seq = restored.s, 0
	w.propose(&LogEntry{Batches: []Batch{{Node: "n1", Incarnation: 1, Register: &Register{}}}})
	v.resume(1)
	wait.Caller = v.caller
	if r := w.must(wait); r.Fence == 0 {
		t.Errorf("the repeat got %+v, want a grant", r)
	}
}

func (w *world) backupFile() *bytes.Buffer {
	var file bytes.Buffer
	if err := w.s.Publish().WriteBackup(&file); err != nil {
		w.t.Fatal(err)
	}
	return &file
}

func TestSocketFloor_AReusedNameGetsTheSameError(t *testing.T) {
	var got [2]string
	for i, floor := range []uint64{0, 2} {
		w := newWorld(t)
		v := w.arriveWithFloors("r", "ada")
		w.must(withFloor(v.add(), floor))
		v.sent = 0
		no := w.one(withFloor(v.hello(), 1)).Refusal
		got[i] = fmt.Sprint(no.Code, no.Message, no.Details)
	}
	if got[0] != got[1] {
		t.Errorf("got %s, want %s", got[1], got[0])
	}
}

func TestReservation_FollowsTheHelloAndGrowsOnlyIfThereIsRoom(t *testing.T) {
	w := newWorldAt(t, TenthRules)
	v := w.arrive("r", "ada")
	want := func(when string, bytes int) {
		t.Helper()
		w.restart()
		if got := v.memory().charge().Bytes; got != bytes {
			t.Errorf("%s, the client counts %d bytes, want %d", when, got, bytes)
		}
	}
	w.rules = NewestRules
	w.must(acknowledging(v.add()))
	want("on a socket from before the upgrade", clientShare)
	w.leaveFree(0)
	v.client = "reloaded"
	v.resume(0)
	want("under a new name in a full cluster", clientShare)
	v.resume(1)
	want("after the announcement", smallShare)
	w.leaveFree(0)
	v.resume(0)
	want("without the announcement in a full cluster", smallShare)
	w.leaveFree(1 << 20)
	v.resume(0)
	want("without the announcement", clientShare)
}

func TestSocketFloor_ABusyCallStaysSmall(t *testing.T) {
	w := newWorld(t)
	var people []*visitor
	for i := range 4 {
		people = append(people, w.arriveWithFloors("r", fmt.Sprintf("%036d", i)))
	}
	play := func(rounds int) (counted, backup int) {
		for range rounds {
			for _, v := range people {
				stale := putOp("k", "2")
				stale.If = &If{Absent: true}
				results, _ := w.do(acknowledging(v.put("1")), acknowledging(v.add()),
					acknowledging(v.numbered(single("r", v.caller, stale))), acknowledging(v.acquire()))
				w.must(acknowledging(v.release(results[3].Fence)))
			}
		}
		return w.s.held.Bytes + w.s.Publish().SurplusBytes(), w.backupFile().Len()
	}
	counted, backup := play(1)
	laterCounted, laterBackup := play(300)
	for _, v := range people {
		v.leave()
	}
	t.Logf("counted: %d, then %d, lingering %d; backup: %d, then %d",
		counted, laterCounted, w.s.held.Bytes, backup, laterBackup)
	if laterCounted > counted+10 || laterBackup > backup*11/10 || laterCounted+w.s.held.Bytes > 15_000 {
		t.Error("the call has grown, or is too large")
	}
}

func TestTotals_TheDefaultOfPeersRisesWithRules11(t *testing.T) {
	w := newWorldAt(t, TenthRules)
	w.propose(&LogEntry{Batches: []Batch{{Node: "n2", Incarnation: 1, Register: &Register{Memory: 2 << 30}}}})
	before := w.s.most.Peers
	w.rules = morePeersFit
	w.propose(&LogEntry{})
	if before != 16_384 || w.s.most.Peers != 52_428 {
		t.Errorf("got %d and then %d peers", before, w.s.most.Peers)
	}
}
