package tcp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
)

// The first and the longest pause before a peer is dialled again after a failure.
const (
	firstRedial = 10 * time.Millisecond
	maxRedial   = 500 * time.Millisecond
)

var (
	errQueueFull  = errors.New("queue full")
	errNoAddress  = errors.New("no address known")
	errConnBroken = errors.New("connection broken")
)

// peer is the sending side of the channel to one peer. A goroutine dials when there is something to send, and writes.
// It ends when the connection is broken and nothing waits.
//
// A call is first in queue, then in pending. The goroutine that removes it from there, under mu, calls done. A call
// in queue has certainly not left this node; a call in pending may have.
type peer struct {
	channel *channel
	id      raft.ServerID
	wake    chan struct{} // has capacity 1; says that queue may have calls

	mu      sync.Mutex
	closed  bool
	running bool // whether the goroutine run runs
	queue   []*call
	queued  int // bytes in queue
	pending map[uint64]*call
	lastID  uint64

	failures  int       // failed dials and unanswered connections in a row; only run uses it
	dialAfter time.Time // when to dial again; only run uses it
	addr      string    // of the latest dial; only run uses it
}

// call is one request of this node.
type call struct {
	id      uint64 // set when it becomes pending
	method  cluster.Method
	payload []byte
	done    func([]byte, error)
	unwatch func() bool // stops watching the caller's ctx
}

func newPeer(c *channel, id raft.ServerID) *peer {
	return &peer{channel: c, id: id, wake: make(chan struct{}, 1), pending: make(map[uint64]*call)}
}

// enqueue queues a call, or returns why it cannot.
func (p *peer) enqueue(ctx context.Context, call *call) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.closed:
		return errChannelClosed
	case len(p.queue)+len(p.pending) >= maxCalls, p.queued >= maxQueued:
		return errQueueFull
	}
	p.queue = append(p.queue, call)
	p.queued += len(call.payload)
	call.unwatch = context.AfterFunc(ctx, func() { p.cancelCall(ctx, call) })
	if !p.running {
		p.running = true
		p.channel.running.Go(p.run)
	}
	p.wakeWriter()
	return nil
}

func (p *peer) wakeWriter() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// cancelCall fails a call whose ctx has ended.
func (p *peer) cancelCall(ctx context.Context, call *call) {
	p.mu.Lock()
	err := fmt.Errorf("request to %s: %w", p.id, context.Cause(ctx))
	if i := slices.Index(p.queue, call); i >= 0 {
		p.queue = slices.Delete(p.queue, i, i+1)
		p.queued -= len(call.payload)
		err = fmt.Errorf("%w to %s: %w", cluster.ErrNotSent, p.id, context.Cause(ctx))
	} else if p.pending[call.id] == call {
		delete(p.pending, call.id)
	} else {
		p.mu.Unlock()
		return // it has been answered or failed already
	}
	p.channel.running.Add(1) // the channel is not closed yet: close would have removed the call
	p.mu.Unlock()
	defer p.channel.running.Done()
	call.done(nil, err)
}

// run sends the queued calls, and ends when there is no connection and no call.
func (p *peer) run() {
	var conn net.Conn
	for conn != nil || p.needsConn() {
		var err error
		if conn == nil {
			if conn, err = p.dial(); err != nil {
				p.backOff(false)
				p.failQueue(err)
				continue
			}
		}
		var answered bool
		answered, err = p.useConn(conn)
		conn = nil
		p.backOff(answered)
		p.failPending(err)
		if endedByPeer(err) {
			conn = p.reconnect()
		}
	}
}

// backOff delays the next dial after a failure, a little longer each time. ok resets it.
func (p *peer) backOff(ok bool) {
	if ok {
		p.failures = 0
		return
	}
	p.dialAfter = time.Now().Add(min(firstRedial<<min(p.failures, 10), maxRedial))
	p.failures++
}

// needsConn reports whether calls wait for a connection. If none does, the goroutine ends.
func (p *peer) needsConn() bool {
	p.sleep(time.Until(p.dialAfter))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running = !p.closed && len(p.queue) > 0
	return p.running
}

