package tcp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"

	"conclave/cluster"
	"conclave/cluster/cert"
)

// security is how a network uses TLS. Without a certificate it does not.
type security struct {
	own            *cert.Node
	server, client *tls.Config // nil without a certificate
	optional       bool        // nodes without TLS are accepted, and called
	conns          *connSet    // those with TLS, after the handshake
}

func newSecurity(own *cert.Node, optional bool) security {
	s := security{own: own, optional: optional, conns: newConnSet(maxConns)}
	if own != nil {
		s.server, s.client = own.Server(), own.Client()
	}
	return s
}

// accept makes the acceptor's side of TLS. The connection that it returns closes conn. secure is nil without TLS.
func (s *security) accept(conn net.Conn) (_ net.Conn, secure *tls.Conn, err error) {
	if s.server == nil {
		return conn, nil, nil
	}
	if s.optional {
		var first [1]byte
		if _, err := io.ReadFull(conn, first[:]); err != nil {
			return conn, nil, err
		}
		conn = &begunConn{conn, first[:]}
		if first[0] == handshakeMagic[0] {
			return conn, nil, nil
		}
	}
	split := &splittingConn{Conn: conn}
	secure = tls.Server(split, s.server)
	err = secure.Handshake() // the deadline of conn limits it
	split.established = true
	var plain tls.RecordHeaderError
	switch {
	case errors.As(err, &plain):
		err = errors.New("it does not use TLS, and this node does (--cert)")
	case err != nil && !endedByPeer(err):
		// The dialler has sent its hello already. If it were not read, closing would reset the connection, and the
		// dialler would not learn that its certificate is refused.
		_, _ = io.Copy(io.Discard, conn)
	}
	return abortingConn{secure, conn}, secure, err
}

// dial makes the dialler's side of TLS; see accept. ctx limits it.
func (s *security) dial(ctx context.Context, conn net.Conn) (net.Conn, *tls.Conn, error) {
	split := &splittingConn{Conn: conn}
	secure := tls.Client(split, s.client)
	err := secure.HandshakeContext(ctx)
	split.established = true
	var plain tls.RecordHeaderError
	if endedByPeer(err) || errors.As(err, &plain) {
		err = &noTLSError{cause(err)}
	}
	return abortingConn{secure, conn}, secure, err
}

// explain says what an error of dialHandshake may mean.
func (s *security) explain(err error, secure *tls.Conn) error {
	var alert *net.OpError
	switch {
	case secure != nil && errors.As(err, &alert) && alert.Op == "remote error":
		return fmt.Errorf("it refuses the certificate of this node, and its log says why: %w", err)
	case secure == nil && endedByPeer(err):
		return fmt.Errorf("%w (does it want TLS? --cert)", err)
	}
	return err
}

// noTLSError says that the other side did not answer the beginning of TLS. Its process may also have ended.
type noTLSError struct{ err error }

func (e *noTLSError) Error() string { return fmt.Sprintf("it does not respond with TLS: %v", e.err) }
func (e *noTLSError) Unwrap() error { return e.err }

// check returns an error if the other side is not the node that it says it is. It then adds conn to those that
// closeDistrusted looks at.
func (s *security) check(conn net.Conn, secure *tls.Conn, node cluster.Identity) (net.Conn, error) {
	if secure == nil {
		return conn, nil
	}
	state := secure.ConnectionState()
	if err := s.own.CheckCalled(state, node.Node, node.Called); err != nil {
		return conn, err
	}
	added, err := s.conns.add(conn)
	if err == nil && !s.own.Trusts(state) { // the certificate has changed since the handshake
		err = errDistrusted
	}
	if err != nil {
		return conn, err
	}
	return added, nil
}

var errDistrusted = errors.New("the authority of its certificate is not trusted any more")

// closeDistrusted closes the connections of nodes whose authority is not trusted any more, and returns how many.
func (s *security) closeDistrusted() (closed int) {
	for _, conn := range s.conns.all() {
		secure := conn.(abortingConn).Conn.(*tls.Conn)
		if !s.own.Trusts(secure.ConnectionState()) {
			conn.Close()
			closed++
		}
	}
	return closed
}

// begunConn is a connection of which some bytes were read already.
type begunConn struct {
	net.Conn
	first []byte
}

func (c *begunConn) Read(b []byte) (int, error) {
	if len(c.first) > 0 {
		n := copy(b, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.Conn.Read(b)
}
