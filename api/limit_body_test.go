package api

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// proxied is a configuration that believes the header X-Forwarded-For of this test.
func proxied() Config {
	return Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, RequestBytes: 16 << 20}
}

// A body that nobody reads may never arrive. The client gets its answer all the same, and cannot keep the
// connection.
func TestG12_Regression_ABodyThatNobodyReadsIsNotAwaited(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testG12_Regression_ABodyThatNobodyReadsIsNotAwaited)
}

func testG12_Regression_ABodyThatNobodyReadsIsNotAwaited(t *testing.T) {
	s := newTestServer(t, Config{})
	conns := map[string]net.Conn{}
	for _, request := range []string{"GET /livez", "POST /nowhere", "GET /v1/rooms/r"} {
		for _, length := range []string{"Content-Length: 1000", "Transfer-Encoding: chunked"} {
			conn, err := dialTCP(s.http, "")
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: localhost\r\n%s\r\n\r\n", request, length)
			conns[request+", "+length] = conn
		}
	}
	for request, conn := range conns {
		if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		answer, err := io.ReadAll(conn) // until the server ends the connection
		if err != nil || !bytes.HasPrefix(answer, []byte("HTTP/1.1 ")) {
			t.Errorf("%s: got %q, %v", request, answer, err)
		}
	}
}

// Sockets that stall in a large frame do not keep those of other callers from sending
// theirs.
func TestG12_StalledFramesHoldAShare(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testG12_StalledFramesHoldAShare)
}

func testG12_StalledFramesHoldAShare(t *testing.T) {
	s := newSocketServer(t, proxied())
	from := func(address string) *wsClient {
		c := s.dialWith("r", http.Header{"X-Forwarded-For": {address}}, nil)
		c.sendHello("")
		return c
	}
	for range 70 {
		w, err := from("10.0.0.1").ws.NextWriter(websocket.TextMessage)
		if err == nil {
			_, err = w.Write(make([]byte, 100<<10)) // sent in pieces; the last one never is
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	c := from("10.0.0.2")
	began := time.Now()
	put := fmt.Sprintf(`{"do":"put","key":"k","value":%q}`, strings.Repeat("v", 50<<10))
	for range 20 {
		c.must(nil, "txn", `"then":[`+put+`,`+put+`]`)
	}
	if took := time.Since(began); took > limit.BodyTimeout/2 { // the other frames are dropped after BodyTimeout
		t.Errorf("the frames took %v", took)
	}
}

// A socket without a hello must not hold the memory that large frames of others wait for.
func TestSocket_largeFramesComeAfterHello(t *testing.T) {
	memnet.Bubble(t, testSocket_largeFramesComeAfterHello)
}

func testSocket_largeFramesComeAfterHello(t *testing.T) {
	s := newSocketServer(t, Config{})
	c := s.dial("r")
	c.write(`{"id":1,"do":"hello","v":1,"client":"c","more":"` + strings.Repeat("m", 32<<10) + `"}`)
	s.wantClose(c, wire.CloseProtocol)
	c = s.join("r", "")
	c.must(nil, "put", fmt.Sprintf(`"key":"k","value":%q`, strings.Repeat("v", 32<<10)))
}

// Hundreds of large texts that were parsed at the same time kept the processors from the goroutines that write the log,
// and the cluster lost its leader.
func TestG12_Regression_LargeTextsAreParsedInTurns(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testG12_Regression_LargeTextsAreParsedInTurns)
}

func testG12_Regression_LargeTextsAreParsedInTurns(t *testing.T) {
	s := newSocketServer(t, Config{})
	c := s.join("r", "")
	value := `"` + strings.Repeat("x", limit.LargeText) + `"`
	for range cap(s.limits.Parsing) {
		s.limits.Parsing <- struct{}{}
	}
	put := c.send("put", `"key":"large","value":`+value)
	over := make(chan reply, 1)
	go func() { over <- s.overHTTP().do("PUT", "/v1/rooms/r/stores/default/keys/http", value) }()
	s.overHTTP().do("PUT", "/v1/rooms/r/stores/default/keys/k", "1").want(201) // small ones do not wait
	for _, key := range []string{"large", "http"} {
		if s.session("r").Entry(protocol.DefaultStore, key) != nil {
			t.Errorf("%s did not wait for its turn", key)
		}
	}
	for range cap(s.limits.Parsing) {
		<-s.limits.Parsing
	}
	(<-over).want(201)
	if f := c.answerOf(put); f.Error != nil {
		t.Errorf("got %s", f.raw)
	}
	for path, body := range map[string]string{
		"/v1/rooms/r/stores/default/keys/k":         value + "x",
		"/v1/rooms/r/stores/default/keys/k?unknown": value,
		"/v1/rooms/r/stores/default":                `{"k":` + value + `}`,
		"/v1/rooms/new":                             `{"unknown":` + value + `}`,
		"/v1/policy?rooms=r":                        value,
	} {
		s.overHTTP().do("PUT", path, body)
		if len(s.limits.Parsing) > 0 {
			t.Fatalf("PUT %s has not ended its turn", path)
		}
	}
}
