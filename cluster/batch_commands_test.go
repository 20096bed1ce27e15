package cluster

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/fsm"
	"conclave/internal/memnet"
)

// queued gives a lane commands of these sizes.
func queued(b *batcher, l *Lane, sizes ...int) {
	for _, size := range sizes {
		b.queuedBytes += size
		b.queuedCommands++
		if l.queue = append(l.queue, &pendingCommand{size: size, large: size > smallCommand}); len(l.queue) == 1 {
			b.enqueue(l)
		}
	}
}

// Three hundred clients that each wrote 60 kB were served one after the other, and small writes of others waited for
// seconds.
func TestRegression_aSmallCommandDoesNotWaitForLargeOnes(t *testing.T) {
	b := idleBatcher()
	for range 300 {
		queued(b, &Lane{b: b}, 60_000)
	}
	for range 5 {
		small := &Lane{b: b}
		queued(b, small, 600)
		next := small.queue[0]
		if got := b.nextBatch(); got.commands[0] != next || len(got.commands) != 3 {
			t.Fatalf("got a batch of %d commands and %d bytes, want the small command and two large ones",
				len(got.commands), got.bytes)
		}
	}
}

// No size of a command keeps others waiting for ever, and lanes keep their order.
func TestBatcher_everyCommandHasItsTurn(t *testing.T) {
	b := idleBatcher()
	mixed, huge := &Lane{b: b}, &Lane{b: b}
	queued(b, mixed, 600, 60_000, 600, maxBatchBytes, 600)
	queued(b, huge, fsm.MaxCommandBytes, 600)
	want := [][]*pendingCommand{append([]*pendingCommand(nil), mixed.queue...), append([]*pendingCommand(nil), huge.queue...)}
	for batches := 0; len(want[0])+len(want[1]) > 0; batches++ {
		if batches == 30 {
			t.Fatalf("%d and %d commands still wait", len(want[0]), len(want[1]))
		}
		for range maxBatchBytes/600 + 1 { // more small commands than a batch takes
			queued(b, &Lane{b: b}, 600)
		}
		out := b.nextBatch()
		if out.bytes > maxBatchBytes && len(out.commands) > 1 {
			t.Fatalf("a batch has %d commands of %d bytes", len(out.commands), out.bytes)
		}
		for _, p := range out.commands {
			for i := range want {
				if len(want[i]) > 0 && p == want[i][0] {
					want[i] = want[i][1:]
				}
			}
		}
	}
	bytes, commands := 0, 0
	for b.queuedCommands > 0 {
		out := b.nextBatch()
		bytes, commands = bytes+out.bytes, commands+len(out.commands)
	}
	if b.queuedBytes != 0 || bytes != 600*commands {
		t.Errorf("%d bytes are left, and the last %d commands had %d", b.queuedBytes, commands, bytes)
	}
}

// A batch that was sent cannot be passed. If large commands filled the window, a small one would wait for all of them.
func TestG12_NoBatchFollowsOneWithALargeCommand(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		g := startGroup(t, 1)
		g.ready()
		node := g.leader()
		l := node.leader.leads()
		small, large := `"v"`, `"`+strings.Repeat("x", 50_000)+`"`
		values := []string{small, small, large, large, large, large, large, small}
		synctest.Wait()
		before := len(loggedOf(t, node, node.env.self.Node))
		resume := holdEntries(l)
		var outcomes sync.WaitGroup
		for _, value := range values {
			outcomes.Add(1)
			node.NewLane().Submit(put("room", "key", value), func(res *fsm.Result, err error) {
				defer outcomes.Done()
				if err != nil || res.Refusal != nil {
					t.Errorf("a put has failed: %v, %+v", err, res)
				}
			})
			synctest.Wait()
		}
		if got := len(waitingOf(l, node.env.self.Node)); got != 3 {
			t.Errorf("%d batches were sent, want one for each command up to the first large one", got)
		}
		resume()
		outcomes.Wait()
		var got [][]int // the sizes of the values in each batch
		for _, b := range loggedOf(t, node, node.env.self.Node)[before:] {
			var sizes []int
			for _, c := range b.Commands {
				sizes = append(sizes, len(c.Txn.Then[0].Value))
			}
			got = append(got, sizes)
		}
		s, big := len(small), len(large)
		want := [][]int{{s}, {s}, {big}, {s, big, big}, {big, big}}
		if !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("the batches are %v, want %v", got, want)
		}
	})
}

func TestG12_SmallWritesDoNotWaitForAGroupOfSmallOnes(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		g := startGroup(t, 1)
		g.ready()
		node := g.leader()
		l := node.leader.leads()
		calls := make([]*Call, 64)
		for i := range calls {
			calls[i] = &Call{Context: t.Context(), Command: put("room", "key", "1")}
		}
		calls[1].Command.Room = ""
		synctest.Wait()
		resume := holdEntries(l)
		var running sync.WaitGroup
		running.Go(func() { node.DoAll(calls) })
		synctest.Wait()
		running.Go(func() { _, _ = node.Do(t.Context(), put("other", "key", "1")) })
		synctest.Wait()
		if got := len(waitingOf(l, node.env.self.Node)); got != 2 {
			t.Errorf("%d batches were sent, want one for the group and one for the other write", got)
		}
		resume()
		running.Wait()
		if no := calls[1].Result.Refusal; no == nil || no.Code != fsm.CodeBadRequest {
			t.Errorf("the malformed command got %v", no)
		}
		for i, call := range calls[2:] {
			if want := calls[0].Result.Rev + uint64(i+1); call.Err != nil || call.Result.Rev != want {
				t.Fatalf("got %+v, %v, want the revision %d", call.Result, call.Err, want)
			}
		}
	})
}

// An import of values just below smallCommand would fill the window in the same way.
func TestG12_NoBatchFollowsManyBytesOfSmallCommands(t *testing.T) {
	b := idleBatcher()
	for b.untilNextBatch(time.Now()) == 0 && len(b.inflight) < fsm.BatchWindow {
		queued(b, &Lane{b: b}, slices.Repeat([]int{smallCommand}, 8)...)
		b.nextBatch()
	}
	if got, want := len(b.inflight), maxLargeBytes/(8*smallCommand); got != want {
		t.Errorf("%d batches are in flight, want %d", got, want)
	}
}

// A new leader refuses the whole window until its barrier is applied.
func TestBatcher_ARefusedWindowDoublesThePauseOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := idleBatcher()
		for want := 2 * time.Millisecond; want < 20*time.Millisecond; want *= 2 {
			for range fsm.BatchWindow {
				b.sendFailed(&sentBatch{attempts: 1}, true)
			}
			if got := time.Until(b.resend); got != want {
				t.Errorf("the pause is %v, want %v", got, want)
			}
			b.resend = time.Time{} // as in sendDue
		}
	})
}

// idleBatcher returns a batcher whose loop does not run.
func idleBatcher() *batcher {
	e := &env{cfg: &Config{}, timeout: time.Second, deadline: time.Minute}
	leader := &leaderWatch{env: e}
	return &batcher{
		env: e, machine: fsm.NewMachine(nil), progress: &progress{}, tracer: &tracer{env: e},
		link: &leaderLink{env: e, leader: leader}, nextSeq: 1, epoch: 1, spacing: leader.newSpacing(false),
	}
}
