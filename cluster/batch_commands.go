package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"conclave/fsm"
)

// Limits of a batch, and of the commands that wait in all lanes.
const (
	maxBatchBytes    = 256 << 10 // a larger command has a batch of its own
	maxBatchCommands = 2048
	maxQueuedBytes   = 64 << 20

	smallCommand  = 4 << 10   // a command of more bytes is large
	maxLargeBytes = 128 << 10 // of large commands in a batch, unless one of them has more
)

// sentBatch is a numbered batch that has no outcome yet.
type sentBatch struct {
	seq      uint64
	commands []*pendingCommand // nil after their deadline: from then on the batch is sent without them
	deadline time.Time
	epoch    uint64 // the batcher's epoch when it was last sent, 0 if never
	// attempts counts how often the batch was sent and may have reached the log: the leader has confirmed it, or has
	// not answered.
	attempts  int
	firstSent time.Time // when it was first sent
	count     int       // of the commands that it had then
	bytes     int       // of the commands
	large     bool      // one of the commands is large
}

// batcher collects the node's commands into numbered batches and sends them to the leader. After a change of leader
// it sends all unfinished batches again. It learns their outcomes from this node's own copy of the log.
//
// The state machine applies the batches of a node in the order of their numbers, each once. So sending a batch twice
// does no harm, and no command is lost, applied twice or reordered.
//
// The goroutine run does the sending. Outcomes are delivered on raft's FSM goroutine; for a command whose deadline
// has passed, on run.
type batcher struct {
	*env
	machine  *fsm.Machine
	channel  Channel
	progress *progress
	leader   *leaderWatch
	link     *leaderLink
	tracer   *tracer
	settings *settingsExchange
	upgrader *upgrader

	pipelines atomic.Uint64 // the last number for fsm.Command.Pipeline

	wake    signal
	refusal atomic.Pointer[string] // see Node.RefuseWrites

	mu                sync.Mutex
	small             []*Lane // lanes whose next command is small; the first is next
	large             []*Lane // lanes whose next command is large; the first is next
	largeFirst        bool    // the last batch had no room for the next large command
	queuedBytes       int     // in lanes
	queuedCommands    int     // in lanes
	spacing           spacing
	inflight          []*sentBatch
	nextSeq           uint64    // number of the next batch
	registered        bool      // this incarnation is registered in the log
	epoch             uint64    // grows when all batches in flight must be sent again
	registrationEpoch uint64    // epoch in which the registration was last sent
	failures          int       // failed sendings since the last outcome; they make the pause longer
	resend            time.Time // when to send again what is in flight, zero if not planned
	retryAfter        time.Time // batches without an outcome are not sent again before
	closed            bool
	idle              bool // run has found nothing that waits for an outcome, and has no ticker
	timed             bool // run will look again when the next batch may go
}

// run sends what is due, and ends commands whose deadline has passed.
func (b *batcher) run() {
	tick := time.NewTicker(b.timeout / 10)
	tick.Stop()
	ticking := false
	spaced := time.NewTimer(0)
	defer spaced.Stop()
	for {
		changed := b.leader.changes()
		busy, wait := b.sendDue()
		if wait > 0 {
			spaced.Reset(wait)
		}
		if busy != ticking { // an idle node has no ticker
			ticking = busy
			if busy {
				tick.Reset(b.timeout / 10)
			} else {
				tick.Stop()
			}
		}
		select {
		case <-b.wake: // do not yield for fuller batches: in a surge, all writes would wait behind the handshakes
		case <-spaced.C:
		case <-tick.C:
			b.expireCommands(time.Now())
		case <-changed:
			b.gate.ChangeLeader(time.Now())
			b.resendAfter(0)
		case <-b.done:
			b.failAll()
			return
		}
	}
}

