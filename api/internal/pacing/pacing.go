// Package pacing slows down requests that end rooms to the pace of the webhooks' receivers. Otherwise a backend could
// end rooms faster than their final states are delivered, and a full outbox would drop some.
//
// A request waits only while an outbox is nearly full and its backlog shrinks. The package decides from the node's own
// view, changes no state, and owns no goroutine.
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
	// longestWait is well below the timeouts of clients and proxies.
	longestWait = 2 * time.Second
	checkEvery  = 5 * time.Millisecond
)

// ErrCrowded means that a request has waited in vain.
var ErrCrowded = errors.New("rooms end faster than a webhook's receiver takes their final states")

// Pacer paces the requests of one node. The zero value is ready, and any number of goroutines may use it.
type Pacer struct {
	mu       sync.Mutex
	outboxes map[string]*outbox // by webhook
}

// request is a command that ends a session, with the source of the node's state.
type request struct {
	view func() *fsm.View
	*fsm.Command
}

// Await waits until a command may end its session. Unless it fails, the caller must call done once the command is
// applied or has failed.
func (p *Pacer) Await(ctx context.Context, view func() *fsm.View, c *fsm.Command) (done func(), err error) {
	end := request{view, c}
	ctx, cancel := context.WithTimeoutCause(ctx, longestWait, ErrCrowded)
	defer cancel()
	done, crowded := p.tryPass(end, nil)
	for crowded != nil && ctx.Err() == nil {
		done, crowded = p.queueAt(ctx, crowded, end)
	}
	if crowded != nil {
		return nil, context.Cause(ctx)
	}
	return done, nil
}

// queueAt is tryPass, once an outbox no longer stands in the way or ctx has ended. Requests are served in order.
func (p *Pacer) queueAt(ctx context.Context, o *outbox, end request) (done func(), crowded *outbox) {
	select {
	case o.turn <- struct{}{}:
		defer func() { <-o.turn }()
	case <-ctx.Done():
		return nil, o
	}
	for {
		if done, crowded = p.tryPass(end, o); crowded != o || ctx.Err() != nil {
			return done, crowded
		}
		time.Sleep(checkEvery)
	}
}

// tryPass counts an end as pending in all its outboxes, or returns one that it must wait for. hasTurn is the outbox in
// whose queue the request is first, if any.
func (p *Pacer) tryPass(end request, hasTurn *outbox) (done func(), crowded *outbox) {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := end.view() // under the lock, so that it has the ends that are no longer pending
	session := v.Session(end.Room)
	if session == nil || end.Session != "" && end.Session != session.ID {
		return func() {}, nil
	}
	backlogs, bytes := v.Backlogs(session)
	nodes := max(1, len(v.Nodes()))
	var all []*outbox
	for _, b := range backlogs {
		o := p.outboxOf(v, b.Webhook)
		if !o.admits(b, bytes, nodes, o != hasTurn && len(o.turn) > 0) {
			return nil, o
		}
		all = append(all, o)
	}
	count := func(more int) {
		for _, o := range all {
			o.pending += more
		}
	}
	count(bytes)
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		count(-bytes)
	}, nil
}

// outboxOf needs mu.
func (p *Pacer) outboxOf(v *fsm.View, webhook string) *outbox {
	if p.outboxes == nil {
		p.outboxes = map[string]*outbox{}
	}
	if p.outboxes[webhook] == nil {
		maps.DeleteFunc(p.outboxes, func(name string, _ *outbox) bool { return v.Webhook(name) == nil })
		p.outboxes[webhook] = &outbox{turn: make(chan struct{}, 1)}
	}
	return p.outboxes[webhook]
}
