package node

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// pipes is a listener for connections in memory.
type pipes chan net.Conn

func (p pipes) dial() net.Conn {
	client, server := net.Pipe()
	p <- server
	return client
}

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error   { close(p); return nil }
func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }

func TestShutdownWaitsOnlyForRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &http.Server{
			Handler:   http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) }),
			ConnState: func(net.Conn, http.ConnState) {},
		}
		closeUnusedOnShutdown(server)
		listener := make(pipes)
		go func() { _ = server.Serve(listener) }()
		unused, busy := listener.dial(), listener.dial()
		defer unused.Close()
		if _, err := io.WriteString(busy, "GET / HTTP/1.1\r\nHost: a\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		response := make(chan string, 1)
		go func() {
			all, _ := io.ReadAll(busy)
			response <- string(all)
		}()
		synctest.Wait()

		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if err := server.Shutdown(ctx); err != nil {
			t.Errorf("Shutdown has waited for the unused connection: %v", err)
		}
		if got := <-response; !strings.HasPrefix(got, "HTTP/1.1 200") {
			t.Errorf("the running request got %q", got)
		}
	})
}