// sendDue sends the registration, batches that must be sent again, and new batches while fewer than fsm.BatchWindow
// are in flight. busy reports whether anything waits for an outcome. wait is that of untilNextBatch.
func (b *batcher) sendDue() (busy bool, wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer func() { b.idle, b.timed = !busy, wait > 0 }()
	if !b.resend.IsZero() && !time.Now().Before(b.resend) {
		b.resend = time.Time{}
		b.epoch++
	}
	if !b.leader.takesBatches() {
		return b.busy(), 0
	}
	if !b.registered {
		if b.registrationEpoch < b.epoch {
			b.registrationEpoch = b.epoch
			b.send(nil)
		}
		return true, 0
	}
	for _, sent := range b.inflight {
		if sent.epoch < b.epoch {
			b.send(sent)
		}
	}
	for len(b.inflight) < fsm.BatchWindow && b.queuedCommands > 0 && b.settings.isCleared() && b.upgrader.takesWrites() {
		if wait = b.untilNextBatch(time.Now()); wait != 0 {
			break
		}
		b.send(b.nextBatch())
	}
	return b.busy(), wait
}

// untilNextBatch returns how long the next batch must wait: see spacing.wait. Other clients can pass a command only
// while it is in its lane, so no batch follows a large command, or as many bytes of small ones. The caller holds mu.
func (b *batcher) untilNextBatch(now time.Time) time.Duration {
	large, bytes := false, 0
	for _, sent := range b.inflight {
		large, bytes = sent.large, bytes+sent.bytes
	}
	return b.spacing.wait(now, b.queuedCommands, large || bytes >= maxLargeBytes)
}

// due reports whether run has something to do after a command was queued. To wake it for each command would cost more
// than the batch. The caller holds mu.
func (b *batcher) due(now time.Time) bool {
	switch wait := b.untilNextBatch(now); {
	case b.idle || !b.registered:
		return true
	case wait < 0 || len(b.inflight) >= fsm.BatchWindow:
		return false // deliver wakes it
	default:
		return wait == 0 || !b.timed
	}
}

func (b *batcher) busy() bool {
	return !b.registered || len(b.inflight) > 0 || b.queuedCommands > 0
}

// nextBatch makes a batch of the waiting commands: one of each lane in turn. Small commands go before large ones, so
// that they do not wait for all large ones of other clients.
func (b *batcher) nextBatch() *sentBatch {
	out := &sentBatch{seq: b.nextSeq}
	b.nextSeq++
	if b.largeFirst {
		b.take(out, &b.large, maxLargeBytes)
	}
	b.take(out, &b.small, maxBatchBytes)
	small := len(out.commands)
	if !b.largeFirst {
		b.take(out, &b.large, min(out.bytes+maxLargeBytes, maxBatchBytes))
	}
	b.largeFirst = !b.largeFirst && len(b.large) > 0 && len(out.commands) == small
	out.deadline, out.firstSent, out.count = out.commands[0].deadline, time.Now(), len(out.commands)
	b.spacing.sent(out.count)
	b.inflight = append(b.inflight, out)
	return out
}

// take moves commands from lanes to a batch, until that has so many bytes. An empty batch takes any command.
func (b *batcher) take(out *sentBatch, lanes *[]*Lane, bytes int) {
	for len(*lanes) > 0 && len(out.commands) < maxBatchCommands {
		lane := (*lanes)[0]
		p := lane.queue[0]
		group := lane.queue[:1+p.more]
		if out.bytes > 0 && out.bytes+p.size > bytes || len(out.commands)+len(group) > maxBatchCommands {
			return
		}
		out.bytes += p.size
		out.large = out.large || p.large
		out.commands = append(out.commands, group...)
		b.queuedBytes -= p.size
		b.queuedCommands -= len(group)
		*lanes = (*lanes)[1:]
		clear(group)
		if lane.queue = lane.queue[len(group):]; len(lane.queue) > 0 {
			b.enqueue(lane)
		} else {
			lane.queue = nil
		}
	}
}

