package sim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
)

// connection carries the requests of one process to one member, in the order of send. A cut link delays them. When
// the connection breaks, every request that was sent and not answered fails. One that has not left fails with
// cluster.ErrNotSent.
type connection struct {
	c      *channel
	to     raft.ServerID
	fate   fate
	addr   string        // that it has dialled; only run uses it
	moves  int           // of the other host by then; set before watch starts
	wake   chan struct{} // has capacity 1; says that a request was queued
	broken chan struct{} // closed when it breaks, or could not be made

	// A request is in pending from send on. Whoever removes it from there calls done, so done is called once.
	mu      sync.Mutex
	open    bool // the connection is made, and queued requests count as sent
	err     error
	queue   []*request
	pending map[*request]struct{} // queued or under way
}

type request struct {
	m    cluster.Method
	body []byte
	due  time.Time // when it arrives; set when it has left
	done func([]byte, error)
	stop func() bool // stops watching its ctx
}

func newConnection(c *channel, to raft.ServerID) *connection {
	return &connection{
		c: c, to: to, fate: c.host.net.fate(),
		wake: make(chan struct{}, 1), broken: make(chan struct{}), pending: map[*request]struct{}{},
	}
}

func (k *connection) usable() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.err == nil
}

// send queues a request. The caller holds c.mu, so that requests are queued in the order of the calls.
func (k *connection) send(ctx context.Context, m cluster.Method, body []byte, done func([]byte, error)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.err != nil || len(k.queue) >= queueLimit {
		err := fmt.Errorf("send to %s: queue full or connection lost: %w", k.to, cluster.ErrNotSent)
		k.c.host.net.wg.Go(func() { done(nil, err) })
		return
	}
	r := &request{m: m, body: append([]byte(nil), body...), done: done}
	if k.open {
		r.due = time.Now().Add(k.c.host.net.fate().delay)
	}
	k.queue = append(k.queue, r)
	k.pending[r] = struct{}{}
	r.stop = context.AfterFunc(ctx, func() { k.giveUp(r, ctx.Err()) })
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// giveUp fails a request whose ctx has ended. If it has not left, it never will.
func (k *connection) giveUp(r *request, err error) {
	k.mu.Lock()
	if !k.open {
		for i, q := range k.queue {
			if q == r {
				k.queue = append(k.queue[:i:i], k.queue[i+1:]...)
				err = fmt.Errorf("%w: %w", err, cluster.ErrNotSent)
				break
			}
		}
	}
	k.mu.Unlock()
	k.finish(r, nil, err)
}

// finish calls done for a request, once.
func (k *connection) finish(r *request, answer []byte, err error) {
	k.mu.Lock()
	_, waiting := k.pending[r]
	delete(k.pending, r)
	k.mu.Unlock()
	if waiting {
		r.stop()
		r.done(answer, err)
	}
}

// run makes the connection and carries its requests until it breaks.
func (k *connection) run() {
	callee, err := k.establish()
	if err != nil {
		k.fail(err)
		return
	}
	var watch sync.WaitGroup
	watch.Go(func() { k.watch(callee) })
	k.deliver(callee)
	watch.Wait()
	if errors.Is(k.err, errReset) { // k.err no longer changes after the connection has broken
		k.c.host.net.wg.Go(func() { k.c.verify(k.to) })
	}
	if k.fate.lingers {
		k.linger(callee)
	}
}

// establish connects to the member and verifies its identity.
func (k *connection) establish() (*channel, error) {
	limit := time.AfterFunc(dialTimeout, func() { k.fail(errTimeout) })
	defer limit.Stop()
	addr, ok := k.c.resolve(k.to)
	if !ok {
		return nil, fmt.Errorf("dial %s: no address", k.to)
	}
	callee, err := k.c.connect(addr, k.broken)
	if err != nil {
		return nil, err
	}
	if callee.self.ServerID() != k.to {
		return nil, fmt.Errorf("dial %s: %s answers", k.to, callee.self.ServerID())
	}
	k.addr, k.moves = addr, k.c.host.net.movesOf(callee.host)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.err != nil {
		return nil, k.err
	}
	// From here on all queued requests count as sent: they may be in the kernel.
	k.open = true
	for _, r := range k.queue {
		r.due = time.Now().Add(k.c.host.net.fate().delay)
	}
	return callee, nil
}

// watch breaks the connection when the other process dies, as soon as the network delivers the reset.
func (k *connection) watch(callee *channel) {
	select {
	case <-k.broken:
	case <-callee.down:
		net := k.c.host.net
		net.travel(callee.host, k.c.host, net.fate().delay, false, k.broken)
		if net.movesOf(callee.host) == k.moves {
			k.fail(errReset)
		}
	}
}

// deliver delivers requests in order until the connection breaks.
func (k *connection) deliver(callee *channel) {
	for {
		r := k.next()
		if r == nil {
			select {
			case <-k.wake:
				continue
			case <-k.broken:
				return
			}
		}
		if k.c.host.net.chance(func(c Conditions) float64 { return c.Reset }) {
			k.fail(errReset)
			return
		}
		if addr, ok := k.c.resolve(k.to); ok && addr != k.addr && !k.c.host.net.waitsForTCP.Load() {
			k.fail(errTimeout)
			return
		}
		if !k.carry(r, callee) {
			return
		}
	}
}

// carry delivers one request. If that takes too long, the connection breaks.
func (k *connection) carry(r *request, callee *channel) bool {
	net := k.c.host.net
	if !net.depart(k.c.host, k.broken) {
		return false
	}
	defer k.failIfStalled().Stop()
	if !net.admits(k.c.host, callee.host, k.broken) || !net.fits(k.c.host, callee.host, len(r.body), k.broken) ||
		!net.travel(k.c.host, callee.host, time.Until(r.due), false, k.broken) {
		return false
	}
	select {
	case <-k.broken: // it broke meanwhile; linger delivers the rest
		return false
	default:
	}
	if !callee.handle(k.c.self, r.m, r.body, k.replier(r, callee), k.broken) {
		<-k.broken // by the reset, if that arrives
		return false
	}
	return true
}

// failIfStalled breaks the connection unless the timer is stopped in time, as package tcp does without progress.
func (k *connection) failIfStalled() *time.Timer {
	limit := cluster.StallLimit(k.c.host.net.nodeTimeout())
	if k.c.host.net.waitsForTCP.Load() {
		limit = tcpGivesUp
	}
	return time.AfterFunc(limit, func() { k.fail(errTimeout) })
}

// replier returns the function that carries an answer back. Answers may overtake each other.
func (k *connection) replier(r *request, callee *channel) func([]byte, error) {
	return once(func(answer []byte, err error) {
		k.c.host.net.wg.Go(func() {
			defer k.failIfStalled().Stop()
			if !k.c.back(callee, len(answer), k.broken) {
				return
			}
			if err != nil {
				err = cluster.RemoteError(err.Error())
			}
			k.finish(r, answer, err)
		})
	})
}

// linger delivers requests that were on their way when the connection broke. A real receiver may also still read from
// a connection that the sender has given up. They arrive late, perhaps after requests of the next connection.
func (k *connection) linger(callee *channel) {
	net := k.c.host.net
	net.wg.Go(func() {
		stop := make(chan struct{})
		limit := time.AfterFunc(stallLimit, func() { close(stop) })
		defer limit.Stop()
		for r := k.next(); r != nil; r = k.next() {
			if !net.depart(k.c.host, k.c.down) || !net.fits(k.c.host, callee.host, len(r.body), stop) ||
				!net.admits(k.c.host, callee.host, stop) ||
				!net.travel(k.c.host, callee.host, time.Until(r.due), false, stop) {
				return
			}
			if !callee.handle(k.c.self, r.m, r.body, func([]byte, error) {}, stop) {
				return
			}
		}
	})
}

func (k *connection) next() *request {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.queue) == 0 {
		return nil
	}
	r := k.queue[0]
	k.queue = k.queue[1:]
	return r
}

// fail breaks the connection, or records that it could not be made. All unanswered requests end with err.
func (k *connection) fail(err error) {
	k.mu.Lock()
	if k.err != nil {
		k.mu.Unlock()
		return
	}
	k.err = fmt.Errorf("send to %s: %w", k.to, err)
	if !k.open {
		k.err = fmt.Errorf("%w: %w", k.err, cluster.ErrNotSent)
	}
	close(k.broken)
	failed := make([]*request, 0, len(k.pending))
	for r := range k.pending {
		failed = append(failed, r)
	}
	if !k.open {
		k.queue = nil // certainly not sent, so linger must not deliver it
	}
	k.mu.Unlock()
	for _, r := range failed {
		k.finish(r, nil, k.err)
	}
}
