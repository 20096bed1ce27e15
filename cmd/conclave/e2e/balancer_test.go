package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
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

func TestServe_a_PROXY_header_on_the_admin_port_is_optional(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	admin, dir := freeAddr(t), t.TempDir()
	saveFile(t, filepath.Join(dir, "secret"), strings.Repeat("0123", 16))
	saveFile(t, filepath.Join(dir, "keys.yaml"), "keys: [{id: app, secret_file: secret}]")
	_, n := one(t, "--proxy-protocol", "127.0.0.1/32", "--admin", admin, "--timeout", "200ms", "--tls", "off",
		"--auth", "jwt", "--keys", filepath.Join(dir, "keys.yaml"))
	n.start()
	eventually(t, "the node is ready", func() bool { return strings.Contains(n.log.String(), " ready\n") })
	get := func(header, path string) string {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", admin)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(conn, "%sGET %s HTTP/1.0\r\nHost: localhost\r\n\r\n", header, path)
		response, _ := io.ReadAll(conn)
		return string(response)
	}
	const version2 = "\r\n\r\n\x00\r\nQUIT\n"
	for _, header := range []string{
		"",
		"PROXY TCP4 127.0.0.1 127.0.0.1 5000 7600\r\n",
		"PROXY UNKNOWN\r\n",
		version2 + "\x20\x00\x00\x00",
		version2 + "\x21\x11\x00\x0c\xc0\x00\x02\x08\xc0\x00\x02\x01\x13\x88\x01\xbb",
	} {
		eventually(t, "the health check passes", func() bool { return strings.Contains(get(header, "/readyz"), "200 OK") })
		const want = "401 Unauthorized"
		for _, path := range []string{"/v1/cluster", "/v1/rooms"} {
			if got := get(header, path); !strings.Contains(got, want) {
				t.Errorf("%q, %s: got %s, want %s", header, path, got, want)
			}
		}
	}
}
