package api

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/cluster/cert"
)

// With this variable the servers of all tests in this package use TLS: TLS=on go test ./api. With TLS=optional they
// accept clients without it, too.
const variableTLS = "TLS"

// certificate is that of the servers of tests. Their clients do not verify it.
var certificate *cert.Certificate

func TestMain(m *testing.M) {
	insecure := &tls.Config{InsecureSkipVerify: true}
	http.DefaultTransport.(*http.Transport).TLSClientConfig = insecure
	websocket.DefaultDialer.TLSClientConfig, small.TLSClientConfig = insecure, insecure
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "conclave-api-")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(dir)
		ca, err := cert.NewAuthority("conclave", time.Now())
		if err != nil {
			panic(err)
		}
		text, err := ca.Issue("n1", nil, nil, time.Now())
		if err != nil {
			panic(err)
		}
		path := filepath.Join(dir, "n1.pem")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			panic(err)
		}
		if certificate, err = cert.OpenPair(path, path, nil); err != nil {
			panic(err)
		}
		return m.Run()
	}())
}

// dialTCP connects to a test server, for tests that write their requests themselves.
func dialTCP(h *httptest.Server, from string) (net.Conn, error) {
	var d net.Dialer
	if from != "" {
		d.LocalAddr = &net.TCPAddr{IP: net.ParseIP(from)}
	}
	conn, err := d.Dial("tcp", h.Listener.Addr().String())
	if err == nil && strings.HasPrefix(h.URL, "https") {
		conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	}
	return conn, err
}

// What bounds connections works below TLS, and requests, sockets and streams work above it.
func TestTLS(t *testing.T) {
	for _, mode := range []string{"on", "optional"} {
		t.Run(mode, func(t *testing.T) {
			t.Setenv(variableTLS, mode)
			for name, test := range map[string]func(*testing.T){
				"idle connections make room":        TestListener_ClosesIdleConnectionsForNewOnes,
				"an address has a share":            TestRegression_ConnectionsOfOneAddressLeaveRoomForOthers,
				"an address has a share of sockets": TestRegression_SocketsOfOneAddressLeaveRoomForOthers,
				"who reads no answer is cut off":    TestRegression_AClientThatReadsNoAnswerIsCutOff,
				"who reads no events is dropped":    TestG12_WhoTakesNothingIsDropped,
			} {
				t.Run(name, test)
			}
			if mode == "on" { // it takes some seconds
				t.Run("who reads slowly stays", TestG12_WhoTakesASnapshotSlowlyIsAlive)
			}
		})
	}
}

// A client that stops within the handshake holds its connection for no longer than one that stops within a request.
func TestTLS_stalled_handshakes_end(t *testing.T) {
	for _, optional := range []bool{false, true} {
		s := New(Config{TLS: certificate.ForClients(tls.VersionTLS13), PlainToo: optional}, newTestStore(t))
		defer s.Close(t.Context())
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := http.Server{Handler: s.Handler(), ConnState: s.ConnState, ReadHeaderTimeout: 100 * time.Millisecond}
		go server.Serve(s.Listener(l))
		defer server.Close()
		for _, sent := range []string{"", "\x16", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", "GET / HT"} {
			conn, err := net.Dial("tcp", l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := conn.Write([]byte(sent)); err != nil {
				t.Fatal(err)
			}
			if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
				t.Fatal(err)
			}
			if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("optional %v: after %q the connection stays open", optional, sent)
			}
		}
		waitFor(t, "all places are free", func() bool { return placesTaken(s.limits.Conns) == 0 })
	}
}

// setReadBuffer bounds what the kernel takes for a client that reads nothing.
func setReadBuffer(conn net.Conn, bytes int) error {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	return conn.(*net.TCPConn).SetReadBuffer(bytes)
}
