package integration

import (
	"context"
	"crypto/tls"
	"net"
	"net/http/httptest"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestServeRooms_logs_once_that_a_certificate_is_not_trusted(t *testing.T) {
	selfSigned := httptest.NewTLSServer(nil)
	selfSigned.Close()
	memnet.Bubble(t, func(t *testing.T) {
		cfg := client.Config{Servers: []string{"https://example.com"}}
		cfg.DialContext = func(context.Context, string, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go func() {
				defer theirs.Close()
				_ = tls.Server(theirs, selfSigned.TLS).HandshakeContext(t.Context()) // the client breaks it off
			}()
			return ours, nil
		}
		log := serveUntilEnd(t, cfg, waitForStop, client.ServeOptions{Capacity: 1})
		time.Sleep(time.Minute)
		if lines, causes := log.count("\n"), log.count("unknown authority"); lines != 1 || causes != 1 {
			t.Errorf("got %d lines, %d of them with the cause, want one", lines, causes)
		}
	})
}
