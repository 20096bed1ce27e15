package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// callsPolicy has the reserve of the policy that `conclave init` writes.
const callsPolicy = `{"reserve":"10%", "roles":{"guest":{"join":true, "peers":true, "read":"*", "write":"*", "lock":"*",
	"send":"~presence", "receive":"~presence"}}}`

// endedCallBytes is the most that the responses to a call's backend count for ten minutes, also after retries.
const endedCallBytes = 4000

// product is a cluster with tokens and a memory limit, and a backend that saves the final state of each call.
type product struct {
	*testCluster
	operator  *client.HTTP
	env       []string // with the app's key and an operator's token
	saveTakes time.Duration

	mu    sync.Mutex
	saved map[string]bool // the rooms whose final state has arrived
}

func startProduct(t *testing.T, nodes int) *product {
	return startProductWith(t, nodes, "2GiB", 200*time.Millisecond)
}

func startProductWith(t *testing.T, nodes int, memory string, saveTakes time.Duration) *product {
	p := &product{testCluster: prepareCluster(t, nodes), saveTakes: saveTakes, saved: map[string]bool{}}
	dir, appSecret := t.TempDir(), strings.Repeat("0123456789abcdef", 3)
	keys := filepath.Join(dir, "keys")
	_, secret, _ := runWithInput(t.Context(), "", "webhook", "secret")
	saveFile(t, filepath.Join(dir, "results"), secret)
	saveFile(t, filepath.Join(dir, "app"), appSecret)
	saveFile(t, keys, "keys: [{id: app, secret_file: app, roles: [guest, server, operator]}, "+
		"{id: results, secret_file: results}]")
	cfg := clientConfig(t, p.urls(0)...)
	own := signed(t, keys, "ops", "operator", time.Hour)
	cfg.Token = client.StaticToken(own)
	for _, n := range p.nodes {
		n.token = cfg.Token
		if runtime.GOOS != "windows" {
			n.within = []string{"env", "GOMEMLIMIT=" + memory}
		}
	}
	p.found("--auth", "jwt", "--keys", keys)
	p.operator = newClient(t, cfg)
	p.env = []string{"CONCLAVE_KEY=app", "CONCLAVE_SECRET=" + appSecret, "CONCLAVE_TOKEN=" + own}
	receiver := httptest.NewServer(p)
	t.Cleanup(receiver.Close)
	if _, err := p.operator.SetPolicy(t.Context(), "*", json.RawMessage(callsPolicy), nil); err != nil {
		t.Fatal(err)
	}
	_, err := p.operator.SetWebhook(t.Context(), "results", wire.WebhookSettings{URL: receiver.URL, Key: "results"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// ServeHTTP is a healthy receiver.
func (p *product) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event wire.WebhookEvent
	if json.NewDecoder(r.Body).Decode(&event) != nil { // its sender was killed
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	time.Sleep(p.saveTakes)
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, whole := event.Data.Stores["default"]["over"]; whole {
		p.saved[event.Data.Room] = true
	}
}

// bench runs `conclave bench calls`, and starts injecting the faults when the first calls begin. It then checks that
// every final state arrives, and that the cluster then counts only the backend's responses.
func (p *product) bench(flags string, faults func()) { p.benchIn(1, flags, faults) }

// benchIn is bench with several processes, which each get the flags.
func (p *product) benchIn(processes int, flags string, faults func()) {
	t := p.t
	args := strings.Fields("bench calls --role guest --server " + strings.Join(p.urls(0), ",") + " " + flags)
	if runtime.GOOS == "linux" { // elsewhere loopback has one address
		args = append(args, "--from", "127.0.0.2,127.0.0.3,127.0.0.4,127.0.0.5,127.0.0.6,127.0.0.7,127.0.0.8,127.0.0.9")
	}
	if allCertificates != "" {
		args = append(args, "--ca", filepath.Join(allCertificates, trustedFile))
	}
	outputs, loads := make([]lockedBuffer, processes), make([]*exec.Cmd, processes)
	for i := range loads {
		bench := exec.CommandContext(t.Context(), binary, args...)
		bench.Env, bench.SysProcAttr = append(os.Environ(), p.env...), cli.ChildAttr()
		bench.Env = append(bench.Env, "GOGC=400") // each collection stalls thousands of clients at once
		bench.Stdout, bench.Stderr = &outputs[i], &outputs[i]
		if err := bench.Start(); err != nil {
			t.Fatal(err)
		}
		loads[i] = bench
	}
	if faults != nil {
		eventually(t, "a call has begun", func() bool { return p.used().Peers > 0 })
		faults()
	}
	calls := 0
	for i, bench := range loads {
		if err := bench.Wait(); err != nil {
			t.Fatalf("%v: %s", err, outputs[i].String())
		}
		t.Logf("conclave bench calls %s\n%s", flags, outputs[i].String())
		var own int
		_, count, _ := strings.Cut(outputs[i].String(), "\ncalls ")
		if _, err := fmt.Sscan(count, &own); err != nil {
			t.Fatal(err)
		}
		calls += own
	}
	isOver := func() bool {
		used := p.used()
		p.mu.Lock()
		defer p.mu.Unlock()
		return used.Rooms == 0 && used.Peers == 0 && used.Bytes <= calls*endedCallBytes && len(p.saved) == calls
	}
	if !within(patience+time.Duration(calls)*20*time.Millisecond, isOver) {
		t.Errorf("after the last call, the cluster counts %+v", p.used())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.saved) != calls {
		t.Errorf("the final states of %d of %d calls have arrived", len(p.saved), calls)
	}
}

func (p *product) used() wire.Totals {
	limits, err := p.operator.ClusterLimits(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	return limits.Used
}

// Each call gets about the same share of the cluster's bytes as one of 3,000 calls on nodes with 2 GiB. That share is
// too small if people who have left keep their reservations, or if each room remembers all of the backend's sequences.
// The final states also need more than a sixteenth of the cluster's bytes.
func TestCalls_survive_a_killed_leader_and_a_rolling_restart(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const calls = 60
	p := startProduct(t, 3)
	if err := p.operator.SetClusterLimits(t.Context(), map[string]int{"bytes": calls * 110_000}); err != nil {
		t.Fatal(err)
	}
	p.bench(fmt.Sprintf("--calls %d --size 3000 --updates 80 --rate 1 --duration 8s --over 4s", calls), func() {
		leader := p.leader()
		leader.kill()
		leader.start()
		leader.ready()
		for _, n := range p.nodes {
			n.stop()
			n.start()
			n.ready()
		}
	})
}

// CALLS=3000 runs this at a larger scale.
func TestCalls_fit_on_default_flags(t *testing.T) {
	tier.Long(t)
	calls := sizeOf(t, "CALLS", 6)
	for _, run := range []struct {
		name                            string
		nodes, calls, onTheHour, overMs int
		size                            int
	}{
		{"all change within a minute", 3, calls, calls, 20 * calls, 256},
		{"rooms of 10 kB", 3, calls * 2 / 3, calls * 2 / 3, 20 * calls, 10_000},
		{"the top of the hour", 3, calls / 2, calls / 3, calls * 2 / 3, 256},
		{"a single node", 1, calls / 2, calls / 3, calls * 2 / 3, 256},
	} {
		t.Run(run.name, func(t *testing.T) {
			startProduct(t, run.nodes).bench(fmt.Sprintf("--calls %d --on-the-hour %d --over %dms --size %d --duration %dms",
				run.calls, run.onTheHour, run.overMs, run.size, 3*calls), nil)
		})
	}
}

// As in the Kubernetes manifest, the client port lacks the operators' routes.
func TestCalls_report_without_the_routes_of_operators(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 1)
	c.found("--admin", freeAddr(t))
	out, errs, code := c.conclave(c.urls(0), strings.Fields("bench calls --calls 2 --duration 1ms --over 0")...)
	if code != 0 || !strings.Contains(out, "\ncalls ") {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
}