// send sends a batch, or the registration if out is nil, to the leader. The caller holds b.mu, so that batches are
// sent in order.
func (b *batcher) send(out *sentBatch) {
	m := fsm.Batch{Node: b.self.Node, Incarnation: b.incarnation}
	if out == nil {
		m.Register = b.registration()
	} else {
		m.Seq = out.seq
		encoded := make([][]byte, len(out.commands))
		for i, p := range out.commands {
			encoded[i] = p.encoded
		}
		m.Join(encoded, out.bytes)
		out.epoch = b.epoch
		out.attempts++
	}
	refused := func(certain bool) { b.sendFailed(out, certain) }
	if l := b.leader.leads(); l != nil {
		l.enqueue(&m, func(proposed bool) {
			if !proposed {
				refused(true)
			}
		})
		if out != nil {
			l.trace(batchID{m.Node, m.Incarnation, m.Seq}, b.tracer.spans(out.commands))
		}
		return
	}
	data, err := fsm.EncodeBatch(&m)
	if err != nil { // a bug: each command was checked before
		b.fatal(err)
		return
	}
	ctx, cancel := context.WithTimeout(b.ctx, 2*b.timeout)
	leader := b.leader.id()
	b.channel.Send(ctx, leader, methodForward, data, func(answer []byte, err error) {
		cancel()
		var a forwardAnswer
		switch {
		case err == nil && decode(answer, &a) == nil && a.Proposed:
		case err == nil || errors.Is(err, ErrNotSent) || isNotLeader(err):
			refused(true)
		default:
			refused(false)
		}
	})
	if out != nil {
		b.tracer.sendSpans(leader, out)
	}
}

// sendFailed plans to send again. certain means that the batch certainly did not reach the log.
func (b *batcher) sendFailed(out *sentBatch, certain bool) {
	b.mu.Lock()
	if out != nil && certain {
		out.attempts--
	}
	// A new leader refuses batches until its barrier is applied. This takes a few fsyncs.
	pause := min(b.timeout/500<<min(b.failures, 7), b.timeout/4)
	if b.resend.IsZero() { // batches that are sent again together count once
		b.failures++
	}
	b.mu.Unlock()
	b.resendAfter(pause)
}

// resendAfter plans to send everything in flight again after a pause.
func (b *batcher) resendAfter(pause time.Duration) {
	b.mu.Lock()
	at := time.Now().Add(pause)
	if b.resend.IsZero() || at.Before(b.resend) {
		b.resend = at
	}
	b.mu.Unlock()
	if pause <= 0 {
		b.wake.send()
		return
	}
	time.AfterFunc(pause, b.wake.send)
}

// expireCommands ends commands whose deadline has passed: with an *UnavailableError if they were never sent,
// otherwise with an *UnknownError. The batch keeps its number and is sent again without commands. Whichever copy is
// committed first counts, so the commands cannot be applied much later.
func (b *batcher) expireCommands(now time.Time) {
	type ended struct {
		p   *pendingCommand
		err error
	}
	var over []ended
	due := now
	if b.link.isCutOff() { // another node can answer their clients sooner
		due = now.Add(b.deadline)
	}
	b.mu.Lock()
	if (len(b.inflight) > 0 || !b.registered) && b.resend.IsZero() && now.After(b.retryAfter) {
		if !b.retryAfter.IsZero() {
			b.resend = now // no outcome for one timeout: the batches may be lost
		}
		b.retryAfter = now.Add(b.timeout)
	}
	for _, sent := range b.inflight {
		if len(sent.commands) == 0 || due.Before(sent.deadline) {
			continue
		}
		var err error = &UnknownError{"no outcome in time"}
		if sent.attempts == 0 {
			err = &UnavailableError{"no leader in time"}
		}
		for _, p := range sent.commands {
			over = append(over, ended{p, err})
		}
		sent.commands = nil
	}
	lanes := slices.Concat(b.small, b.large)
	b.small, b.large = nil, nil
	for _, lane := range lanes {
		for len(lane.queue) > 0 && !due.Before(lane.queue[0].deadline) {
			over = append(over, ended{lane.queue[0], &UnavailableError{"no leader in time"}})
			b.queuedBytes -= lane.queue[0].size
			b.queuedCommands--
			lane.queue = lane.queue[1:]
		}
		if len(lane.queue) > 0 {
			b.enqueue(lane)
		}
	}
	b.reportOpen()
	b.mu.Unlock()
	for _, e := range over {
		e.p.reply(nil, e.err)
	}
}

