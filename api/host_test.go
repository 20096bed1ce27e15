package api

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"conclave/internal/memnet"
)

// under asks a path under a Host of its own. The Origin is the same site's, as a page
// that DNS has led here sends it.
func (s *testServer) under(host, method, path, body string, headers ...string) reply {
	s.t.Helper()
	req, err := http.NewRequest(method, s.http.URL+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	req.Host = host
	req.Header.Set("Origin", "http://"+host)
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	return s.send(req)
}

// A page of evil.example whose name has been pointed to 127.0.0.1 is of the same
// origin as this server, as far as its browser can tell (DNS rebinding).
func TestRegression_DNSRebinding(t *testing.T) { memnet.Bubble(t, testRegression_DNSRebinding) }

func testRegression_DNSRebinding(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	const evil = "evil.example:7400"
	for _, c := range []struct{ method, path, body string }{
		{"GET", "/v1", ""},
		{"GET", "/livez", ""},
		{"GET", "/readyz", ""},
		{"GET", "/metrics", ""},
		{"GET", "/openapi.json", ""},
		{"GET", "/v1/rooms/r", ""},
		{"PUT", "/v1/rooms/r/stores/default/keys/k", "1"},
		{"POST", "/v1/cluster/members", `{"id":"n4","peer_addr":"10.0.0.4:7500"}`},
		{"GET", "/v1/rooms/r/events", ""},
		{"GET", "/v1/rooms/r/socket", ""},
		{"GET", "/v1/nowhere", ""},
		{"TRACE", "/v1", ""},
		{"OPTIONS", "/v1", ""},
	} {
		r := s.under(evil, c.method, c.path, c.body, "Upgrade", "websocket", "Sec-WebSocket-Version", "13")
		r.refused("forbidden")
		for _, want := range []string{`"action":"host"`, "evil.example", "--http-advertise", "--cors-origin"} {
			if !strings.Contains(r.body, want) {
				t.Errorf("%s %s: %s does not say %s", c.method, c.path, r.body, want)
			}
		}
	}
	s.do("GET", "/v1/rooms/r/stores/default/keys/k", "").refused("not_found")
}

func TestServer_hosts(t *testing.T) { memnet.Bubble(t, testServer_hosts) }

func testServer_hosts(t *testing.T) {
	s := newTestServer(t, Config{Hosts: []string{"N1.Internal:7400", "[fd00::1]:7400"}, Origins: []string{"https://app.example"}})
	for _, host := range []string{
		"localhost", "localhost:7400", "LocalHost:80", "localhost.", "localhost.:7400", "demo.localhost:7400",
		"127.0.0.1", "127.0.0.1:7400", "127.8.9.1", "[::1]", "[::1]:7400", "[::ffff:127.0.0.1]:7400",
		"n1.internal", "n1.internal:443", "N1.INTERNAL.", "[fd00::1]", "[FD00:0::1]:1",
		"app.example", "app.example:443",
	} {
		s.under(host, "HEAD", "/livez", "").want(200)
	}
	for _, host := range []string{
		"evil.example", "localhost.evil.example", "notlocalhost", "127.0.0.1.evil.example", "app.example.evil.example",
		"n1", "0.0.0.0:7400", "[::]:7400", "10.0.0.1", "[fd00::2]", ":7400", "..",
	} {
		s.under(host, "GET", "/livez", "").refused("forbidden")
	}
	memnet.Step(t, "everybody may call anyway", func(t *testing.T) {
		s := newTestServer(t, Config{Origins: []string{"*"}})
		s.under("any.example", "GET", "/livez", "").want(200)
	})
	memnet.Step(t, "no browser leaves the host out", func(t *testing.T) {
		conn, err := dialTCP(s.http, "")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprint(conn, "GET /livez HTTP/1.0\r\n\r\n")
		r, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if r.StatusCode != 200 {
			t.Errorf("got %s", r.Status)
		}
	})
	memnet.Step(t, "other machines may use any name", func(t *testing.T) {
		for local, want := range map[string]int{"10.0.0.1": 200, "127.0.0.1": 403, "::1": 403} {
			r := httptest.NewRequest("GET", "http://lb.example/livez", nil)
			r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(local), Port: 7400}))
			w := httptest.NewRecorder()
			s.Handler().ServeHTTP(w, r)
			if w.Code != want {
				t.Errorf("at %s: got %d, want %d", local, w.Code, want)
			}
		}
	})
}
