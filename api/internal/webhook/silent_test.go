package webhook

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"

	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestSender_ReplacesASilentConnection(t *testing.T) {
	for _, http2 := range []bool{true, false} {
		memnet.Bubble(t, func(t *testing.T) {
			var network memnet.Network
			l, err := network.Listen("127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			receiver := &httptest.Server{Listener: l, EnableHTTP2: http2, Config: &http.Server{Handler: http.NotFoundHandler()}} //nolint:gosec // in memory
			receiver.StartTLS()
			defer receiver.Close()

			var mu sync.Mutex
			var conns []*memnet.Conn
			transport := NewTransport()
			defer transport.CloseIdleConnections()
			trusting, _ := receiver.Client().Transport.(*http.Transport)
			transport.TLSClientConfig = &tls.Config{RootCAs: trusting.TLSClientConfig.RootCAs}
			transport.Proxy = nil
			transport.DialContext = func(ctx context.Context, kind, addr string) (net.Conn, error) {
				conn, err := network.DialContext(ctx, kind, addr)
				mu.Lock()
				defer mu.Unlock()
				own, _ := conn.(*memnet.Conn)
				own.Delay(1) // so that concurrent requests need several connections
				conns = append(conns, own)
				return conn, err
			}
			s := &Sender{Secret: func(string) ([]byte, error) { return []byte("secret"), nil }, Transport: transport}
			send := func() Answer { return s.Send(t.Context(), &fsm.WebhookSettings{URL: receiver.URL}, Message{}) }
			var first sync.WaitGroup
			for range 3 {
				first.Go(func() { send() })
			}
			first.Wait()
			synctest.Wait()
			mu.Lock()
			for _, conn := range conns {
				conn.Hold(true)
				defer conn.Reset()
			}
			mu.Unlock()
			lost := send()
			synctest.Wait()
			if next := send(); lost.Error == "" || next.Status != http.StatusNotFound {
				t.Errorf("with HTTP/2 %v: got %+v, and then %+v", http2, lost, next)
			}
		})
	}
}
