package fsm

import (
	"fmt"
	"strings"
	"testing"
)

// leaseCommand is an acquire over HTTP in the room r. Its name is its instance.
func leaseCommand(key, owner, instance string, ttl, wait int64) Command {
	return Command{Kind: CommandAcquire, Room: "r", Caller: Caller{Owner: owner}, Acquire: &Acquire{
		Store: DefaultStore, Key: key, Lock: LockRequest{TTL: ttl}, Wait: wait, Node: "n1", Incarnation: 1,
		Name: "w" + instance, Instance: instance,
	}}
}

func TestAcquire_InstancesOfAnOwnerCompete(t *testing.T) {
	w := newHTTPLine(t, NewestRules)
	ask := func(instance string, wait int64) Result {
		return w.one(leaseCommand("job", "web1", instance, 60_000, wait))
	}
	first := ask("a", 0).Fence
	if r := ask("b", 0); code(r) != CodeLocked || r.Refusal.Details.Reason != "" {
		t.Fatalf("another instance: %+v", r)
	}
	for i, instance := range []string{"b", "c", "d"} {
		if r := ask(instance, 60_000); r.Waiting != i+1 {
			t.Fatalf("%s: %+v", instance, r)
		}
	}
	w.one(Command{Kind: CommandCancel, Room: "r", Caller: Caller{Owner: "web1"}, Cancel: &Cancel{
		Store: DefaultStore, Key: "job", Name: "wb", Instance: "b",
	}})
	w.restartAfter(0)
	if again, plain := ask("a", 0), ask("", 0); again.Fence != first || plain.Fence != first {
		t.Fatalf("acquiring again: %+v, %+v", again, plain)
	}
	w.must(single("r", Caller{Owner: "web1"}, Operation{Kind: OpRelease, Key: "job", Fence: first}))
	if l := w.restartAfter(0).Lock(DefaultStore, "job"); l.Oldest().Instance != "c" || l.Waiting() != 1 {
		t.Fatalf("after the release: %+v", l.Record())
	}

	w.must(leaseCommand("k", "holder", "a", 60_000, 0))
	if r := w.one(leaseCommand("k", "holder", "b", 60_000, 0)); code(r) != CodeLocked {
		t.Fatalf("two instances have taken over a grant without one: %+v", r)
	}
}

func TestAcquire_EachInstanceTakesAPermit(t *testing.T) {
	w := newHTTPLine(t, NewestRules)
	for _, instance := range []string{"a", "b", "c"} {
		cmd := leaseCommand("k", "web1", instance, 60_000, 60_000)
		cmd.Acquire.Lock.Permits = 2
		w.must(cmd)
	}
	_, out := w.do(single("r", Caller{}, Operation{Kind: OpRelease, Key: "k", Break: true}))
	leases := map[uint64]bool{}
	for _, d := range out.Deadlines {
		if d.Lease {
			leases[d.Timer.Fence] = true
		}
	}
	if l := w.restartAfter(0).Lock(DefaultStore, "k"); l.Holding() != 2 || l.Waiting() != 1 || len(leases) != 2 {
		t.Fatalf("%+v with the leases %v", l.Record(), leases)
	}
}

func TestAcquire_NamesOtherPermits(t *testing.T) {
	for rules, want := range map[int]string{FifthRules: "the key is locked", NewestRules: "permits = 1"} {
		cmd := leaseCommand("k", "ada", "", 1000, 0)
		cmd.Acquire.Lock.Permits = 3
		if no := newHTTPLine(t, rules).one(cmd).Refusal; !strings.Contains(no.Message, want) {
			t.Errorf("rules %d: %v", rules, no)
		}
	}
}

func TestG5_TheLingerCutsNoLeaseShort(t *testing.T) {
	const linger, ttl = 5000, 600_000
	after := func(w *world, ms int64) *Session {
		w.now += ms
		w.due()
		w.due()
		return w.s.Publish().Session("r")
	}
	visited := func(rules int, linger int64) *world {
		w := newWorldAt(t, rules)
		w.must(Command{Kind: CommandOpen, Room: "r", Open: &Open{Limits: standardLimits, Idle: ttl, Linger: linger}})
		held := leaseCommand("k", "backend", "", ttl, 0)
		held.Acquire.Lock.Delay = 1000
		w.must(held)
		w.must(leaseCommand("k", "waiter", "", ttl, 2*ttl))
		w.must(Command{Kind: CommandLeave, Room: "r", Target: w.joined("r").Peer})
		w.one(Command{
			Kind: CommandCall, Room: "r", Caller: Caller{Kind: CallerSystem}, Call: &CallEvent{Kind: CallFinished, At: w.wall()},
		})
		after(w, linger)
		return w
	}
	if after(visited(FifthRules, linger), 1) != nil || after(visited(TwelfthRules, 0), 1) != nil {
		t.Fatal("earlier rules must end the session")
	}

	w := visited(NewestRules, linger)
	w.restartAfter(1)
	if r := w.one(leaseCommand("k", "other", "", ttl, 0)); code(r) != CodeLocked {
		t.Fatalf("another caller: %+v", r)
	}
	if no := w.one(leaseCommand("k", "backend", "", ttl, 0)).Refusal; no == nil || !strings.Contains(no.Message, "is ending") {
		t.Fatalf("acquiring again: %v", no)
	}
	w.must(leaseCommand("short", "other", "", 1000, 0))
	if after(w, ttl-linger) == nil {
		t.Fatal("the session has ended within the lock delay")
	}
	if after(w, 1000) != nil {
		t.Fatal("the session outlives its last lock")
	}

	lasting := leaseCommand("k", "backend", "", ttl, 0)
	lasting.Open = &Open{Limits: standardLimits, Lasting: true, AlsoLive: true}
	for _, rescue := range []Command{joinCommand("r"), lasting} {
		w := visited(NewestRules, linger)
		after(w, 1)
		w.must(rescue)
		w.must(leaseCommand("k", "backend", "", ttl, 0))
	}
}

