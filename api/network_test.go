package api

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/gorilla/websocket"

	"conclave/api/internal/webhook"
	"conclave/internal/memnet"
)

// testNetwork connects the clients and servers of one test.
type testNetwork interface {
	listen() (net.Listener, error)
	// dial connects from the address that the context has under fromKey, if it has one.
	dial(ctx context.Context, network, addr string) (net.Conn, error)
}

type fromKey struct{}

// networks has the testNetwork of each running test, by the test's name.
var networks sync.Map

// networkOf returns the network of a test, or of its parent. It is in memory, unless useRealSockets was called.
func networkOf(t testing.TB) testNetwork {
	if _, benchmark := t.(*testing.B); benchmark {
		return realSockets{}
	}
	top, _, _ := strings.Cut(t.Name(), "/")
	if n, ok := networks.Load(top); ok {
		return n.(testNetwork)
	}
	n, known := networks.LoadOrStore(t.Name(), new(inMemory))
	if !known {
		t.Cleanup(func() { networks.Delete(t.Name()) })
	}
	return n.(testNetwork)
}

type inMemory struct{ memnet.Network }

func (n *inMemory) listen() (net.Listener, error) { return n.Listen("127.0.0.1:0") }

func (n *inMemory) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	from, ok := ctx.Value(fromKey{}).(netip.Addr)
	if !ok {
		return n.DialContext(ctx, network, addr)
	}
	return n.DialFrom(ctx, from, addr)
}

// forTest completes a configuration: webhooks stay on the test's network, and TLS is on if the test is to run over it.
func forTest(t testing.TB, cfg Config) Config {
	n := networkOf(t)
	if mode := os.Getenv(variableTLS); mode != "" && n == (realSockets{}) {
		cfg.TLS, cfg.PlainToo = certificate.ForClients(tls.VersionTLS13), mode == "optional"
	}
	webhooks := webhook.NewTransport()
	webhooks.Proxy, webhooks.DialContext, cfg.WebhookTransport = nil, n.dial, webhooks
	t.Cleanup(webhooks.CloseIdleConnections)
	return cfg
}

// serve starts an HTTP server on the test's network, whose Client dials there. wrap may be nil.
func serve(t testing.TB, server *http.Server, wrap func(net.Listener) net.Listener) *httptest.Server {
	t.Helper()
	n := networkOf(t)
	l, err := n.listen()
	if err != nil {
		t.Fatal(err)
	}
	if wrap != nil {
		l = wrap(l)
	}
	h := &httptest.Server{Listener: l, Config: server}
	h.Start()
	transportOf(h).DialContext, transportOf(h).TLSClientConfig = n.dial, &tls.Config{InsecureSkipVerify: true}
	return h
}

func transportOf(h *httptest.Server) *http.Transport { return h.Client().Transport.(*http.Transport) }

// startHTTP serves clients as the program does.
func startHTTP(t testing.TB, s *Server) *httptest.Server {
	t.Helper()
	h := serve(t, &http.Server{Handler: s.Handler(), ConnState: s.ConnState, ConnContext: ConnContext}, s.Listener)
	if s.cfg.TLS != nil {
		h.URL = "https" + strings.TrimPrefix(h.URL, "http")
	}
	return h
}

// startAdminHTTP serves the port for operators.
func (s *testServer) startAdminHTTP() *httptest.Server {
	return serve(s.t, &http.Server{Handler: s.AdminHandler()}, s.AdminListener)
}

// dialTCP connects to a test server, for tests that write their requests themselves. from is an address, or "".
func dialTCP(h *httptest.Server, from string) (net.Conn, error) {
	ctx := context.Background()
	if from != "" {
		ctx = context.WithValue(ctx, fromKey{}, netip.MustParseAddr(from))
	}
	conn, err := transportOf(h).DialContext(ctx, "tcp", h.Listener.Addr().String())
	if err == nil && strings.HasPrefix(h.URL, "https") {
		conn = tls.Client(conn, transportOf(h).TLSClientConfig)
	}
	return conn, err
}

// small stands for a dialer whose connections push back before megabytes have piled up.
var small = new(websocket.Dialer)

// dialerLike returns a dialer that reaches the server, with the settings of another one, which may be nil.
func (s *socketServer) dialerLike(like *websocket.Dialer) *websocket.Dialer {
	d := *cmp.Or(like, new(websocket.Dialer))
	d.TLSClientConfig = transportOf(s.http).TLSClientConfig
	d.NetDialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := transportOf(s.http).DialContext(ctx, network, addr)
		if err == nil && like == small {
			err = setReadBuffer(conn, memnet.Window)
		}
		return conn, err
	}
	return &d
}

// setReadBuffer bounds what the kernel takes for a client that reads nothing. In memory, that is always memnet.Window.
func setReadBuffer(conn net.Conn, bytes int) error {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		return tcp.SetReadBuffer(bytes)
	}
	return nil
}
