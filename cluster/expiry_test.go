package cluster

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
	"conclave/internal/memnet"
)

// TestRegression_TimersOfDeletedKeysAreDropped: a client that puts keys with a TTL of a year and deletes them could
// fill the leader's memory, because the check of each key stayed in the heap for that year.
func TestRegression_TimersOfDeletedKeysAreDropped(t *testing.T) {
	memnet.Bubble(t, testRegression_TimersOfDeletedKeysAreDropped)
}

func testRegression_TimersOfDeletedKeysAreDropped(t *testing.T) {
	g := startGroup(t, 1)
	leader := g.leader()
	do(t, leader, &fsm.Command{
		Kind: fsm.CommandTxn, Room: "room", Open: &fsm.Open{Limits: testLimits, Idle: 600_000},
		Txn: &fsm.Txn{Then: []fsm.Operation{{Kind: fsm.OpPut, Store: "default", Key: "kept", Value: []byte("1"), TTL: 3_600_000}}},
	})
	for round := range 100 {
		txn := &fsm.Txn{}
		for i := range 126 {
			txn.Then = append(txn.Then, fsm.Operation{
				Kind: fsm.OpPut, Store: "used", Key: fmt.Sprint(round, "-", i), Value: []byte("1"), TTL: 365 * 24 * 3_600_000,
			})
		}
		txn.Then = append(txn.Then, fsm.Operation{Kind: fsm.OpDeletePrefix, Store: "used"})
		do(t, leader, &fsm.Command{Kind: fsm.CommandTxn, Room: "room", Txn: txn})
	}
	timers := leader.leader.leads().timers
	size := func() (checks, keys int) {
		timers.mu.Lock()
		defer timers.mu.Unlock()
		return len(timers.heap), len(timers.scheduled)
	}
	eventually(t, "fewer checks than a cleaning leaves", func() bool {
		checks, keys := size()
		return checks < minCleanAt && keys < minCleanAt
	})
	timers.mu.Lock()
	defer timers.mu.Unlock()
	if _, ok := timers.scheduled[timerKeyOf(fsm.Control{
		Kind: fsm.ControlEntryEnd, Room: "room", Session: leader.View().Session("room").ID, Store: "default", Key: "kept",
	})]; !ok {
		t.Error("the check of a key that is still there was dropped")
	}
}

// TestG12_KeysThatExpireTogetherEndInPortions: when 8,000 keys expired together, writes of other rooms waited for 30
// ms, and so did the locks whose leases were over.
func TestG12_KeysThatExpireTogetherEndInPortions(t *testing.T) {
	const keys = 5_000
	timers, apply := timersOf(t)
	l := timers.l
	commands := []fsm.Command{locks("lock")}
	for i := range keys / 100 {
		txn := &fsm.Txn{}
		for j := range 100 {
			txn.Then = append(txn.Then, fsm.Operation{
				Kind: fsm.OpPut, Store: fmt.Sprint(i / 10), Key: fmt.Sprint(i, "-", j), Value: []byte("1"), TTL: 1,
			})
		}
		commands = append(commands, fsm.Command{Kind: fsm.CommandTxn, Room: "room", Txn: txn})
	}
	apply(commands...)
	ended := map[string]bool{}
	for portions := 0; len(ended) <= keys; portions++ {
		timers.nextPortion = 0 // the pause is over
		timers.endDue()
		if portions == 0 && l.controls[0].Kind != fsm.ControlLeaseEnd {
			t.Errorf("a lease ends after %d keys", len(l.controls))
		}
		if n := len(l.controls); n == 0 || n > keys/minPortion+1 {
			t.Fatalf("portion %d ends %d keys, and %d of %d are left", portions, n, keys+1-len(ended), keys)
		}
		for _, c := range l.controls {
			if c.Kind != fsm.ControlIdleEnd {
				ended[c.Key] = true
			}
		}
		if l.controls = nil; len(ended) <= keys && timers.nextCheck() > 2*portionPause*time.Millisecond {
			t.Fatalf("the next portion comes after %v", timers.nextCheck())
		}
	}
	timers.nextPortion = 0
	if timers.endDue(); len(l.controls) > 0 || len(timers.expired) > 0 {
		t.Errorf("%d ends too many, %d keys are left", len(l.controls), len(timers.expired))
	}
}

// timersOf returns the timers of a leader without a log. apply applies commands as one log entry, in the first
// millisecond of the cluster's time; the leader's clock is a minute ahead.
func timersOf(t *testing.T) (timers *timers, apply func(...fsm.Command)) {
	m := fsm.NewMachine(func(err error) { t.Error(err) })
	timers = newTimers(&leadership{
		env: &env{cfg: &Config{}, timeout: time.Hour}, machine: m, start: time.Now().Add(-time.Minute),
		entryQueue: entryQueue{wake: newSignal()},
	})
	m.Observe(timers.observe)
	seq := uint64(0)
	apply = func(commands ...fsm.Command) {
		batch := fsm.Batch{Node: "n1", Incarnation: 1, Seq: seq, Commands: commands}
		if seq++; len(commands) == 0 {
			batch.Register = &fsm.Register{}
		}
		data, err := fsm.EncodeLogEntry(&fsm.LogEntry{V: fsm.FormatVersion, Time: 1, Batches: []fsm.Batch{batch}})
		if err != nil {
			t.Fatal(err)
		}
		m.Apply(&raft.Log{Index: seq, Term: 1, Data: data})
	}
	apply()
	return timers, apply
}