// dial connects to the peer at its current address.
func (p *peer) dial() (net.Conn, error) {
	c := p.channel
	addr, ok := c.network.resolve(p.id)
	if !ok {
		return nil, errNoAddress
	}
	p.addr = addr
	conn, _, err := c.network.dial(c.ctx, addr, kindChannel, p.id)
	if err != nil {
		return nil, err
	}
	return c.conns.add(conn)
}

// useConn sends calls on a connection until it breaks, then closes it. It reports whether any call was answered.
func (p *peer) useConn(conn net.Conn) (answered bool, err error) {
	broken := make(chan struct{})
	var readErr error
	var g progress
	p.channel.running.Go(func() {
		defer close(broken)
		answered, readErr = p.readAnswers(conn, &g)
		conn.Close() // this also ends a write that blocks
	})
	network, addr, replaced := p.channel.network, p.addr, make(chan error, 1)
	p.channel.running.Go(func() {
		replaced <- p.watch(addr, &g, broken)
		_ = conn.Close()
	})
	writeErr := writeFrames(conn, network.patience(), func() []frame { return p.takeQueue(&g) }, p.wake, broken)
	conn.Close()
	<-broken
	if why := <-replaced; why != nil {
		network.opts.Logger.Debug("replace the connection to a peer", "peer", p.id, "reason", why)
		network.raft.CloseStreams() // raft's idle connections to it are no better, and each would cost a timeout
		return answered, fmt.Errorf("%w: %w", errConnBroken, why)
	}
	if writeErr != nil && !errors.Is(writeErr, net.ErrClosed) {
		readErr = writeErr // it is the cause of the read error
	}
	return answered, fmt.Errorf("%w: %w", errConnBroken, readErr)
}

// takeQueue moves the queue to pending and returns it as frames, with a ping if one is due.
func (p *peer) takeQueue(g *progress) []frame {
	p.mu.Lock()
	defer p.mu.Unlock()
	frames := make([]frame, 0, len(p.queue))
	for _, call := range p.queue {
		p.lastID++
		call.id = p.lastID
		p.pending[call.id] = call
		frames = append(frames, frame{id: call.id, tag: byte(call.method), payload: call.payload})
	}
	if g.ping.Swap(false) {
		frames = append(frames, frame{id: noCall, tag: tagPing})
	}
	if len(frames) > 0 {
		g.owed.Store(true)
	}
	clear(p.queue)
	p.queue, p.queued = p.queue[:0], 0
	return frames
}

// readAnswers passes answers to their calls until the connection breaks. It ignores answers to cancelled calls.
func (p *peer) readAnswers(conn net.Conn, g *progress) (answered bool, err error) {
	r := newFrameReader(conn, p.channel.network.opts.Timeout)
	r.arrived = g.arrived
	for {
		f, err := r.next(func() bool { return true }) // this side has chosen whom to ask
		if err != nil {
			return answered, err
		}
		answered = true
		answer, err := f.answer()
		p.mu.Lock()
		call := p.pending[f.id]
		delete(p.pending, f.id)
		p.mu.Unlock()
		if call != nil {
			call.unwatch()
			call.done(answer, err)
		}
	}
}

// failQueue fails the calls that have certainly not left this node.
func (p *peer) failQueue(err error) {
	p.mu.Lock()
	calls := p.queue
	p.queue, p.queued = nil, 0
	p.mu.Unlock()
	finish(calls, fmt.Errorf("%w to %s: %w", cluster.ErrNotSent, p.id, err))
}

// failPending fails the calls that may have left this node, in the order of sending.
func (p *peer) failPending(err error) {
	p.mu.Lock()
	calls := make([]*call, 0, len(p.pending))
	for _, call := range p.pending {
		calls = append(calls, call)
	}
	clear(p.pending)
	p.mu.Unlock()
	slices.SortFunc(calls, func(a, b *call) int { return cmp.Compare(a.id, b.id) })
	finish(calls, fmt.Errorf("request to %s: %w", p.id, err))
}

func finish(calls []*call, err error) {
	for _, call := range calls {
		call.unwatch()
		call.done(nil, err)
	}
}

// close fails all calls. The goroutine ends when the channel closes its connections.
func (p *peer) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.failQueue(errChannelClosed)
	p.failPending(errChannelClosed)
}

// sleep waits, or returns early if the channel closes.
func (p *peer) sleep(d time.Duration) {
	if d <= 0 {
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-p.channel.ctx.Done():
	}
}
