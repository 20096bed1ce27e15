package tcp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
	"conclave/cluster/cert"
	"conclave/internal/dialer"
)

// Options are the parameters of New.
type Options struct {
	// Cluster is the cluster's name. Nodes of clusters with other names refuse each other, also without certificates.
	Cluster string
	// Certificate, if set, encrypts all connections. Then only nodes of the same cluster can connect, and each only as
	// itself.
	Certificate *cert.Node
	// PlainToo also accepts connections without TLS, and makes them to nodes that have no TLS. With it a running
	// cluster changes to TLS node by node.
	PlainToo bool
	// Timeout limits one raft request. It also decides when a connection of the node channel is replaced: see
	// cluster.StallLimit. 0 means 10 s.
	Timeout time.Duration
	// HandshakeTimeout limits dialling, TLS and the handshake together; 0 means 3 s.
	HandshakeTimeout time.Duration
	// Logger receives the messages of raft's transport, and why connections were refused; nil discards them.
	Logger *slog.Logger
	// Dialer connects to other nodes; nil means TCP with keep-alive, and the last known IP addresses of members while
	// their names cannot be looked up.
	Dialer interface {
		DialContext(ctx context.Context, network, addr string) (net.Conn, error)
	}
}

// maxConns limits the open connections, dialled and accepted. A cluster needs about ten for each node.
const maxConns = 1024

var (
	errNetworkClosed = errors.New("network closed")
	errTooManyConns  = errors.New("too many connections")
)

// keepAlive finds peers that have vanished without closing their connections.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 3}

// Network is a cluster.Network over TCP. It has one listener for raft and the node channel; the handshake tells which
// of them a connection is for. Connections that arrive before Open wait in the listener's backlog.
//
// It has a goroutine that accepts connections, and one per accepted connection. Close waits for them.
type Network struct {
	listener net.Listener
	opts     Options
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	conns    *connSet // all connections, also during the handshake
	callers  inboundConns
	unknown  strangers
	security security
	refusals refusals
	names    *dialer.Names

	mu        sync.Mutex // guards what follows; self, resolve, streams, raft and channel are set once, by Open
	closed    bool
	opened    bool
	self      cluster.Identity
	resolve   func(raft.ServerID) (string, bool)
	streams   *raftStreams
	raft      *raftTransport
	channel   *channel
	accepting sync.WaitGroup
}

var _ cluster.Network = (*Network)(nil)

// New returns a network that other nodes reach at listener. Close closes the listener.
func New(listener net.Listener, opts Options) *Network {
	if opts.Timeout == 0 {
		opts.Timeout = 10 * time.Second
	}
	if opts.HandshakeTimeout == 0 {
		opts.HandshakeTimeout = 3 * time.Second
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	n := &Network{
		listener: listener, opts: opts, conns: newConnSet(maxConns), names: dialer.System,
		security: newSecurity(opts.Certificate, opts.PlainToo),
	}
	n.unknown.isMember = n.isMember
	n.ctx, n.cancel = context.WithCancel(context.Background())
	return n
}

// Open begins to accept connections, as the node self. It can be called once.
func (n *Network) Open(
	self cluster.Identity, resolve func(raft.ServerID) (string, bool),
) (raft.Transport, cluster.Channel, error) {
	if err := checkIdentity(self); err != nil {
		return nil, nil, err
	}
	if c := n.opts.Certificate; c != nil && !self.Called(c.ID()) {
		return nil, nil, fmt.Errorf("the certificate is for the node %s, and this node is %s", c.ID(), self.Node)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return nil, nil, errNetworkClosed
	}
	if n.opened {
		return nil, nil, errors.New("network opened twice")
	}
	n.opened, n.self, n.resolve = true, self, resolve
	n.streams = newRaftStreams(n)
	n.raft = newRaftTransport(n)
	n.channel = newChannel(n)
	n.accepting.Go(n.accept)
	return n.raft, n.channel, nil
}

// Close closes the listener, the transports and all connections, and waits for the goroutines. It may be called
// twice.
func (n *Network) Close() error {
	n.mu.Lock()
	first, opened := !n.closed, n.opened
	n.closed = true
	n.mu.Unlock()
	var err error
	if first {
		n.cancel()
		err = n.listener.Close()
		n.conns.close()
		if opened {
			n.raft.Close()
			n.channel.Close()
		}
	}
	n.accepting.Wait()
	return err
}

// CertificateChanged closes the connections of nodes whose authority is not trusted any more. They may connect again
// with another certificate.
func (n *Network) CertificateChanged() {
	if closed := n.security.closeDistrusted(); closed > 0 {
		n.opts.Logger.Info("closed connections of nodes whose authority is not trusted any more", "connections", closed)
	}
}

// isMember reports whether this node knows a server as a member of its cluster. Until this node serves, it knows none.
func (n *Network) isMember(id raft.ServerID) bool {
	select {
	case <-n.channel.serving:
		_, ok := n.resolve(id)
		return ok
	default:
		return false
	}
}

// hasMoved reports whether a server is known to have another address now.
func (n *Network) hasMoved(id raft.ServerID, addr string) bool {
	now, ok := n.resolve(id)
	return ok && now != addr
}

// patience returns how long a peer that still accepts connections may keep a read or a write waiting.
func (n *Network) patience() time.Duration { return stallFactor * n.opts.Timeout }

// accept accepts connections until the network closes. An error of one connection does not end it.
func (n *Network) accept() {
	var pause time.Duration
	for {
		conn, err := n.listener.Accept()
		if err == nil {
			pause = 0
			from, closed := n.unknown.add(conn)
			if closed > 0 {
				n.opts.Logger.Warn("closed the oldest connections of nodes that are no members: there are too many",
					"closed", closed, "latest_from", conn.RemoteAddr())
			}
			n.accepting.Go(func() { n.handleConn(conn, from) })
			continue
		}
		if n.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
			return
		}
		pause = min(max(2*pause, 5*time.Millisecond), time.Second)
		n.opts.Logger.Warn("accept peer connection", "error", err, "again_in", pause)
		select {
		case <-time.After(pause):
		case <-n.ctx.Done():
			return
		}
	}
}