// observe takes the outcomes of this node's batches from a publication.
func (b *batcher) observe(p *fsm.Published) {
	if p.Restored {
		b.observeRestored(p)
	}
	b.reportChanges(p)
	for i := range p.Batches {
		o := &p.Batches[i]
		if o.Node != b.self.Node {
			continue
		}
		switch {
		case o.Seq == 0 && o.Process != b.process: // the log has the registrations of earlier processes, too
		case o.Status == fsm.BatchStale && o.Incarnation == b.incarnation:
			// The incarnation was registered before it sent any batch. It must not register again and restart its
			// numbers: copies of the old batches may still arrive.
			b.fatal(errors.New("the cluster no longer knows this process: " +
				"another one runs under its name, its data directory is an old copy, or the node was removed"))
			return
		case o.Incarnation != b.incarnation:
		case o.Seq == 0:
			b.mu.Lock()
			b.registered = true
			b.failures = 0
			b.mu.Unlock()
			b.wake.send()
		case o.Status == fsm.BatchGap:
			b.resendAfter(b.timeout / 100)
		default:
			b.deliver(o.Seq, o.Results, p)
		}
	}
}

// deliver delivers the results of a batch, which came with p. A second copy of the batch changes nothing.
func (b *batcher) deliver(seq uint64, results []fsm.Result, p *fsm.Published) {
	b.mu.Lock()
	if len(b.inflight) == 0 || b.inflight[0].seq != seq {
		b.mu.Unlock()
		return // a copy of a batch that has its outcome
	}
	out := b.inflight[0]
	b.inflight[0] = nil
	b.inflight = b.inflight[1:]
	b.failures = 0
	now := time.Now()
	b.retryAfter = now.Add(b.timeout)
	if len(out.commands) > 0 {
		b.gate.Finish(now, len(out.commands))
		b.reportOpen()
	}
	b.spacing.done(out.count, now.Sub(out.firstSent))
	more := b.queuedCommands > 0 || !b.resend.IsZero()
	if !more {
		b.timed = false // the next batch has another wait
	}
	b.mu.Unlock()
	if more {
		b.wake.send()
	}
	b.tracer.traceApplied(out, p)
	for i, p := range out.commands {
		if i < len(results) {
			p.reply(&results[i], nil)
		} else { // a copy without commands was committed first, or the results are no longer kept
			p.reply(nil, &UnknownError{"the outcome is no longer known"})
		}
	}
}

// observeRestored takes the outcomes from a state that a snapshot or a backup has replaced as a whole.
func (b *batcher) observeRestored(p *fsm.Published) {
	info, known := p.View.Node(b.self.Node)
	b.mu.Lock()
	known = known && info.Incarnation == b.incarnation && info.Process == b.process
	waiting := append([]*sentBatch(nil), b.inflight...)
	if !known && b.registered { // a backup was restored: the numbers start again
		b.registered, b.nextSeq, b.inflight, b.spacing = false, 1, nil, b.leader.newSpacing(false)
		b.reportOpen()
	} else {
		b.registered = b.registered || known
	}
	b.mu.Unlock()
	for _, out := range waiting {
		results, last, ok := p.View.BatchResults(b.self.Node, b.incarnation, out.seq)
		switch {
		case !known:
			for _, p := range out.commands {
				p.reply(nil, &UnknownError{"the state was restored"})
			}
		case ok || out.seq <= last:
			b.deliver(out.seq, results, p)
		}
	}
	b.resendAfter(0)
}

// failAll ends all waiting commands, because the node closes.
func (b *batcher) failAll() {
	b.mu.Lock()
	b.closed = true
	lanes, inflight := slices.Concat(b.small, b.large), b.inflight
	b.small, b.large, b.inflight = nil, nil, nil
	b.mu.Unlock()
	for _, out := range inflight {
		for _, p := range out.commands {
			p.reply(nil, &UnknownError{"the node is closing"})
		}
	}
	for _, lane := range lanes {
		for _, p := range lane.queue {
			p.reply(nil, &UnavailableError{"the node is closing"})
		}
	}
}
