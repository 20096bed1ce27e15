package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"conclave/fsm"
	"conclave/internal/tier"
)

// queued gives a lane commands of these sizes.
func queued(b *batcher, l *Lane, sizes ...int) {
	for _, size := range sizes {
		b.queuedBytes += size
		b.queuedCommands++
		if l.queue = append(l.queue, &pendingCommand{lane: l, size: size}); len(l.queue) == 1 {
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

// After 950 clients had sent a command each, and nothing more, the next writes of others waited for them for 20 ms.
func TestG12_Regression_NobodyWaitsForClientsThatDoNotReturn(t *testing.T) {
	tier.LongWithRace(t)
	b := idleBatcher()
	submit := func(l *Lane) *pendingCommand {
		l.Submit(&fsm.Command{Kind: fsm.CommandLeave, Room: "r", Target: "p1"}, func(*fsm.Result, error) {})
		return l.queue[len(l.queue)-1]
	}
	quick, slow, fresh := &Lane{b: b}, &Lane{b: b}, &Lane{b: b}
	quick.answered, slow.answered = time.Now(), time.Now().Add(-maxDelay)
	for name, c := range map[string]struct {
		lane    *Lane
		returns bool
	}{"quick": {quick, true}, "slow": {slow, false}, "new": {fresh, true}} {
		if p := submit(c.lane); p.returns != c.returns {
			t.Errorf("%s: %v, want %v", name, p.returns, c.returns)
		}
	}
	out := b.nextBatch()
	if out.returning != 2 || b.delay.inFlightCommands != 2 {
		t.Errorf("%d of %d clients are expected again, want 2 of 3", out.returning, len(out.commands))
	}
	b.deliver(out.seq, make([]fsm.Result, 3), &fsm.Published{})
	if time.Since(slow.answered) > time.Minute/2 || b.delay.expected != 2 {
		t.Errorf("%v since the answer, %d expected", time.Since(slow.answered), b.delay.expected)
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
		link: &leaderLink{env: e, leader: leader}, nextSeq: 1, epoch: 1, delay: leader.newDelay(false),
	}
}
