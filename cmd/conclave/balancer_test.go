package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"conclave/internal/tier"
)

func TestServe_behind_a_TCP_balancer(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, n := one(t, "--proxy-protocol", "127.0.0.1/32", "--idle-timeout", "100ms", "--timeout", "200ms", "--tls", "off")
	n.start()
	eventually(t, "the node is ready", func() bool { return strings.Contains(n.log.String(), " ready\n") })
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", n.http)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(conn, "PROXY TCP4 192.0.2.7 192.0.2.1 5000 443\r\n"+
		"PUT /v1/rooms/demo/stores/default/keys/k?open_ms=60000 HTTP/1.1\r\nHost: localhost\r\nConclave-Audit: test\r\n"+
		"X-Forwarded-For: 198.51.100.1\r\nContent-Type: application/json\r\nContent-Length: 1\r\n\r\n1")
	reader := bufio.NewReader(conn)
	response, err := http.ReadResponse(reader, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if rest, err := io.ReadAll(reader); err != nil || response.StatusCode >= 300 {
		t.Fatalf("got %s %s, %v; want a success, and then the end of the idle connection", response.Status, rest, err)
	}
	eventually(t, "the audit log names the client", func() bool { return strings.Contains(n.log.String(), "192.0.2.7") })
	if strings.Contains(n.log.String(), "198.51.100.1") {
		t.Error("the client could forge X-Forwarded-For")
	}
	bodyOf("http://" + n.http)
	eventually(t, "the log explains a missing header", func() bool {
		return strings.Contains(n.log.String(), "no valid PROXY header")
	})
}