// handleConn does an accepted connection's handshake and serves it.
func (n *Network) handleConn(raw net.Conn, place *stranger) {
	defer n.unknown.end(place)
	conn, from, kind, err := n.acceptHandshake(raw)
	if errors.Is(err, net.ErrClosed) {
		return // by this side, for another one
	}
	if err != nil {
		n.refusals.log(n.opts.Logger, raw.RemoteAddr(), err)
		return
	}
	n.unknown.greeted(place, from.ServerID())
	conn = n.callers.count(from.ServerID(), conn)
	if kind == kindRaft {
		n.streams.serve(conn, from.ServerID())
		return
	}
	n.channel.serveConn(conn, from, kind)
}

// acceptHandshake makes the acceptor's side of the handshake. On an error it closes the connection.
func (n *Network) acceptHandshake(raw net.Conn) (_ net.Conn, from cluster.Identity, _ connKind, err error) {
	conn, err := n.conns.add(raw)
	if err != nil {
		return nil, from, 0, err
	}
	defer func() {
		if err != nil {
			conn.Close()
		}
	}()
	avoidBBR(raw)
	if tcp, ok := raw.(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(keepAlive) // older versions of Windows do not support all of it
	}
	if err := conn.SetDeadline(time.Now().Add(n.opts.HandshakeTimeout)); err != nil {
		return nil, from, 0, err
	}
	conn, secure, err := n.security.accept(conn)
	if err != nil {
		return nil, from, 0, err
	}
	h, err := readHello(conn)
	if err != nil {
		return nil, from, 0, fmt.Errorf("read handshake: %w", err)
	}
	if conn, err = n.security.check(conn, secure, h.from); err != nil {
		return nil, from, 0, err
	}
	a := answerHello(h, n.self, n.opts.Cluster)
	if _, err := conn.Write(a.append(nil)); err != nil {
		return nil, from, 0, fmt.Errorf("respond to handshake: %w", err)
	}
	if a.status != statusWelcome {
		return nil, from, 0, fmt.Errorf("%s of %s wants %q: %s", h.kind, h.from.ServerID(), h.want, a.status)
	}
	return conn, h.from, h.kind, conn.SetDeadline(time.Time{})
}

// dial connects to the server want at an address. With kindDial, want may be empty, and another node may respond. At a
// last known IP address, only want is accepted. ctx limits only the dialling.
func (n *Network) dial(
	ctx context.Context, addr string, kind connKind, want raft.ServerID,
) (conn net.Conn, got cluster.Identity, err error) {
	if len(want) > maxName {
		return nil, got, fmt.Errorf("dial %s: server id %q is too long", addr, want)
	}
	ctx, cancel := context.WithTimeout(ctx, n.opts.HandshakeTimeout)
	defer cancel()
	h := hello{kind: kind, from: n.self, want: want, cluster: n.opts.Cluster}
	if kind == kindDial {
		h.want = ""
	}
	raw, old, err := n.dialTCP(ctx, addr, want)
	if err == nil {
		conn, got, err = n.connect(ctx, raw, addr, h, n.security.client != nil)
	}
	if noTLS := (*noTLSError)(nil); n.security.optional && errors.As(err, &noTLS) {
		if raw, old, err = n.dialTCP(ctx, addr, want); err == nil {
			conn, got, err = n.connect(ctx, raw, addr, h, false)
		}
	}
	if old != nil && err == nil && want != "" && got.ServerID() != want {
		conn.Close()
		err = &WrongPeerError{Addr: addr, Want: want, Got: got}
	}
	if old != nil && err != nil {
		got, err = cluster.Identity{}, old.Explain(err)
	}
	if err != nil {
		err = fmt.Errorf("dial %s: %w", addr, err)
	}
	return conn, got, err
}

// connect makes the handshake on a new connection, with or without TLS. On an error it closes the connection.
func (n *Network) connect(
	ctx context.Context, raw net.Conn, addr string, h hello, withTLS bool,
) (conn net.Conn, got cluster.Identity, err error) {
	avoidBBR(raw)
	if conn, err = n.conns.add(raw); err != nil {
		return nil, got, err
	}
	// When ctx ends, close the connection; this ends TLS and the handshake.
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	var secure *tls.Conn
	if withTLS {
		conn, secure, err = n.security.dial(ctx, conn)
	}
	if err == nil {
		if got, err = dialHandshake(conn, h, addr); err != nil && !errors.Is(err, errCannotMix) {
			err = n.security.explain(err, secure)
		}
	}
	if err == nil {
		conn, err = n.security.check(conn, secure, got)
	}
	if !stop() && ctx.Err() != nil {
		err = ctx.Err()
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, errNotAPeer) {
		err = &noNodeError{err}
	}
	if err != nil {
		conn.Close()
	} else if h.want != "" {
		n.unknown.trust(raw.RemoteAddr())
	}
	return conn, got, err
}

// noNodeError says that something accepts connections at an address, and does not answer the handshake. A server for
// HTTP waits for the end of the line.
type noNodeError struct{ err error }

func (e *noNodeError) Unwrap() error { return e.err }
func (e *noNodeError) Error() string {
	return "the port is open, and no node responds: it may be that of --http and not of --peer, or the process hangs"
}
