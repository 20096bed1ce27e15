package cluster

import (
	"sync"
	"time"

	"conclave/fsm"
)

// entryQueue is what waits for a leader's next log entries. mu guards all of it.
type entryQueue struct {
	mu           sync.Mutex
	queue        []*queuedBatch           // batches of all nodes that are in no entry yet, in order of arrival
	underWay     map[batchID]*queuedBatch // the batches in queue, and those in entries that raft has not answered
	controls     []fsm.Control            // commands of the leader itself that are in no entry yet
	wake         signal
	spacing      spacing
	lastProposed time.Time // when the last entry was made
	entryDue     bool      // the next entry must be made, even if it is empty
	rules        int       // of the next entries
	ended        bool
}

// queuedBatch is a batch on its way into the log.
//
// A node sends a batch again if it has not heard of it for a while. On a slow disk this only means that the log is
// behind, and each further copy in the log would make it slower. So all copies of a batch that is on its way share
// one queuedBatch. A longer wait before repeating would also delay the batches that are really lost.
type queuedBatch struct {
	batch   *fsm.Batch
	size    int
	inEntry bool // it is in a log entry
	replyTo []func(proposed bool)
	arrived time.Time // set only if this node traces
	spans   []string  // of its commands that are traced
}

// batchID identifies a batch.
type batchID struct {
	node             string
	incarnation, seq uint64
}

// enqueue queues a batch for the next log entry. reply is called once, from another goroutine: with true when raft
// has received the batch, with false when it certainly will not in this term.
func (l *leadership) enqueue(b *fsm.Batch, reply func(proposed bool)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		go reply(false)
		return
	}
	id := batchID{b.Node, b.Incarnation, b.Seq}
	p := l.underWay[id]
	if p == nil {
		p = &queuedBatch{}
		if l.cfg.Traced != nil {
			p.arrived = time.Now()
		}
		l.underWay[id] = p
		l.queue = append(l.queue, p)
		p.set(l.withoutApplied(b))
		l.wake.send()
	} else if !p.inEntry && b.Len() < p.batch.Len() {
		p.set(b) // the sender has given up the commands
	}
	p.replyTo = append(p.replyTo, reply)
}

func (p *queuedBatch) set(b *fsm.Batch) {
	p.batch, p.size = b, b.Size()
}

// withoutApplied removes the commands of a batch that this node has already applied. The sender does not know the
// outcome yet; the state machine tells it by the batch's number alone.
func (l *leadership) withoutApplied(b *fsm.Batch) *fsm.Batch {
	_, last, _ := l.machine.View().BatchResults(b.Node, b.Incarnation, b.Seq)
	if b.Seq == 0 || b.Seq > last {
		return b
	}
	return &fsm.Batch{Node: b.Node, Incarnation: b.Incarnation, Seq: b.Seq}
}

// replyAll tells the senders of batches, of all their copies, whether raft has received them. Copies that arrive
// later are queued anew.
func (q *entryQueue) replyAll(done []*queuedBatch, proposed bool) {
	var replies []func(bool)
	q.mu.Lock()
	for _, p := range done {
		delete(q.underWay, batchID{p.batch.Node, p.batch.Incarnation, p.batch.Seq})
		replies = append(replies, p.replyTo...)
	}
	q.mu.Unlock()
	for _, reply := range replies {
		reply(proposed)
	}
}

// queueControl queues a command of the leader itself.
func (q *entryQueue) queueControl(c fsm.Control) {
	q.mu.Lock()
	q.controls = append(q.controls, c)
	q.mu.Unlock()
	q.wake.send()
}

// roomForControls returns how many more ends may wait for a log entry.
func (q *entryQueue) roomForControls() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return max(0, maxControlsWaiting-len(q.controls))
}

// requestEntry returns the index of an entry that is not committed yet. If there is none, it has an empty one made.
func (l *leadership) requestEntry() uint64 {
	last := l.raft.LastIndex()
	if last > l.raft.CommitIndex() {
		return last
	}
	l.forceEntry()
	return last + 1
}

// forceEntry has a log entry made, even if it is empty.
func (q *entryQueue) forceEntry() {
	q.mu.Lock()
	q.entryDue = true
	q.mu.Unlock()
	q.wake.send()
}

func (q *entryQueue) untilTimeEntry() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	return time.Until(q.lastProposed.Add(logTimeEvery))
}

// waitForCommands returns true when the next log entry should be proposed. It returns false if nothing waits for one,
// or the term is over.
func (l *leadership) waitForCommands() bool {
	for {
		wait, due := l.entryDelay()
		if wait == 0 {
			return due
		}
		var timer <-chan time.Time
		if wait > 0 {
			timer = time.After(wait)
		}
		select {
		case <-l.wake:
		case <-timer:
		case <-l.ctx.Done():
			return false
		}
	}
}

// entryDelay returns how long the next log entry should wait (see spacing.wait). An entry that is full, or that has
// commands of the leader itself, waits only for room among the entries in flight. due is false if nothing waits.
func (q *entryQueue) entryDelay() (wait time.Duration, due bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	commands, size := sizeOf(q.queue)
	switch urgent := len(q.controls) > 0 || q.entryDue || size >= fsm.MaxLogEntryBytes; {
	case len(q.queue) == 0 && !urgent:
		return 0, false
	case q.spacing.isFull():
		return -1, true
	case urgent:
		return 0, true
	}
	return q.spacing.wait(time.Now(), commands, true), true
}

// sizeOf counts the commands and bytes in batches. The caller holds mu.
func sizeOf(batches []*queuedBatch) (commands, size int) {
	for _, p := range batches {
		commands += p.batch.Len()
		size += p.size
	}
	return commands, size
}