func TestG9_AFloorReplacesTheResponsesBelowIt(t *testing.T) {
	w := newHTTPLine(t, FifthRules)
	add := func(number, floor uint64) Result {
		cmd := single("r", Caller{}, Operation{Kind: OpAdd, Key: "n", Value: []byte("1")})
		cmd.Idem, cmd.Floor = fmt.Sprintf("a-random-client-name.%016d", number), floor
		return w.one(cmd)
	}
	add(1, 0)
	w.rules = NewestRules
	if r := add(1, 1); !r.Repeated {
		t.Fatalf("a retry across the upgrade: %+v", r)
	}
	for n := uint64(2); n <= 500; n++ {
		add(n, n-1)
	}
	if n := w.restartAfter(0).remembered.idems.len(); n != 3 {
		t.Errorf("%d records, want a floor and two responses", n)
	}
	if r := add(499, 498); !r.Repeated {
		t.Errorf("a retry at the floor: %+v", r)
	}
	for _, floor := range []uint64{497, 0} {
		if r := add(498, floor); code(r) != CodeUnknownOutcome {
			t.Errorf("a late copy with the floor %d: %+v", floor, r)
		}
	}
	if r := add(501, 502); code(r) != CodeBadRequest {
		t.Errorf("a request below its own floor: %+v", r)
	}
	if got := string(w.restartAfter(0).Entry(DefaultStore, "n").Value); got != "500" {
		t.Errorf("the sum is %s", got)
	}
}

func TestG9_AFloorBelongsToOneUser(t *testing.T) {
	w := newHTTPLine(t, NewestRules)
	add := func(user string, number uint64) Result {
		cmd := single("r", Caller{User: user}, Operation{Kind: OpAdd, Key: "n", Value: []byte("1")})
		cmd.Idem, cmd.Floor = fmt.Sprintf("a-random-client-name.%016d", number), number
		return w.one(cmd)
	}
	add("ada", 1)
	add("bob", 900)
	if r := add("ada", 1); !r.Repeated || r.Refusal != nil {
		t.Errorf("a retry below another user's floor: %+v", r)
	}
	if r := add("ada", 2); r.Repeated || r.Refusal != nil {
		t.Errorf("a new write below another user's floor: %+v", r)
	}
}

func TestG6_AWaiterThatAsksAgainKeepsItsStart(t *testing.T) {
	for rules, keeps := range map[int]bool{SixthRules: false, NewestRules: true} {
		w := newHTTPLine(t, rules)
		w.must(leaseCommand("job", "holder", "", 60_000, 0))
		ask := leaseCommand("job", "web1", "a", 60_000, 15_000)
		w.must(ask)
		w.now += 13_000
		again := leaseCommand("job", "web1", "a", 60_000, 15_000)
		again.Acquire.Name = "the next round"
		w.must(again)
		queue := w.restartAfter(0).Lock(DefaultStore, "job").Record().Queue
		if len(queue) != 2 || (queue[0].Since == queue[1].Since) != keeps {
			t.Errorf("rules %d: got %+v", rules, queue)
		}
	}
}

func TestLinger_ABannedUsersLeaseKeepsNoRoom(t *testing.T) {
	for _, test := range []struct {
		rules          int
		lateBan, stays bool
	}{{SixthRules, false, true}, {NewestRules, false, false}, {NewestRules, true, false}} {
		w := newWorldAt(t, test.rules)
		pass := func() { w.now += 5000; w.due(); w.due() }
		w.must(Command{Kind: CommandOpen, Room: "r", Open: &Open{Limits: standardLimits, Idle: 600_000, Linger: 5000}})
		lease := leaseCommand("k", "mine", "", 86_400_000, 0)
		lease.Caller = withToken("eve", "guest")
		lease.Caller.Owner = "mine"
		w.must(lease)
		w.must(Command{Kind: CommandLeave, Room: "r", Target: w.joinedAs("r", "eve", "guest").Peer, Bar: !test.lateBan})
		if pass(); test.lateBan {
			w.one(Command{Kind: CommandCall, Room: "r", Caller: Caller{Kind: CallerSystem}, Call: &CallEvent{
				Kind: CallRemoved, User: "eve", At: w.wall(), Connection: 1,
			}})
			pass()
		}
		if stays := w.s.Publish().Session("r") != nil; stays != test.stays {
			t.Errorf("%+v: the session stays: %t", test, stays)
		}
	}
}
