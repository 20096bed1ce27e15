package api

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

// get asks a path from an address of this machine, and keeps the connection open. It returns nil if the server has
// closed the connection at once.
func (s *testServer) get(local, path string) net.Conn {
	s.t.Helper()
	conn, err := dialTCP(s.http, local)
	if err != nil {
		s.t.Skipf("only some systems have all addresses of 127.0.0.0/8: %v", err)
	}
	s.t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n", path)
	if err := conn.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		s.t.Fatal(err)
	}
	r, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return nil
	}
	if path == "/livez" { // a stream has no end
		r.Body.Close()
	}
	return conn
}

// Connections of one address used to take all descriptors of the process. Then the node answered nobody.
func TestRegression_ConnectionsOfOneAddressLeaveRoomForOthers(t *testing.T) {
	memnet.Bubble(t, testRegression_ConnectionsOfOneAddressLeaveRoomForOthers)
}

func testRegression_ConnectionsOfOneAddressLeaveRoomForOthers(t *testing.T) {
	s := newTestServer(t, Config{
		MaxConnections: 8, MaxSockets: 100, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.9/32")},
	})
	const stream = "/v1/rooms/r/events"
	first := s.get("127.0.0.2", stream)
	if first == nil || s.get("127.0.0.2", stream) == nil {
		t.Fatal("a quarter of the connections is refused")
	}
	for range 20 {
		if s.get("127.0.0.2", stream) != nil {
			t.Fatal("one address has more than a quarter of the connections")
		}
	}
	if s.get("127.0.0.3", stream) == nil {
		t.Error("another address is refused")
	}
	first.Close()
	waitFor(t, "the place of a closed connection", func() bool { return s.get("127.0.0.2", stream) != nil })
	for i := range 5 {
		if s.get("127.0.0.9", stream) == nil {
			t.Errorf("a trusted proxy got only %d connections", i)
		}
	}
	if s.get("127.0.0.4", stream) != nil {
		t.Error("there are more connections than the node may have")
	}
	if got := placesTaken(s.limits.Conns); got != 8 {
		t.Errorf("%d connections are counted", got)
	}
}

// Clients that have asked once and keep their connections hold up nobody.
func TestListener_ClosesIdleConnectionsForNewOnes(t *testing.T) {
	memnet.Bubble(t, testListener_ClosesIdleConnectionsForNewOnes)
}

func testListener_ClosesIdleConnectionsForNewOnes(t *testing.T) {
	s := newTestServer(t, Config{MaxConnections: 8})
	isIdle := func(n int) func() bool {
		return func() bool {
			_, idle := s.limits.Conns.Count()
			return idle == n
		}
	}
	for i := range 20 {
		if s.get("127.0.0.2", "/livez") == nil {
			t.Fatalf("client %d of one address is refused", i)
		}
		waitFor(t, "idle connections", isIdle(min(i+1, 2)))
	}
	for i := range 20 {
		if s.get(fmt.Sprint("127.0.1.", i+1), "/livez") == nil {
			t.Fatalf("address %d is refused", i)
		}
		waitFor(t, "idle connections", isIdle(min(i+3, 8)))
	}
}

// 10,000 sockets of one address used to take the places of everybody.
func TestRegression_SocketsOfOneAddressLeaveRoomForOthers(t *testing.T) {
	memnet.Bubble(t, testRegression_SocketsOfOneAddressLeaveRoomForOthers)
}

func testRegression_SocketsOfOneAddressLeaveRoomForOthers(t *testing.T) {
	s := newSocketServer(t, Config{MaxSockets: 4, AddressShare: 50, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}})
	from := func(addr string) http.Header { return http.Header{"X-Forwarded-For": {addr}} }
	s.dialWith("r", from("2001:db8::1"), nil).sendHello("")
	s.dialWith("r", from("2001:db8::2"), nil).sendHello("")
	s.wantClose(s.dialWith("r", from("2001:db8::3"), nil), wire.CloseFull)
	s.dialWith("r", from("192.0.2.1"), nil).sendHello("")
	events, err := http.NewRequest("GET", s.http.URL+"/v1/rooms/r/events", nil)
	if err != nil {
		t.Fatal(err)
	}
	for addr, want := range map[string]int{"2001:db8::4": http.StatusServiceUnavailable, "192.0.2.2": http.StatusOK} {
		events.Header = from(addr)
		r, err := s.http.Client().Do(events)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		if r.StatusCode != want {
			t.Errorf("events for %s: got %s, want %d", addr, r.Status, want)
		}
	}
}

// A client that sent requests and read no answer used to keep its connection and a goroutine for ever.
func TestRegression_AClientThatReadsNoAnswerIsCutOff(t *testing.T) {
	memnet.Bubble(t, testRegression_AClientThatReadsNoAnswerIsCutOff)
}

func testRegression_AClientThatReadsNoAnswerIsCutOff(t *testing.T) {
	s := newTestServer(t, Config{Pace: protocol.Pace{Stall: 200 * time.Millisecond}})
	conn, err := dialTCP(s.http, "")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	request := []byte(strings.Repeat("GET /v1 HTTP/1.1\r\nHost: localhost\r\n\r\n", 1000))
	_ = conn.SetWriteDeadline(time.Now().Add(time.Minute))
	for err == nil {
		_, err = conn.Write(request)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the server keeps the connection")
	}
	waitFor(t, "the place is free", func() bool { return placesTaken(s.limits.Conns) == 0 })
}

// placesTaken returns how many places are taken.
func placesTaken(p *limit.Places) int {
	taken, _ := p.Count()
	return taken
}
