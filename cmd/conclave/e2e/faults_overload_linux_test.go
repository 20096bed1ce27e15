package e2e

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// One node with a large RSA key gets so little time that it manages a few handshakes a second, while its clients open
// a hundred connections. Signals stand in for a quota, which would need control groups.
func TestServe_faults_of_overload_end_by_themselves(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	t.Parallel()
	l := startLimited(t, 1, "--timeout", "3s", "--deadline", "15s")
	l.connect(16)
	people, n := l.seat(160), l.nodes[0]
	l.useRSA(4096)
	n.within = []string{"env", "GOMAXPROCS=1"}
	l.killAll(people)
	n.start()
	eventually(t, "the node listens", func() bool { return bodyOf(n.admin+"/livez") != "" })

	goOn := pauseOften(n, 190*time.Millisecond, 10*time.Millisecond)
	warned := within(4*patience, func() bool {
		status, err := l.operators[0].Cluster(t.Context())
		return err == nil && strings.Contains(fmt.Sprint(status.Warnings), "n1: this node is overloaded")
	})
	goOn()
	if !warned || l.dropped() == 0 {
		t.Errorf("the status has warned: %v; %d connections were dropped", warned, l.dropped())
	}

	defer pauseOften(n, 70*time.Millisecond, 30*time.Millisecond)()
	if !within(4*patience, people.areAllAttached) {
		t.Errorf("only %d of %d people are back", people.attached.Load(), len(people.rooms))
	}
}

// The times of the benchmark. A person waits as long as joinRoom does in a browser, unless PATIENCE has other seconds.
const (
	surgeFor     = 30 * time.Second
	joinPatience = 10
)

