package sim

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
)

// pipe is a connection for pipelined requests. As over TCP, they arrive in order, and the other node handles one at a
// time. A fault breaks the connection or silences it. Requests that were under way may arrive after it was closed.
type pipe struct {
	t  *transport
	to *host
	id raft.ServerID

	travelling chan *pipedCall // not yet delivered
	waiting    chan *pipedCall // without a response
	done       chan raft.AppendFuture
	closed     chan struct{}
	once       sync.Once
}

// pipedCall is a request in a pipe. It implements raft.AppendFuture.
type pipedCall struct {
	req, sent *raft.AppendEntriesRequest
	resp      *raft.AppendEntriesResponse
	start     time.Time
	fate      fate
	answer    chan raft.RPCResponse
	err       error
}

func (c *pipedCall) Error() error                          { return c.err }
func (c *pipedCall) Start() time.Time                      { return c.start }
func (c *pipedCall) Request() *raft.AppendEntriesRequest   { return c.req }
func (c *pipedCall) Response() *raft.AppendEntriesResponse { return c.resp }

// AppendEntriesPipeline implements raft.Transport.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, _ raft.ServerAddress) (raft.AppendPipeline, error) {
	to, err := t.find(id)
	if err != nil {
		return nil, err
	}
	p := &pipe{
		t: t, to: to, id: id, closed: make(chan struct{}),
		travelling: make(chan *pipedCall, consensus.PipelineDepth),
		waiting:    make(chan *pipedCall, consensus.PipelineDepth),
		done:       make(chan raft.AppendFuture, consensus.PipelineDepth),
	}
	t.host.net.wg.Go(p.deliver)
	t.host.net.wg.Go(p.collect)
	return p, nil
}

// Consumer implements raft.AppendPipeline.
func (p *pipe) Consumer() <-chan raft.AppendFuture { return p.done }

// Close implements raft.AppendPipeline.
func (p *pipe) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

// AppendEntries implements raft.AppendPipeline.
func (p *pipe) AppendEntries(
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	if p.t.closed() {
		return nil, errClosed
	}
	c := &pipedCall{
		req: req, sent: copyRequest(req), resp: resp, start: time.Now(), fate: p.t.host.net.fate(),
		answer: make(chan raft.RPCResponse, 1),
	}
	for _, queue := range []chan *pipedCall{p.travelling, p.waiting} {
		select {
		case queue <- c:
		default:
			panic("more requests in a pipeline than consensus.PipelineDepth") // over TCP: hashicorp/raft#612
		}
	}
	return c, nil
}

// deliver carries the requests to the other host, one after the other.
func (p *pipe) deliver() {
	for {
		var c *pipedCall
		select {
		case c = <-p.travelling:
		case <-p.closed: // each request that is left may still arrive, if those before it did
			select {
			case c = <-p.travelling:
			default:
			}
			if c == nil || c.fate.atCut {
				return
			}
		case <-p.t.host.net.done:
			return
		}
		if !p.carry(c) {
			return
		}
	}
}

// carry takes a request to the other host, and sends its response back. It reports whether the connection still works.
func (p *pipe) carry(c *pipedCall) bool {
	net, from, f := p.t.host.net, p.t.host, c.fate
	stop := make(chan struct{})
	limit := time.AfterFunc(stallLimit, func() { close(stop) })
	defer limit.Stop()
	if !net.depart(from, stop) || !net.admits(from, p.to, stop) || !net.fits(from, p.to, payload(c.sent), stop) ||
		p.t.closed() || f.lost && !f.answer || !net.sleep(net.transferTime(p.to, c.sent), stop) ||
		!net.travel(from, p.to, time.Until(c.start.Add(f.delay+net.lagOf(p.to))), f.atCut, stop) {
		return false
	}
	if f.broken && !f.answer || net.isSevered(from, p.to) {
		c.answer <- raft.RPCResponse{Error: errReset}
		return false
	}
	net.handling(from, p.to, 1)
	got, ok := hand(p.to, p.id, c.sent, nil, f, stop)
	net.handling(from, p.to, -1)
	if !ok || f.lost {
		return false
	}
	if f.broken {
		got = raft.RPCResponse{Error: errReset}
	}
	net.wg.Go(func() {
		if net.depart(p.to, p.closed) && net.travel(p.to, from, net.fate().delay+net.lagOf(from), false, p.closed) {
			c.answer <- got
		}
	})
	return !errors.Is(got.Error, errReset) && !errors.Is(got.Error, errRefused)
}

// collect waits for the responses, in the order of the requests.
func (p *pipe) collect() {
	for {
		var c *pipedCall
		select {
		case c = <-p.waiting:
		case <-p.closed:
			return
		case <-p.t.host.net.done:
			return
		}
		select {
		case got := <-c.answer:
			if c.err = got.Error; c.err == nil {
				*c.resp = *got.Response.(*raft.AppendEntriesResponse)
			}
		case <-time.After(rpcTimeout):
			c.err = errTimeout
		case <-p.t.down:
			c.err = errClosed
		case <-p.closed:
			return
		}
		select {
		case p.done <- c:
		case <-p.closed:
			return
		}
	}
}
