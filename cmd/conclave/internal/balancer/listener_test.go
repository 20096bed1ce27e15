package balancer

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"
)

func listen(t *testing.T, balancers string) net.Listener {
	t.Helper()
	inner, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := Listen(inner, []netip.Prefix{netip.MustParsePrefix(balancers)}, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { l.Close() })
	return l
}

func send(t *testing.T, l net.Listener, text string) *net.TCPConn {
	t.Helper()
	conn, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}
	return conn
}

func TestListen(t *testing.T) {
	const v1, v2 = "PROXY TCP4 192.0.2.7 192.0.2.1 5000 443\r\n", "\r\n\r\n\x00\r\nQUIT\n"
	for name, c := range map[string]struct{ balancers, sent, client, rest string }{
		"version 1": {"127.0.0.0/8", v1 + "hi", "192.0.2.7", "hi"},
		"IPv6":      {"127.0.0.0/8", "PROXY TCP6 2001:db8::7 2001:db8::1 5000 443\r\nhi", "2001:db8::7", "hi"},
		"version 2": {
			"127.0.0.0/8", v2 + "\x21\x11\x00\x0c\xc0\x00\x02\x08\xc0\x00\x02\x01\x13\x88\x01\xbbhi", "192.0.2.8", "hi",
		},
		"a health check":             {"127.0.0.0/8", v2 + "\x20\x00\x00\x00hi", "127.0.0.1", "hi"},
		"a second header is data":    {"127.0.0.0/8", v1 + "PROXY UNKNOWN\r\n", "192.0.2.7", "PROXY UNKNOWN\r\n"},
		"other networks name nobody": {"10.0.0.0/8", v1, "127.0.0.1", v1},
	} {
		t.Run(name, func(t *testing.T) {
			l := listen(t, c.balancers)
			if err := send(t, l, c.sent).CloseWrite(); err != nil {
				t.Fatal(err)
			}
			conn, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			rest, _ := io.ReadAll(conn)
			if got := conn.RemoteAddr().(*net.TCPAddr).IP.String(); got != c.client || string(rest) != c.rest {
				t.Errorf("got %q from %s, want %q from %s", rest, got, c.rest, c.client)
			}
		})
	}
}

func TestListen_connections_without_a_header_are_not_accepted_and_delay_nobody(t *testing.T) {
	l := listen(t, "127.0.0.0/8")
	send(t, l, "")
	if rest, err := io.ReadAll(send(t, l, "GET / HTTP/1.1\r\n\r\n")); len(rest) > 0 || err != nil {
		t.Errorf("got %q, %v; want a closed connection", rest, err)
	}
	send(t, l, "PROXY TCP4 192.0.2.7 192.0.2.1 5000 443\r\n")
	conn, err := l.Accept()
	if err != nil || conn.RemoteAddr().String() != "192.0.2.7:5000" {
		t.Fatalf("got %v, %v", conn, err)
	}
	conn.Close()
}

func TestListen_more_silent_connections_than_it_awaits_delay_nobody(t *testing.T) {
	l := listen(t, "127.0.0.0/8")
	oldest := send(t, l, "")
	var newest *net.TCPConn
	for range maxAwaited + 50 {
		newest = send(t, l, "")
	}
	accepts := func(client string) {
		t.Helper()
		conn, err := l.Accept()
		if err != nil || conn.RemoteAddr().String() != client {
			t.Fatalf("got %v, %v; want %s", conn, err, client)
		}
		conn.Close()
	}
	began := time.Now()
	send(t, l, "PROXY TCP4 192.0.2.7 192.0.2.1 5000 443\r\n")
	accepts("192.0.2.7:5000")
	if _, err := io.ReadAll(oldest); err != nil || time.Since(began) > headerTimeout/2 {
		t.Errorf("the oldest connection gave way after %v: %v", time.Since(began), err)
	}
	if _, err := io.WriteString(newest, "PROXY TCP4 192.0.2.8 192.0.2.1 5000 443\r\n"); err != nil {
		t.Fatal(err)
	}
	accepts("192.0.2.8:5000")
}

func TestListen_closes_the_oldest_if_too_many_wait_for_Accept(t *testing.T) {
	l := listen(t, "127.0.0.0/8")
	oldest := send(t, l, "PROXY UNKNOWN\r\n")
	for range maxAwaited {
		send(t, l, "PROXY UNKNOWN\r\n")
	}
	if _, err := oldest.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("it is still open")
	}
}

func TestSkipHeaders_ignores_both_addresses(t *testing.T) {
	inner, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := SkipHeaders(inner, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, slog.New(slog.DiscardHandler))
	defer l.Close()
	for _, header := range []string{"", "PROXY TCP4 192.0.2.7 192.0.2.1 5000 443\r\n"} {
		client := send(t, l, header+"POST /")
		if err := client.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		rest, _ := io.ReadAll(conn)
		conn.Close()
		from, to := conn.RemoteAddr().String(), conn.LocalAddr().String()
		if string(rest) != "POST /" || from != client.LocalAddr().String() || to != l.Addr().String() {
			t.Errorf("%q: got %q from %s to %s", header, rest, from, to)
		}
	}
}