// `make bench-overload` runs this. Three nodes have a tenth of a core each.
func TestBenchOverload(t *testing.T) {
	if os.Getenv("BENCH_OVERLOAD") == "" {
		t.Skip("make bench-overload runs this")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // this process plays thousands of machines
	benchBursts(t)
	benchDay(t)
	for _, setUp := range []struct {
		name, proxy, config, scheme, path, flags string
		factors                                  []int
	}{
		{name: "direct", factors: []int{1, 2, 5, 10}},
		{"nginx", "nginx", proxyConfig(t, "nginx"), "https", "/conclave", trustsProxy, []int{2, 5}},
		// Clients reach these two without TLS, whose handshakes would take more CPU time than a small machine has left.
		{"traefik", "traefik", proxyConfig(t, "traefik"), "http", "/conclave", trustsProxy, []int{5}},
		{"haproxy", "haproxy", proxyConfig(t, "haproxy"), "http", "/conclave", trustsProxy, []int{2, 5}},
		{"tcp", "haproxy", proxyProtocol, "https", "", "--proxy-protocol 127.0.0.1/32", []int{5}},
	} {
		t.Run(setUp.name, func(t *testing.T) {
			l := startLimited(t, 3, strings.Fields(setUp.flags)...)
			if setUp.proxy != "" {
				l.behind(setUp.proxy, setUp.config)
				l.servers = []string{setUp.scheme + "://" + l.addr + setUp.path}
			}
			l.connect(200)
			calls := l.seat(100)
			l.limitCPU(10)
			capacity := l.capacity(calls)
			for _, factor := range setUp.factors {
				t.Run(fmt.Sprint(factor, "x"), func(t *testing.T) { l.surge(t, calls, capacity, factor) })
			}
		})
	}
	for _, setUp := range []struct {
		name                            string
		nodes, percent, people, rsaBits int
	}{
		{"restart", 3, 10, 2400, 0},
		{"restart_of_one_ECDSA", 1, 50, 3000, 0},
		{"restart_of_one_RSA", 1, 50, 3000, 2048},
	} {
		t.Run(setUp.name, func(t *testing.T) {
			l := startLimited(t, setUp.nodes)
			if setUp.rsaBits > 0 {
				l.useRSA(setUp.rsaBits)
				l.nodes[0].kill()
				l.nodes[0].start()
				l.nodes[0].ready()
			}
			l.connect(200)
			l.limitCPU(setUp.percent)
			l.restartUnder(setUp.people)
		})
	}
}

// restartUnder seats people as fast as the nodes admit them, and then kills and starts all nodes.
func (l *limited) restartUnder(count int) {
	t, began := l.t, time.Now()
	people := l.seat(count)
	t.Logf("admitting %d people took %.1f s", count, time.Since(began).Seconds())
	l.killAll(people)
	began = time.Now()
	for _, n := range l.nodes {
		n.start()
	}
	if !within(2*patience, people.areAllAttached) {
		t.Fail()
	}
	t.Logf("%d are back after %.1f s, %d as new peers; %d have lost their room",
		people.attached.Load(), time.Since(began).Seconds(), people.rejoined.Load(), people.ended.Load())
}

const trustsProxy = "--trusted-proxies 127.0.0.1/32"

// proxyProtocol is a TCP load balancer that names the client of each connection.
var proxyProtocol = strings.Replace(tcpBalancer, "check-ssl ca-file /etc/conclave/ca.crt verifyhost localhost",
	"port 7600 check-ssl send-proxy-v2", 1) + "    option abortonclose\n"

// behind puts a proxy in front of the nodes. Their admin ports are on loopback, and so have no TLS.
func (l *limited) behind(proxy, config string) {
	port := strings.Split(l.nodes[0].admin, ":")[2]
	l.startProxy(proxy, strings.NewReplacer(
		"port 7600 check-ssl", "port "+port, "port: 7600", "scheme: http, port: "+port,
		" ssl crt /etc/ssl/rooms.pem alpn http/1.1", "", "tls: {certResolver: acme, options: http1}", "",
	).Replace(config), l.certs)
	if proxy == "traefik" {
		eventually(l.t, "Traefik knows its routes", func() bool {
			return strings.Contains(bodyOf("http://"+l.addr+"/conclave/livez"), "live")
		})
	}
}

// capacity returns how many people the nodes serve in a second, if only 160 at a time come.
func (l *limited) capacity(calls *seated) float64 {
	const warmUp, measured = 5 * time.Second, 15 * time.Second
	defer l.work(calls)()
	ctx, cancel := context.WithTimeout(l.t.Context(), warmUp+measured)
	defer cancel()
	var served atomic.Int64
	var workers sync.WaitGroup
	for range 160 {
		workers.Go(func() {
			for ctx.Err() == nil {
				if l.visit(patience) {
					served.Add(1)
				}
			}
		})
	}
	time.Sleep(warmUp)
	before := served.Load()
	<-ctx.Done()
	capacity := float64(served.Load()-before) / measured.Seconds()
	workers.Wait()
	l.t.Logf("the capacity is %.0f people a second", capacity)
	return capacity
}

// surge lets people arrive on a schedule, however slow the cluster is, beside running calls and holders of locks.
func (l *limited) surge(t *testing.T, calls *seated, capacity float64, factor int) {
	waits := time.Duration(sizeOf(t, "PATIENCE", joinPatience)) * time.Second
	lostPeers, dropped := calls.rejoined.Load(), l.dropped()
	stopJobs, stopCalls, stopAsking := l.holdOverHTTP(), l.work(calls), l.verdicts()
	var served atomic.Int64
	var people sync.WaitGroup
	offered, began := int(capacity*float64(factor)*surgeFor.Seconds()), time.Now()
	early, earlyAt := int64(0), began
	for i := range offered {
		time.Sleep(time.Until(began.Add(surgeFor / time.Duration(offered) * time.Duration(i))))
		people.Go(func() {
			if l.visit(waits) {
				served.Add(1)
			}
		})
		if i == offered/6 { // a visit takes seconds, so the rate leaves out the beginning
			early, earlyAt = served.Load(), time.Now()
		}
	}
	rate := float64(served.Load()-early) / time.Since(earlyAt).Seconds()
	people.Wait()
	overloaded, fault := stopAsking()
	lostLocks, lostWrites := stopCalls()
	lostCommands, lostInNode := stopJobs()
	lostPeers = calls.rejoined.Load() - lostPeers
	t.Logf("served %d of %d people, %.0f a second (%.0f %% of the capacity); %d connections dropped; overloaded: %v",
		served.Load(), offered, rate, 100*rate/capacity, l.dropped()-dropped, overloaded)
	t.Logf("locks over HTTP lost: %d of %d by conclave lock, %d of %[2]d by @conclave/server",
		lostCommands, holdersEach, lostInNode)
	if lostPeers+lostLocks+lostWrites > 0 {
		t.Errorf("running calls have lost %d peers, %d locks and %d writes", lostPeers, lostLocks, lostWrites)
	}
	if factor > 2 && !overloaded {
		t.Error("the status has not said that a node is overloaded")
	}
	// Behind a proxy, a renewal may find no open connection, so losses there are only reported.
	if len(l.servers) > 1 && factor <= 2 && lostCommands+lostInNode > 0 {
		t.Error("a lock over HTTP was lost")
	}
	if fault != "" {
		t.Errorf("a node was not ready or not healthy: %s", fault)
	}
}

// work lets one person of each call hold a lock, and write under it every five seconds.
func (l *limited) work(calls *seated) (stop func() (lostLocks, lostWrites int64)) {
	ctx, cancel := context.WithCancel(l.t.Context())
	var lostLocks, lostWrites atomic.Int64
	var hosts sync.WaitGroup
	l.each(len(calls.rooms)/4, func(i int) error {
		room := calls.rooms[4*i]
		lock, err := room.Lock(ctx, fmt.Sprint("host/", i))
		if err != nil {
			return err
		}
		hosts.Go(func() {
			for pause := time.Duration(i) * 200 * time.Millisecond; ctx.Err() == nil; pause = 5 * time.Second {
				select {
				case <-ctx.Done():
				case <-time.After(pause):
				}
				write, cancel := context.WithTimeout(l.t.Context(), 15*time.Second)
				if _, err := lock.Put(write, time.Now().Unix()); err != nil {
					lostWrites.Add(1)
				}
				cancel()
			}
			if err := cmp.Or(lock.Err(), lock.Unlock(l.t.Context())); err != nil {
				l.t.Logf("the call on %q has lost its lock: %v", room.Node(), err)
				lostLocks.Add(1)
			}
		})
		return nil
	})
	return func() (int64, int64) {
		cancel()
		hosts.Wait()
		return lostLocks.Load(), lostWrites.Load()
	}
}

const holdersEach = 3

// nodeHolder holds a lock with @conclave/server and the global fetch until its input ends.
const nodeHolder = `import { once } from 'node:events'
import { createBackend } from '@conclave/server'
const { CONCLAVE_SERVER, CONCLAVE_TOKEN, KEY } = process.env
const backend = createBackend({ servers: CONCLAVE_SERVER.split(','), token: CONCLAVE_TOKEN })
await backend.room('jobs', { lasting: true }).fenced(KEY, async () => {
  console.log('held')
  await once(process.stdin.resume(), 'end')
})`

// holdOverHTTP starts processes that hold a lock each, with default settings. stop counts those that have failed.
func (l *limited) holdOverHTTP() (stop func() (lostCommands, lostInNode int)) {
	t, dir := l.t, l.t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "node_modules/@conclave"), os.DirFS("../../../sdk/built/packages")); err != nil {
		t.Fatal(err)
	}
	var ends []func() error
	for i := range 2 * holdersEach {
		key := fmt.Sprint(l.arrived.Load(), "-", i)
		cmd := exec.CommandContext(t.Context(), binary, "lock", "jobs", key, "--lasting", "--", "sh", "-c", "echo held; cat")
		if i >= holdersEach {
			cmd = exec.CommandContext(t.Context(), "node", "--input-type=module", "-e", nodeHolder)
		}
		var out lockedBuffer
		cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = dir, &out, &out, cli.ChildAttr()
		cmd.Env = append(os.Environ(), "KEY="+key, "CONCLAVE_SERVER="+strings.Join(l.servers, ","),
			"CONCLAVE_CA="+l.ca, "NODE_EXTRA_CA_CERTS="+l.ca, "CONCLAVE_TOKEN="+signed(t, l.keys, "jobs", "server", time.Hour))
		input, err := cmd.StdinPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil || !within(patience, func() bool { return strings.HasPrefix(out.String(), "held") }) {
			t.Fatalf("%s holds no lock: %v %s", cmd.Path, err, out.String())
		}
		ends = append(ends, func() error {
			input.Close()
			return cmd.Wait()
		})
	}
	return func() (int, int) {
		var lost [2]int
		for i, end := range ends {
			if end() != nil {
				lost[i/holdersEach]++
			}
		}
		return lost[0], lost[1]
	}
}

// useRSA gives the first node a certificate with an RSA key for its clients, from its next start on.
func (l *limited) useRSA(bits int) {
	t, certs, n := l.t, l.certs, l.nodes[0]
	ca, err := tls.LoadX509KeyPair(filepath.Join(certs, trustedFile), filepath.Join(certs, "ca.key"))
	if err != nil {
		t.Fatal(err)
	}
	key, err := rsa.GenerateKey(rand.Reader, bits)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		NotAfter: time.Now().Add(365 * 24 * time.Hour), IPAddresses: []net.IP{{127, 0, 1, 1}},
	}, ca.Leaf, &key.PublicKey, ca.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	pair := filepath.Join(certs, "rsa.pem")
	saveFile(t, pair, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))+
		string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})))
	n.args = append(n.args, "--tls-cert", pair, "--tls-key", pair)
}