// locks is an acquire whose lease ends after a millisecond.
func locks(key string) fsm.Command {
	return fsm.Command{
		Kind: fsm.CommandAcquire, Room: "room", Caller: fsm.Caller{Kind: fsm.CallerServer, User: "s", Owner: "o"},
		Open:    &fsm.Open{Limits: testLimits, Idle: 600_000},
		Acquire: &fsm.Acquire{Store: "default", Key: key, Lock: fsm.LockRequest{TTL: 1}},
	}
}

// TestRegression_ADeadlineIsSeenWhileOthersEnd: a key that was deleted, and put again while the leader made its checks,
// never expired. The leader looked for it in the state from before the put, and dropped the only check.
func TestRegression_ADeadlineIsSeenWhileOthersEnd(t *testing.T) {
	timers, apply := timersOf(t)
	put := func(key string, ttl int64) fsm.Operation {
		return fsm.Operation{Kind: fsm.OpPut, Store: "default", Key: key, Value: []byte("1"), TTL: ttl}
	}
	write := func(ops ...fsm.Operation) fsm.Command {
		return fsm.Command{Kind: fsm.CommandTxn, Room: "room", Txn: &fsm.Txn{Then: ops}}
	}
	checks := func() int {
		timers.mu.Lock()
		defer timers.mu.Unlock()
		return len(timers.heap)
	}
	apply(locks("lock"))
	for round := range 20 {
		var many []fsm.Command
		for i := range 30 {
			var ops []fsm.Operation
			for j := range 100 {
				ops = append(ops, put(fmt.Sprint(i, "-", j), 1))
			}
			many = append(many, write(append(ops, fsm.Operation{Kind: fsm.OpDeletePrefix, Store: "default"})...))
		}
		apply(append(many, write(put("key", 2)), write(fsm.Operation{Kind: fsm.OpDelete, Store: "default", Key: "key"}))...)
		timers.l.controls = nil
		before, done := checks(), make(chan struct{})
		go func() {
			defer close(done)
			timers.endDue()
		}()
		for checks() == before {
			runtime.Gosched()
		}
		apply(write(put("key", 2)))
		<-done
		timers.nextPortion = 0
		timers.endDue()
		if !slices.ContainsFunc(timers.l.controls, func(c fsm.Control) bool { return c.Key == "key" }) {
			t.Fatalf("round %d: the key does not expire", round)
		}
	}
}

// TestRegression_EndsDoNotPileUp: while the disks were slow, the leader proposed the end of everything that had expired
// again and again. Its memory grew, and the log was busy with these ends long after.
func TestRegression_EndsDoNotPileUp(t *testing.T) {
	const many = 1_000
	timers, apply := timersOf(t)
	l := timers.l
	var commands []fsm.Command
	for i := range many {
		commands = append(commands, locks(fmt.Sprint("lock", i)))
	}
	apply(commands...)
	pass := func() {
		l.start = l.start.Add(-2 * l.timeout)
		timers.endDue()
	}
	for range 20 {
		pass()
	}
	if n := len(l.controls); n == 0 || n > maxControlsWaiting {
		t.Errorf("%d ends wait for the log", n)
	}
	ended := map[string]bool{}
	for range many {
		for _, c := range l.controls {
			ended[c.Key] = true
		}
		l.controls = nil
		if len(ended) > many {
			break
		}
		pass()
	}
	if len(ended) != many+1 { // and the idle session
		t.Errorf("%d of %d leases end", len(ended), many)
	}
}

// A tiny key counts about 200 bytes, and the leader's timers must not take several times as much.
func TestTimers_AreSmallAndLeaveNothingBehind(t *testing.T) {
	const live = 8000
	timers, apply := timersOf(t)
	apply(locks("lock"))
	write := func(ops ...fsm.Operation) {
		apply(fsm.Command{Kind: fsm.CommandTxn, Room: "room", Txn: &fsm.Txn{Then: ops}})
		timers.dropNeedless()
	}
	most := 0
	for i := range 3 * live / 100 {
		store, prefix := fmt.Sprint(i%10), fmt.Sprint(i%(live/100), "/")
		ops := []fsm.Operation{{Kind: fsm.OpDeletePrefix, Store: store, Key: prefix}}
		for j := range 100 {
			key := fmt.Sprint(prefix, i, "-", j)
			ops = append(ops, fsm.Operation{Kind: fsm.OpPut, Store: store, Key: key, Value: []byte("1"), TTL: 3_600_000})
		}
		write(ops...)
		most = max(most, len(timers.heap))
	}
	if most < live || most > live*4/3 {
		t.Errorf("up to %d checks for %d keys", most, live)
	}
	if size := reflect.TypeFor[scheduledCheck]().Size(); size > 40 {
		t.Errorf("a check has %d bytes", size)
	}
	timers.scheduleAll(timers.l.machine.View(), 0) // as a renewal would, this notes the lease
	timers.endDue()
	apply(fsm.Command{Kind: fsm.CommandEnd, Room: "room"})
	if timers.pending() || len(timers.heap)+len(timers.scheduled)+len(timers.renewed)+len(timers.ending) > 0 {
		t.Error("timers remain after the end of their room")
	}
}
