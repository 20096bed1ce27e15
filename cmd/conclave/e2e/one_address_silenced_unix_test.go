//go:build unix

package e2e

import (
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"conclave/internal/tier"
)

// automaticSNI makes HAProxy send the request's host as SNI, as versions from 3.3 on do by default.
const automaticSNI = "defaults\n    default-server sni req.hdr(host),field(1,:)\n"

// awaitProxy waits until the proxy passes a request on to a node.
func (b *balanced) awaitProxy() {
	secure := trusting(b.t, b.ca)
	secure.ServerName = "localhost"
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: secure}, Timeout: patience}
	defer web.CloseIdleConnections()
	eventually(b.t, "a request reaches a node", func() bool {
		request, _ := http.NewRequestWithContext(b.t.Context(), http.MethodGet, "https://"+b.addr+"/conclave/v1", nil)
		request.Host = "localhost"
		response, err := web.Do(request)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
}

func TestProduction_behind_HAProxy_with_automatic_SNI(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	t.Parallel()
	// No certificate has this name. The line applies to the WebSocket too.
	config := strings.Replace(proxyConfig(t, "haproxy"), "option forwardfor",
		"http-request set-header Host rooms.localhost", 1)
	b := startBalanced(t, "haproxy", automaticSNI+config)
	b.awaitProxy()
	b.visit()
}

// Node speaks HTTP/2 if a proxy offers it, and then retries on the connection that has failed.
func TestProduction_behind_one_address_open_connections_fall_silent(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	node, err := exec.LookPath("node")
	if _, unbuilt := os.Stat("../../../sdk/server/dist"); err != nil || unbuilt != nil {
		t.Skip("this test needs Node, and make sdk-build")
	}
	// The proxies get a certificate instead of obtaining one, and the nodes have no admin port.
	for program, config := range map[string]string{
		"nginx":   proxyConfig(t, "nginx"),
		"haproxy": proxyConfig(t, "haproxy"),
		"caddy": strings.NewReplacer(
			"tls {", "tls /etc/ssl/rooms.crt /etc/ssl/rooms.key {", "health_port 7600", "",
		).Replace(proxyConfig(t, "caddy")),
		"traefik": strings.NewReplacer(
			"tls:\n", "tls:\n  certificates: [{certFile: /etc/ssl/rooms.crt, keyFile: /etc/ssl/rooms.key}]\n",
			"certResolver: acme, ", "", "port: 7600, ", "", "rooms.example.com", "localhost",
		).Replace(proxyConfig(t, "traefik")),
	} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			b := startBalanced(t, program, config)
			b.awaitProxy()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			_, port, _ := net.SplitHostPort(b.addr)
			clients := exec.CommandContext(ctx, node, "../../../sdk/server/test/silenced.mjs", port)
			clients.Env = []string{"NODE_EXTRA_CA_CERTS=" + b.ca}
			if out, err := clients.CombinedOutput(); err != nil {
				t.Errorf("%v: %s", err, out[max(0, len(out)-2000):])
			}
		})
	}
}
