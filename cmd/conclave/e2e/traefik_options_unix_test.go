//go:build unix

package e2e

import (
	"crypto/tls"
	"errors"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// An app demands client certificates through Traefik's default TLS options, and its operator adds the manual's block.
func TestProduction_the_block_for_Traefik_keeps_client_certificates(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	t.Parallel()
	block := proxyConfig(t, "traefik")
	advice := regexp.MustCompile(`# (clientAuth: .*)`).FindStringSubmatch(block)
	if advice == nil {
		t.Fatal("the block does not show where to copy clientAuth")
	}
	for _, c := range []struct {
		name, appHost, appTLS, copied string
		refused                       bool
	}{
		{"the app shares the host, and the options are copied", "localhost", "{options: http1}", advice[1], true},
		{"the app has its own host", "app.localhost", "{}", "", true},
		{"without the copy, the warning is true", "localhost", "{options: http1}", "", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			clients := filepath.Join(newCertificates(t, "ada"), "ada.pem")
			// A node stands in for the app. Traefik gets a certificate instead of obtaining one.
			config := strings.NewReplacer(
				"tls:\n  options:\n", "tls:\n  certificates: [{certFile: /etc/ssl/rooms.crt, keyFile: /etc/ssl/rooms.key}]\n"+
					"  options:\n    default:\n      "+advice[1]+"\n",
				advice[0], c.copied,
				"  routers:\n", "  routers:\n    app: {rule: Host(`"+c.appHost+"`), tls: "+c.appTLS+", service: conclave}\n",
				"certResolver: acme, ", "", "port: 7600, ", "", "rooms.example.com", "localhost",
			).Replace(block)
			config = strings.ReplaceAll(config, "/etc/ssl/clients.crt", filepath.Join(filepath.Dir(clients), trustedFile))
			b := startBalanced(t, "traefik", config)
			ada, err := tls.LoadX509KeyPair(clients, clients)
			if err != nil {
				t.Fatal(err)
			}

			eventually(t, "a client with a certificate reaches the app", func() bool {
				_, err := b.protocolOf(c.appHost, "/readyz", ada)
				return err == nil
			})
			if _, err := b.protocolOf(c.appHost, "/readyz"); (err != nil) != c.refused {
				t.Errorf("a client without a certificate: got the error %v, want a refusal: %t", err, c.refused)
			}
			if got, err := b.protocolOf("localhost", "/conclave/readyz", ada); got != "HTTP/1.1" {
				t.Errorf("Conclave responds with %q, %v, want HTTP/1.1", got, err)
			}
		})
	}
}

// protocolOf requests a path of a host from the proxy, and returns the protocol of the response if its status is 200.
// The request offers HTTP/2.
func (b *balanced) protocolOf(host, path string, certificates ...tls.Certificate) (string, error) {
	// The proxy has no certificate with the name of the app.
	secure := &tls.Config{ServerName: host, Certificates: certificates, InsecureSkipVerify: true}
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: secure, ForceAttemptHTTP2: true}, Timeout: patience}
	defer web.CloseIdleConnections()
	request, _ := http.NewRequestWithContext(b.t.Context(), http.MethodGet, "https://"+b.addr+path, nil)
	request.Host = host
	response, err := web.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", errors.New(response.Status)
	}
	return response.Proto, nil
}
