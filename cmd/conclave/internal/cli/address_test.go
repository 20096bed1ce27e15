package cli

import (
	"strings"
	"testing"
)

func TestWithPort_completes_addresses(t *testing.T) {
	for in, want := range map[string]string{
		"127.0.0.1":      "127.0.0.1:7400",
		"127.0.0.1:80":   "127.0.0.1:80",
		"127.0.0.1:":     "127.0.0.1:7400",
		"127.0.0.1:0":    "127.0.0.1:0",
		"n1.internal":    "n1.internal:7400",
		":7401":          ":7401",
		"::1":            "[::1]:7400",
		"[::1]":          "[::1]:7400",
		"[::1]:7401":     "[::1]:7401",
		"":               "",
		"a:b:c":          "",
		"127.0.0.1:http": "",
		"127.0.0.1:-1":   "",
		"n1:65536":       "",
	} {
		got, err := WithPort(in, 7400)
		if got != want || (err != nil) != (want == "") {
			t.Errorf("withPort(%q) = %q, %v, want %q", in, got, err, want)
		}
	}
}

func TestWithPort_does_not_suggest_the_port_of_a_URL_as_a_peer_port(t *testing.T) {
	for port, want := range map[int]string{
		DefaultHTTPPort: "write 127.0.0.1:7400",
		DefaultPeerPort: "--peer address (HOST:PORT, port 7500 by default), not its URL",
	} {
		if _, err := WithPort("http://127.0.0.1:7400", port); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("for port %d: got %v, want %q", port, err, want)
		}
	}
}
