package api

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"testing"
	"time"
)

// What bounds connections works below TLS, and requests, sockets and streams work above it.
func TestTLS(t *testing.T) {
	useRealSockets(t)
	for _, mode := range []string{"on", "optional"} {
		t.Run(mode, func(t *testing.T) {
			t.Setenv(variableTLS, mode)
			for name, test := range map[string]func(*testing.T){
				"idle connections make room":        testListener_ClosesIdleConnectionsForNewOnes,
				"an address has a share":            testRegression_ConnectionsOfOneAddressLeaveRoomForOthers,
				"an address has a share of sockets": testRegression_SocketsOfOneAddressLeaveRoomForOthers,
				"who reads no answer is cut off":    testRegression_AClientThatReadsNoAnswerIsCutOff,
				"who reads no events is dropped":    testG12_WhoTakesNothingIsDropped,
			} {
				t.Run(name, test)
			}
			if mode == "on" { // it takes some seconds
				t.Run("who reads slowly stays", testG12_WhoTakesASnapshotSlowlyIsAlive)
			}
		})
	}
}

// A client that stops within the handshake holds its connection for no longer than one that stops within a request.
func TestTLS_stalled_handshakes_end(t *testing.T) {
	for _, optional := range []bool{false, true} {
		s := New(Config{TLS: certificate.ForClients(tls.VersionTLS13), PlainToo: optional}, newTestStore(t))
		defer s.Close(t.Context())
		l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := http.Server{Handler: s.Handler(), ConnState: s.ConnState, ReadHeaderTimeout: 100 * time.Millisecond}
		go func() { _ = server.Serve(s.Listener(l)) }()
		defer server.Close()
		for _, sent := range []string{"", "\x16", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", "GET / HT"} {
			conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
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
