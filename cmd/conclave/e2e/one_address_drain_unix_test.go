//go:build unix

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"conclave/internal/tier"
)

// A node that is down loses its sockets (shutdown-sessions), and one that is stopping keeps them.
func TestProxy_HAProxy_tells_a_stopping_node_from_a_failed_one(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	findProxy(t, "haproxy")
	c := startCluster(t, 1, "--tls", "off", "--drain-delay", "1h")
	eventually(t, "n1 is ready", func() bool { return strings.Contains(bodyOf(c.nodes[0].url()+"/readyz"), `"ready":true`) })
	b := &balanced{testCluster: &testCluster{t: t}, addr: freeAddr(t)}
	// n1 is real. n2 cannot reach the leader, and n3 does not accept the check's secret.
	b.nodes = []*testNode{{id: "n1", http: c.nodes[0].http}}
	var failing atomic.Bool
	for i, reasons := range []string{`"no leader is known"`, ""} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if failing.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
				fmt.Fprintf(w, `{"ready":false,"reasons":[%s]}`, reasons)
			}
		}))
		t.Cleanup(node.Close)
		b.nodes = append(b.nodes, &testNode{id: fmt.Sprint("n", i+2), http: node.Listener.Addr().String()})
	}
	b.startProxy("haproxy", strings.NewReplacer(
		" ssl crt /etc/ssl/rooms.pem alpn http/1.1", "", "port 7600 check-ssl inter 2s", "inter 500ms",
		"default-server ssl ca-file /etc/conclave/ca.crt sni str(localhost) verifyhost localhost", "",
		"    option httpchk\n", "    option httpchk\n    timeout check 1m\n",
	).Replace(proxyConfig(t, "haproxy")), "")

	failing.Store(true)
	c.nodes[0].signal(syscall.SIGTERM)
	for _, state := range []string{"n1 is stopping", "n2 is DOWN", "n3 is stopping"} {
		eventually(t, state, func() bool { return strings.Contains(b.log.String(), "conclave_sockets/"+state) })
	}
	if log := b.log.String(); strings.Contains(log, "n1 is DOWN") || strings.Contains(log, "n3 is DOWN") {
		t.Error("HAProxy has cut the sockets of a stopping node")
	}
}
