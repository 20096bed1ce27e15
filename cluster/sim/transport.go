package sim

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
)

// transport is the raft.Transport of a process. RPCs outside a pipeline are independent: they may overtake each other,
// get lost, or arrive twice. As over TCP, the identity of the other side is verified, and the death of its process is
// noticed at once.
type transport struct {
	host    *host
	self    cluster.Identity
	resolve func(raft.ServerID) (string, bool)

	consumer chan raft.RPC // unbuffered, like that of raft.NetworkTransport
	once     sync.Once
	down     chan struct{} // closed by Close, or when the process is killed
}

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil)
	_ raft.WithClose   = (*transport)(nil)
)

var (
	errTimeout = errors.New("i/o timeout")
	errReset   = errors.New("connection reset by peer")
	errRefused = errors.New("connection refused")
	errClosed  = errors.New("transport closed")
)

func newTransport(h *host, self cluster.Identity, resolve func(raft.ServerID) (string, bool)) *transport {
	return &transport{
		host: h, self: self, resolve: resolve,
		consumer: make(chan raft.RPC), down: make(chan struct{}),
	}
}

func (t *transport) Consumer() <-chan raft.RPC { return t.consumer }

// LocalAddr returns the host's current address. Raft itself sees server ids, because the node wraps this transport.
func (t *transport) LocalAddr() raft.ServerAddress {
	return raft.ServerAddress(t.host.net.Addr(t.host.name))
}

func (t *transport) EncodePeer(id raft.ServerID, _ raft.ServerAddress) []byte { return []byte(id) }
func (t *transport) DecodePeer(b []byte) raft.ServerAddress                   { return raft.ServerAddress(b) }
func (t *transport) SetHeartbeatHandler(func(raft.RPC))                       {}

// Close ends the transport. All its requests, in both directions, fail at once.
func (t *transport) Close() error {
	t.once.Do(func() {
		t.host.net.mu.Lock()
		if t.host.transport == t {
			t.host.transport = nil
		}
		t.host.net.mu.Unlock()
		close(t.down)
	})
	return nil
}

// closed reports whether the process is dead. Messages that it held back are never sent.
func (t *transport) closed() bool {
	select {
	case <-t.down:
		return true
	default:
		return false
	}
}

// AppendEntries implements raft.Transport.
func (t *transport) AppendEntries(
	id raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	return call(t, id, copyRequest(args), resp, nil)
}

// copyRequest returns a copy to send. Raft uses the request again for the next call, and the other node's log must not
// share entries with this one's.
func copyRequest(args *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	sent := *args
	sent.Entries = make([]*raft.Log, len(args.Entries))
	for i, entry := range args.Entries {
		log := *entry
		sent.Entries[i] = &log
	}
	return &sent
}

func (t *transport) RequestVote(
	id raft.ServerID, _ raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	sent := *args
	return call(t, id, &sent, resp, nil)
}

func (t *transport) RequestPreVote(
	id raft.ServerID, _ raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	sent := *args
	return call(t, id, &sent, resp, nil)
}

func (t *transport) TimeoutNow(
	id raft.ServerID, _ raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	sent := *args
	return call(t, id, &sent, resp, nil)
}

// InstallSnapshot sends a snapshot in pieces after its request. The connection ends with the call.
func (t *transport) InstallSnapshot(
	id raft.ServerID, _ raft.ServerAddress,
	args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	to, err := t.find(id)
	if err != nil {
		return err
	}
	sent := *args
	s := newStream(t.host, to)
	var sending sync.WaitGroup // it reads data, which belongs to the caller
	sending.Go(func() { s.send(data, args.Size) })
	defer sending.Wait()
	defer s.hangUp()
	return call(t, id, &sent, resp, s)
}

