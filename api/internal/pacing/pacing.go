// Package pacing slows down requests that end rooms to the pace of the webhooks' receivers. Otherwise a backend could
// end rooms faster than their final states are delivered, and a full outbox would drop some.
//
// A request waits only while an outbox is nearly full, and is refused if it stays so. The package decides from the
// node's own view, changes no state, and owns no goroutine.
package pacing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"conclave/fsm"
)

const (
	// keyedWait is well below the timeouts of our clients, which send an idempotency key and repeat a refused request.
	keyedWait = 2 * time.Second
	// plainWait is for other callers, such as scripts, which may never repeat. It outlasts the slowest delivery.
	plainWait  = keyedWait + 15*time.Second
	checkEvery = 5 * time.Millisecond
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
	*fsm.Command
	view      func() *fsm.View
	isOverdue bool
}

// Try is Await without a wait. It returns nil if the command would have to wait.
func (p *Pacer) Try(view func() *fsm.View, c *fsm.Command) (done func()) {
	done, _ = p.tryPass(request{view: view, Command: c}, nil)
	return done
}

// Await waits until a command may end its session. The wait is over early once closing is closed. Unless it fails, the
// caller must call done once the command is applied or has failed.
func (p *Pacer) Await(
	ctx context.Context, closing <-chan struct{}, view func() *fsm.View, c *fsm.Command,
) (done func(), err error) {
	end, limit := request{view: view, Command: c}, plainWait
	if c.Idem != "" {
		limit = keyedWait
	}
	wait, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	done, crowded := p.tryPass(end, nil)
	for inTime := true; crowded != nil && inTime; {
		done, crowded, inTime = p.queueAt(wait, closing, crowded, end)
	}
	if crowded == nil {
		return done, nil
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	end.isOverdue = true
	if done, crowded = p.tryPass(end, nil); crowded != nil {
		return nil, fmt.Errorf("%w: see conclave webhook list for the receiver of %s", ErrCrowded, crowded.webhook)
	}
	return done, nil
}

// queueAt is tryPass, once an outbox no longer stands in the way or the wait is over. Requests are served in order.
func (p *Pacer) queueAt(
	wait context.Context, closing <-chan struct{}, o *outbox, end request,
) (done func(), crowded *outbox, inTime bool) {
	select {
	case o.turn <- struct{}{}:
		defer func() { <-o.turn }()
	case <-wait.Done():
		return nil, o, false
	}
	for {
		if done, crowded = p.tryPass(end, o); crowded != o {
			return done, crowded, true
		}
		select {
		case <-time.After(checkEvery):
		case <-wait.Done():
			return nil, o, false
		case <-closing: // those behind it follow one by one
			return nil, o, false
		}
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
		at := first
		if end.isOverdue {
			at = overdue
		} else if o != hasTurn && len(o.turn) > 0 {
			at = behind
		}
		if !o.admits(b, bytes, nodes, at) {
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
		p.outboxes[webhook] = &outbox{webhook: webhook, turn: make(chan struct{}, 1)}
	}
	return p.outboxes[webhook]
}
