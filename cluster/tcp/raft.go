package tcp

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
	"conclave/cluster/internal/consensus"
)

// raftIdleConns is how many idle connections raft keeps to each server: for entries, heartbeats, commit notices and
// votes.
const raftIdleConns = 4

// stallFactor is how many timeouts a raft request or snapshot may make no progress. The other side may only be slow.
// But if its process is stopped, its machine keeps the connection open for ever.
const stallFactor = 10

// raftStreams is the stream layer of raft.NetworkTransport. Where raft has a server address, it has a server id here
// (see ServerAddr). Dial looks up the server's current address, and verifies who answers.
type raftStreams struct {
	network  *Network
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	conns    *connSet
	requests chan raft.RPC // requests of all other servers; unbuffered, like raft's own channel
}

// raftTransport is raft's transport. It sends through one raft.NetworkTransport, and receives the requests that
// raftStreams.serve passes on.
type raftTransport struct {
	*raft.NetworkTransport
	requests chan raft.RPC
}

// Consumer returns the channel of the other servers' requests.
func (t *raftTransport) Consumer() <-chan raft.RPC { return t.requests }

var (
	_ raft.StreamLayer           = (*raftStreams)(nil)
	_ raft.ServerAddressProvider = (*raftStreams)(nil)
)

func newRaftStreams(n *Network) *raftStreams {
	s := &raftStreams{network: n, conns: newConnSet(maxConns), requests: make(chan raft.RPC)}
	s.ctx, s.cancel = context.WithCancel(n.ctx)
	return s
}

// newRaftTransport returns raft's transport. Its Close closes all its connections, so that requests under way end.
func newRaftTransport(n *Network) *raftTransport {
	return &raftTransport{n.streams.transport(n.streams), n.streams.requests}
}

// timeoutScale is the size of a snapshot for which the other side has one Timeout, to receive and to restore it. With
// raft's own 256 KiB, a node on a busy machine was sent snapshots again and again.
const timeoutScale = 32 << 10

// transport returns a raft.NetworkTransport over a stream layer.
func (s *raftStreams) transport(over raft.StreamLayer) *raft.NetworkTransport {
	t := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider: s,
		Stream:                over,
		MaxPool:               raftIdleConns,
		MaxRPCsInFlight:       consensus.PipelineDepth + 2, // its buffers have two places less
		Timeout:               s.network.opts.Timeout,
		Logger:                cluster.RaftLogger(s.network.opts.Logger),
	})
	t.TimeoutScale = timeoutScale
	return t
}

// ServerAddr returns the id as the address, so that Dial knows which server raft wants.
func (s *raftStreams) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	return raft.ServerAddress(id), nil
}

// Dial connects to a server by its id.
func (s *raftStreams) Dial(id raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	addr, ok := s.network.resolve(raft.ServerID(id))
	if !ok {
		return nil, fmt.Errorf("no address known for %s", id)
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	conn, _, err := s.network.dial(ctx, addr, kindRaft, raft.ServerID(id))
	if err != nil {
		return nil, dialError{err}
	}
	if conn, err = s.conns.add(conn); err != nil {
		return nil, err
	}
	return &sendingConn{
		Conn: conn, patience: s.network.patience(), timeout: s.network.opts.Timeout,
		reachable: func() bool { return s.reachable(raft.ServerID(id), addr) },
	}, nil
}

// reachable reports whether a server still has an address, and accepts a new connection there.
func (s *raftStreams) reachable(id raft.ServerID, addr string) bool {
	if s.network.hasMoved(id, addr) {
		return false
	}
	conn, _, err := s.network.dial(s.ctx, addr, kindRaft, id)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

// serve passes on the requests of an accepted connection until it ends. Each connection has its own
// raft.NetworkTransport, which decodes the requests. With a shared one it would not be known who sent them.
func (s *raftStreams) serve(conn net.Conn, from raft.ServerID) {
	conn, err := s.conns.add(conn)
	if err != nil {
		return
	}
	responses := &joiningConn{Conn: conn, longest: s.network.opts.Timeout / 50}
	accepted := newAcceptedStream(s, &receivingConn{Conn: responses, patience: s.network.patience()})
	decoder := s.transport(accepted)
	defer decoder.Close()
	for {
		select {
		case rpc := <-decoder.Consumer():
			if err := checkSender(rpc.Command, from); err != nil {
				s.network.opts.Logger.Warn("end a raft connection", "from", from, "error", err)
				return // without an answer: it could only follow the rest of a snapshot
			}
			responses.mayWait.Store(consensus.IsPipelinedNotice(rpc.Command))
			select {
			case s.requests <- rpc:
			case <-accepted.ended:
				return
			case <-s.ctx.Done():
				return
			}
		case <-accepted.ended:
			return
		case <-s.ctx.Done():
			return
		}
	}
}

// checkSender checks that a request names the server that sent it. Raft votes for the server that a request names,
// and follows it.
func checkSender(command any, from raft.ServerID) error {
	request, ok := command.(raft.WithRPCHeader)
	if !ok {
		return fmt.Errorf("%T has no sender", command)
	}
	if h := request.GetRPCHeader(); string(h.ID) != string(from) || string(h.Addr) != string(from) {
		return fmt.Errorf("%T names %q at %q as its sender", command, h.ID, h.Addr)
	}
	return nil
}

// Accept never returns a connection: serve handles accepted ones.
func (s *raftStreams) Accept() (net.Conn, error) {
	<-s.ctx.Done()
	return nil, net.ErrClosed
}

// Addr returns the listener's address. Other nodes may dial another one.
func (s *raftStreams) Addr() net.Addr { return s.network.listener.Addr() }

// Close closes raft's connections in both directions. The listener stays open for the node channel.
func (s *raftStreams) Close() error {
	s.cancel()
	s.conns.close()
	return nil
}

// acceptedStream is the stream layer for one accepted connection.
type acceptedStream struct {
	*raftStreams
	conn     chan net.Conn // holds the connection until Accept
	ended    chan struct{} // closed with the connection
	shutDown chan struct{} // closed by Close
	close    func() error
}

func newAcceptedStream(s *raftStreams, conn net.Conn) *acceptedStream {
	a := &acceptedStream{
		raftStreams: s, conn: make(chan net.Conn, 1), ended: make(chan struct{}), shutDown: make(chan struct{}),
	}
	a.close = sync.OnceValue(func() error {
		close(a.ended)
		return conn.Close()
	})
	a.conn <- &acceptedConn{conn, a.close}
	return a
}

// Accept returns the connection, once. It then waits for Close: raft logs an error that comes before.
func (a *acceptedStream) Accept() (net.Conn, error) {
	select {
	case conn := <-a.conn:
		return conn, nil
	case <-a.shutDown:
		return nil, net.ErrClosed
	}
}

// Close closes the connection. Raft's transport calls it once.
func (a *acceptedStream) Close() error {
	close(a.shutDown)
	return a.close()
}

type acceptedConn struct {
	net.Conn
	close func() error
}

func (c *acceptedConn) Close() error { return c.close() }
