package node

import (
	"context"
	"net"
	"net/http"
	"sync"

	"conclave/api"
	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
)

// localClient returns a client that calls the node's operator routes within this process, so that what the node sets
// itself is validated and audited like an operator's request. It opens no port.
func localClient(front *api.Server) (h *client.HTTP, closeAll func(), err error) {
	pipes := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	h, err = client.NewHTTP(client.Config{
		Servers: []string{"http://localhost"}, Agent: "conclave-serve/" + cli.Version, DialContext: pipes.dial,
	})
	if err != nil {
		return nil, nil, err
	}
	server := &http.Server{Handler: front.AdminHandler(), ConnContext: api.InProcessContext}
	wait := InBackground(func(context.Context) { _ = server.Serve(pipes) }) // it ends only with Close
	return h, func() { h.Close(); server.Close(); wait() }, nil
}

// pipeListener accepts the connections that its dial makes.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *pipeListener) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case l.conns <- localConn{far}:
		return near, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (*pipeListener) Addr() net.Addr { return localConn{}.LocalAddr() }

// localConn has loopback addresses for the audit log and the rate limits. They give it no rights.
type localConn struct{ net.Conn }

func (localConn) LocalAddr() net.Addr    { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
func (c localConn) RemoteAddr() net.Addr { return c.LocalAddr() }