// call makes one RPC. A goroutine carries it, so that it may arrive after the caller has given up, like a packet.
func call[R any](t *transport, id raft.ServerID, args any, resp *R, snapshot *stream) error {
	to, err := t.find(id)
	if err != nil {
		return err
	}
	net, f := t.host.net, t.host.net.fate()
	answer := make(chan raft.RPCResponse, 1)
	net.wg.Go(func() { t.carry(to, id, args, snapshot, f, answer) })
	if f.duplicated && snapshot == nil {
		again := net.fate()
		net.wg.Go(func() { t.carry(to, id, args, nil, again, make(chan raft.RPCResponse, 1)) })
	}

	timeout := rpcTimeout
	var over chan struct{}
	if snapshot != nil {
		timeout *= 10
		over = snapshot.over
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case got := <-answer:
		if got.Error != nil {
			return got.Error
		}
		*resp = *got.Response.(*R)
		return nil
	case <-timer.C:
		return errTimeout
	case <-over:
		return errReset
	case <-t.down:
		return errClosed
	}
}

// find returns the host that currently has a server's address. The identity of the process there is verified when the
// request arrives.
func (t *transport) find(id raft.ServerID) (*host, error) {
	addr, ok := t.resolve(id)
	if !ok {
		return nil, fmt.Errorf("dial %s: no address", id)
	}
	to := t.host.net.at(addr)
	if to == nil {
		return nil, fmt.Errorf("dial %s: %w", addr, errRefused)
	}
	return to, nil
}

// carry takes a request to the other host, and its answer back.
func (t *transport) carry(
	to *host, id raft.ServerID, args any, snapshot *stream, f fate, answer chan<- raft.RPCResponse,
) {
	net, from := t.host.net, t.host
	stop := make(chan struct{})
	limit := time.AfterFunc(stallLimit, func() { close(stop) })
	defer limit.Stop()
	// A message that has not left when the process dies never does. One that has left travels on for a while.
	if !net.depart(from, stop) || !net.admits(from, to, stop) || !net.fits(from, to, payload(args), stop) || t.closed() {
		return
	}
	if f.lost && !f.answer || !net.travel(from, to, f.delay+net.lagOf(to)+net.transferTime(to, args), f.atCut, stop) {
		return
	}
	// If the request breaks the connection, it does not arrive. If the answer does, the request was handled. The
	// sender cannot know which it was.
	if f.broken && !f.answer && snapshot == nil {
		answer <- raft.RPCResponse{Error: errReset}
		return
	}
	if net.isSevered(from, to) {
		answer <- raft.RPCResponse{Error: errReset}
		return
	}
	net.handling(from, to, 1)
	got, ok := hand(to, id, args, snapshot, f, stop)
	net.handling(from, to, -1)
	back := net.fate()
	if !ok || f.lost || !net.depart(to, stop) || !net.travel(to, from, back.delay+net.lagOf(from), back.atCut, stop) {
		return
	}
	if f.broken {
		got = raft.RPCResponse{Error: errReset}
	}
	answer <- got
}

// hand gives a request to the process that listens on a host, and waits for its answer. ok is false if there is no
// answer to send back.
func hand(
	to *host, id raft.ServerID, args any, snapshot *stream, f fate, stop <-chan struct{},
) (raft.RPCResponse, bool) {
	to.net.mu.Lock()
	callee := to.transport
	to.net.mu.Unlock()
	switch {
	case callee == nil:
		return raft.RPCResponse{Error: errRefused}, true
	case callee.self.ServerID() != id:
		return raft.RPCResponse{Error: fmt.Errorf("dial %s: %s answers", id, callee.self.ServerID())}, true
	}
	answer := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{Command: args, RespChan: answer}
	if snapshot != nil {
		rpc.Reader = snapshot.receiver(callee, f.broken)
	}
	// The process takes the request when its raft is ready, unless it dies before.
	select {
	case callee.consumer <- rpc:
	case <-callee.down:
		return raft.RPCResponse{Error: errReset}, true
	case <-stop:
		return raft.RPCResponse{}, false
	case <-to.net.done:
		return raft.RPCResponse{}, false
	}
	select {
	case got := <-answer:
		return got, true
	case <-callee.down:
		return raft.RPCResponse{Error: errReset}, true
	case <-stop:
		return raft.RPCResponse{}, false
	case <-to.net.done:
		return raft.RPCResponse{}, false
	}
}
