//go:build unix

package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// balanced is a cluster behind one address.
type balanced struct {
	*testCluster
	addr, ca string
	links    map[*testNode]*proxy
	log      lockedBuffer // of HAProxy
}

// tcpBalancer passes connections on as they are, and leaves them open when a node fails its check.
const tcpBalancer = `listen rooms
    bind :443
    timeout connect 2s
    timeout client 1h
    timeout server 1h
    option redispatch 1
    option httpchk GET /readyz
    default-server check inter 2s check-ssl ca-file /etc/conclave/ca.crt verifyhost localhost
    server n1 n1.internal:7400
    server n2 n2.internal:7400
    server n3 n3.internal:7400
`

// startBalanced starts three nodes behind a proxy with this configuration. They use TLS unless it has http:// upstreams.
func startBalanced(t *testing.T, name, config string) *balanced {
	findProxy(t, name)
	certs := newCertificates(t, "n1,n2,n3")
	b := &balanced{testCluster: &testCluster{t: t}, addr: freeAddr(t), links: map[*testNode]*proxy{}}
	b.ca = filepath.Join(certs, trustedFile)
	for _, id := range []string{"n1", "n2", "n3"} {
		var n *testNode
		if strings.Contains(config, "proxy_pass http://") {
			n = b.add(id)
		} else {
			n = b.add(id, "--cert", filepath.Join(certs, id+".pem"))
			n.ca = b.ca
		}
		b.links[n] = interpose(t, n)
	}
	b.found()
	b.startProxy(name, strings.Replace(config, "port 7600 ", "", 1), certs) // these nodes have no admin port
	return b
}

// findProxy returns the program of a proxy, or skips the test.
func findProxy(t *testing.T, name string) string {
	home, _ := os.UserHomeDir()
	for _, path := range []string{name, filepath.Join(home, ".cache/conclave", name, "bin", name)} {
		if program, err := exec.LookPath(path); err == nil {
			return program
		}
	}
	t.Skipf("this test needs %s: run .ci/toolchains proxies", name)
	return ""
}

// startProxy runs nginx, HAProxy, Caddy or Traefik in front of the nodes, with a configuration in the manual's terms.
func (b *balanced) startProxy(name, config, certs string) {
	t, program := b.t, findProxy(b.t, name)
	for _, n := range b.nodes {
		config = strings.ReplaceAll(config, n.id+".internal:7400", n.http)
	}
	config = regexp.MustCompile(`/etc/ssl/rooms\.\w+`).ReplaceAllString(config, filepath.Join(certs, "n1.pem"))
	config = strings.NewReplacer(
		"listen 443", "listen "+b.addr, "bind :443", "bind "+b.addr, "/etc/conclave/ca.crt", b.ca,
	).Replace(config)
	if name == "nginx" {
		startNginx(t, program, config, b.addr)
		return
	}
	file := filepath.Join(t.TempDir(), "proxy.yaml")
	args := []string{"-db", "-f", file}
	if name == "traefik" {
		config = strings.Replace(config, "Host(`rooms.example.com`) && ", "", 1)
		args = []string{
			"--global.checkNewVersion=false", "--log.level=warn", "--entryPoints.websecure.address=" + b.addr,
			"--providers.file.filename=" + file,
		}
	}
	if name == "caddy" {
		_, port, _ := net.SplitHostPort(b.addr)
		config = "{\nadmin off\nauto_https off\ndefault_bind 127.0.0.1\n}" +
			strings.Replace(config, "rooms.example.com", "https://localhost:"+port, 1)
		args = []string{"run", "--adapter", "caddyfile", "--config", file}
	}
	saveFile(t, file, config)
	running := exec.CommandContext(t.Context(), program, args...)
	running.Env = append(os.Environ(), "XDG_CONFIG_HOME="+t.TempDir(), "XDG_DATA_HOME="+t.TempDir()) // for Caddy
	running.Stdout, running.Stderr, running.SysProcAttr = &b.log, &b.log, cli.ChildAttr()
	if err := running.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { t.Logf("%s: %v\n%.4000s", name, running.Wait(), b.log.String()) })
	eventually(t, name+" listens", func() bool {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", b.addr)
		return err == nil && conn.Close() == nil
	})
}

func TestProduction_behind_one_address_a_node_fails(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	faults := map[string]func(b *balanced, n *testNode){
		"killed":  func(_ *balanced, n *testNode) { n.kill() },
		"cut off": func(b *balanced, n *testNode) { b.t.Cleanup(b.links[n].hold()) },
		"silent":  func(_ *balanced, n *testNode) { n.signal(syscall.SIGSTOP) },
	}
	for _, setUp := range []struct {
		name, program, config, prefix string
		limit                         time.Duration
	}{
		{"HAProxy", "haproxy", proxyConfig(t, "haproxy"), "/conclave", 5 * time.Second},
		{"HAProxy for TCP", "haproxy", tcpBalancer, "", 10 * time.Second},
		{"nginx", "nginx", proxyConfig(t, "nginx"), "/conclave", 15 * time.Second},
	} {
		for name, fail := range faults {
			t.Run(setUp.name+", "+name, func(t *testing.T) {
				t.Parallel()
				b := startBalanced(t, setUp.program, setUp.config)
				b.outlast(setUp.prefix, setUp.limit, func(n *testNode) {
					before := len(b.log.String())
					fail(b, n)
					if setUp.program == "haproxy" {
						eventually(t, "the check notices", func() bool {
							return strings.Contains(b.log.String()[before:], n.id+" is DOWN")
						})
					}
				})
			})
		}
	}
}

// outlast lets a follower fail under six backends that hold a lock each. No write may fail, or end later than limit after
// the later of its beginning and the return of fail.
func (b *balanced) outlast(prefix string, limit time.Duration, fail func(*testNode)) {
	t := b.t
	ctx, stop := context.WithCancel(t.Context())
	var backends sync.WaitGroup
	defer backends.Wait()
	defer stop()
	var noticed, slowest atomic.Int64
	for i := range 6 {
		cfg := clientConfig(t, "https://"+b.addr+prefix)
		cfg.TLS, cfg.Patience = trusting(t, b.ca), time.Minute
		h, key := newClient(t, cfg), fmt.Sprint("job", i)
		lock, err := h.Lock(ctx, "jobs", "locks/"+key, client.OpenLasting())
		if err != nil {
			t.Fatal(err)
		}
		backends.Go(func() {
			defer h.Close()
			for n := 1; ctx.Err() == nil; n++ {
				begun := time.Now().UnixNano()
				sum, err := h.Add(t.Context(), "jobs", key, 1)
				if err != nil || string(sum.Value) != fmt.Sprint(n) {
					t.Errorf("write %d of %s: got %v, %v", n, key, sum, err)
					return
				}
				if since := noticed.Load(); since != 0 {
					slowest.Store(max(slowest.Load(), time.Now().UnixNano()-max(begun, since)))
				}
				time.Sleep(100 * time.Millisecond)
			}
			if err := lock.Unlock(t.Context()); err != nil {
				t.Errorf("the lock of %s: %v", key, err)
			}
		})
	}
	victim := b.nodes[0]
	if b.leader() == victim {
		victim = b.nodes[1]
	}
	fail(victim)
	noticed.Store(time.Now().UnixNano())
	time.Sleep(client.DefaultTTL + 5*time.Second)
	stop()
	backends.Wait()
	took := time.Duration(slowest.Load())
	t.Logf("the slowest write took %v", took)
	if took > limit {
		t.Errorf("that is more than %v", limit)
	}
}
