package client

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
)

func TestDial_behind_a_proxy_that_prefers_HTTP2(t *testing.T) {
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !websocket.IsWebSocketUpgrade(r) {
			fmt.Fprintf(w, `{"v":%d}`, wire.Version)
		} else if socket, err := new(websocket.Upgrader).Upgrade(w, r, nil); err == nil {
			socket.Close()
		}
	}))
	proxy.EnableHTTP2, proxy.TLS = true, &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
	proxy.StartTLS()
	defer proxy.Close()
	roots := x509.NewCertPool()
	roots.AddCert(proxy.Certificate())

	for _, protocols := range [][]string{nil, {"h2", "http/1.1"}} {
		settings := &tls.Config{RootCAs: roots, NextProtos: slices.Clone(protocols)}
		c, err := Dial(t.Context(), Config{Servers: []string{proxy.URL}, TLS: settings})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(settings.NextProtos, protocols) {
			t.Errorf("the caller's protocols: got %q, want %q", settings.NextProtos, protocols)
		}
		socket, resp, err := c.dialer.DialContext(t.Context(), "wss://"+proxy.Listener.Addr().String(), nil)
		if err != nil {
			t.Fatalf("a WebSocket with %q: %v", protocols, err)
		}
		resp.Body.Close()
		socket.Close()
		c.Close()
	}
}
