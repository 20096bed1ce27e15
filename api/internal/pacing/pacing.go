// Package pacing slows down requests that end rooms to the pace of the webhooks' receivers. Otherwise a backend could
// end rooms faster than their final states are delivered, and a full outbox would drop some.
//
// Paced requests fill half of an outbox. The other half is left for the ends that cannot wait, such as those by timers.
// The package decides from the node's own view, changes no state, and owns no goroutine.
package pacing

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"conclave/fsm"
)

const (
	// longestTurn bounds the wait of the first request in a queue, so that a single end succeeds behind any backlog.
	longestTurn = 250 * time.Millisecond
	// longestQueueing bounds the wait behind other requests. It is well below the timeouts of clients and proxies.
	longestQueueing = 2 * time.Second
	// stalledAfter is the time without a delivery from which waiting is pointless. It outlasts a change of leader, and the
	// receiver's time for a response.
	stalledAfter = 15 * time.Second

	checkEvery = 5 * time.Millisecond
)

// ErrCrowded means that a request has waited for too long behind others.
var ErrCrowded = errors.New("rooms end faster than a webhook's receiver takes their final states")

// Pacer paces the requests of one node. Any number of goroutines may use it.
type Pacer struct {
	view func() *fsm.View

	mu     sync.Mutex
	queues map[string]*queue // by webhook
}

// queue has the requests of one webhook.
type queue struct {
	webhook string
	turn    chan struct{} // is full while a request waits for space

	// Pacer.mu guards the rest.
	pending     int // the bytes of the ends that have passed, and are not applied yet
	delivered   uint64
	deliveredAt time.Time // when delivered was first seen with a backlog, zero if it was not
}

// New returns a Pacer that reads the node's state from view.
func New(view func() *fsm.View) *Pacer { return &Pacer{view: view, queues: map[string]*queue{}} }

// Await waits until a room may end. Unless it fails, the caller must call done once the end is applied or has failed.
func (p *Pacer) Await(ctx context.Context, room string) (done func(), err error) {
	v := p.view()
	session := v.Session(room)
	if session == nil {
		return func() {}, nil
	}
	queueing, cancel := context.WithTimeoutCause(ctx, longestQueueing, ErrCrowded)
	defer cancel()
	bytes := session.FinalStateBytes()
	var passed []*queue
	done = func() {
		for _, q := range passed {
			p.addPending(q, -bytes)
		}
	}
	for _, b := range v.Backlogs(room) {
		q := p.queueOf(v, b.Webhook)
		if err := p.pass(queueing, q, room, bytes); err != nil {
			done()
			return nil, err
		}
		passed = append(passed, q)
	}
	return done, nil
}

func (p *Pacer) queueOf(v *fsm.View, webhook string) *queue {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.queues[webhook] == nil {
		maps.DeleteFunc(p.queues, func(name string, _ *queue) bool { return v.Webhook(name) == nil })
		p.queues[webhook] = &queue{webhook: webhook, turn: make(chan struct{}, 1)}
	}
	return p.queues[webhook]
}

// pass waits for space in one outbox, and counts the bytes as pending.
func (p *Pacer) pass(ctx context.Context, q *queue, room string, bytes int) error {
	if len(q.turn) == 0 && p.tryPass(q, room, bytes) {
		return nil
	}
	select {
	case q.turn <- struct{}{}:
		defer func() { <-q.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for end := time.Now().Add(longestTurn); time.Now().Before(end); time.Sleep(checkEvery) {
		if p.tryPass(q, room, bytes) {
			return nil
		}
	}
	p.addPending(q, bytes)
	return nil
}

func (p *Pacer) addPending(q *queue, bytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q.pending += bytes
}

// tryPass counts the bytes as pending, unless the backlog is too long and the receiver is working it off.
func (p *Pacer) tryPass(q *queue, room string, bytes int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := p.view() // under the lock, so that it has the ends that are no longer pending
	for _, b := range v.Backlogs(room) {
		// Every other node may have let as many ends pass.
		crowded := b.Webhook == q.webhook && b.Bytes+q.pending*max(1, len(v.Nodes())) > b.Capacity/2
		if crowded && v.Session(room) != nil && !q.stalled(b.Delivered) {
			return false
		}
	}
	q.pending += bytes
	return true
}

// stalled reports whether the count of deliveries has stood still for too long.
func (q *queue) stalled(delivered uint64) bool {
	if q.deliveredAt.IsZero() || delivered != q.delivered {
		q.delivered, q.deliveredAt = delivered, time.Now()
	}
	return time.Since(q.deliveredAt) >= stalledAfter
}
