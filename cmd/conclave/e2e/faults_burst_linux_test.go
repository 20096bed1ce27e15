package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/load"
	"conclave/internal/tier"
)

// burstPhase and burstResult are the input and the output of testdata/burst.
type burstPhase struct {
	Rate     float64
	Workers  int
	For      time.Duration
	Presence bool

	during func() // if it is set, the phase lasts until it returns
}

type burstResult struct {
	Offered, Applied, Failed     int
	QuietOffered, QuietFailed    int
	Median, QuietMedian, P99     time.Duration
	Broken, LostPeers, LostLocks int
	Received, Away               int
}

// startWriters builds testdata/burst, and returns when its people have joined.
func (l *limited) startWriters(calls, quiet int) (play func(burstPhase) burstResult) {
	return l.startCalls(calls, quiet, calls/10)
}

// startCalls is startWriters, and says how many people in the calls hold a lock.
func (l *limited) startCalls(calls, quiet, holders int) (play func(burstPhase) burstResult) {
	t, dir := l.t, l.t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.CopyFS(dir, os.DirFS("testdata/burst")))
	program := filepath.Join(dir, "burst")
	build := exec.CommandContext(t.Context(), "go", "build", "-C", "../../..", "-o", program, filepath.Join(dir, "main.go"))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	cmd := exec.CommandContext(t.Context(), program)
	cmd.Env, cmd.Stderr, cmd.SysProcAttr = append(os.Environ(), "GOGC=400"), os.Stderr, cli.ChildAttr()
	input, err := cmd.StdinPipe()
	must(err)
	output, err := cmd.StdoutPipe()
	must(err)
	must(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context has killed it
	results := json.NewDecoder(output)
	ask := func(request any, during func()) (r burstResult) {
		must(json.NewEncoder(input).Encode(request))
		if during != nil {
			during()
			must(json.NewEncoder(input).Encode("end"))
		}
		must(results.Decode(&r))
		return r
	}
	ca, err := os.ReadFile(l.ca)
	must(err)
	ask(map[string]any{
		"Servers": l.servers, "Addresses": l.addresses, "Tokens": l.guestTokens(min(calls, 200)), "CA": ca,
		"Calls": calls, "Quiet": quiet, "Holders": holders,
	}, nil)
	return func(p burstPhase) burstResult { return ask(p, p.during) }
}

// guestTokens returns the tokens of so many users.
func (l *limited) guestTokens(users int) []string {
	tokens := make([]string, users)
	for i := range tokens {
		claims := token.Claims{User: load.UserOf(i), Role: "guest", Rooms: []string{"*"}, Lifetime: time.Hour}
		var err error
		if tokens[i], err = token.Sign(l.keys, "app", "", claims, token.Options{}); err != nil {
			l.t.Fatal(err)
		}
	}
	return tokens
}

// refused returns how many writes all nodes have refused for lack of time.
func (l *limited) refused() (sum int) {
	for _, n := range l.nodes {
		sum += int(max(0, n.adminMetric(`conclave_rate_limited_total{kind="overload"}`)))
	}
	return sum
}

func (l *limited) warnings() string {
	status, err := l.operators[0].Cluster(l.t.Context())
	if err != nil {
		return err.Error()
	}
	return strings.Join(status.Warnings, "\n")
}

// One node runs for a tenth of the time, and gets four times the writes that it has just applied. Signals stand in for a
// quota. What else an overload costs depends on the machine, so api/stack judges that in virtual time.
func TestServe_faults_of_overload_by_writes_cost_no_peer_and_no_lock(t *testing.T) {
	tier.Long(t)
	tier.Alone(t)
	const calls = 100
	l := startLimited(t, 1)
	n := l.nodes[0]
	n.within = []string{"env", "GOMAXPROCS=1"}
	n.kill()
	n.start()
	n.ready()
	play := l.startWriters(calls, 10)
	goOn := sync.OnceFunc(pauseOften(n, 90*time.Millisecond, 10*time.Millisecond))
	defer goOn()
	const measured = 2 * time.Second
	capacity := float64(play(burstPhase{Workers: 250, For: measured}).Applied) / measured.Seconds()
	defer time.AfterFunc(9*time.Second, goOn).Stop()
	r := play(burstPhase{Rate: 4 * capacity, For: 8 * time.Second})
	unknown := n.adminMetric(`conclave_errors_total{code="unknown_outcome"}`)
	t.Logf("at a capacity of %.0f: %+v; %d refusals, %v unknown outcomes", capacity, r, l.refused(), unknown)
	if r.LostPeers+r.LostLocks > 0 {
		t.Error("the burst has cost peers or locks")
	}
	if l.refused() == 0 {
		t.Error("the node has refused nothing")
	}
}

// benchBursts is the part of TestBenchOverload in which people who have joined write too much.
func benchBursts(t *testing.T) {
	t.Run("writes", benchBurst)
	t.Run("writes_on_raw_sockets", benchRawBurst)
	t.Run("rates", benchRates)
}

// benchRates measures what three nodes with a fifth of a core each carry, for docs/sizing.md.
func benchRates(t *testing.T) {
	const seconds, others = 8, 3
	l := startLimited(t, 3)
	play := l.startWriters(sizeOf(t, "CALLS", 500), 1)
	l.limitCPU(sizeOf(t, "PERCENT", 20))
	for range 3 {
		writes := play(burstPhase{Workers: 300, For: seconds * time.Second})
		presence := play(burstPhase{Workers: 300, For: seconds * time.Second, Presence: true})
		t.Logf("in a second: %d writes, or %d presence messages that reach the others; %+v",
			writes.Applied/seconds, presence.Received/others/seconds, presence)
		if writes.Failed+presence.LostPeers+presence.LostLocks > 0 { // a presence message is not repeated, and may fail
			t.Errorf("writes, peers or locks were lost: %+v, %+v", writes, presence)
		}
	}
}

// benchBurst offers multiples of their capacity to three nodes with a fifth of a core each.
func benchBurst(t *testing.T) {
	l := startLimited(t, 3)
	play := l.startWriters(sizeOf(t, "CALLS", 500), 20)
	l.limitCPU(sizeOf(t, "PERCENT", 20))
	const measured = 10 * time.Second
	capacity := float64(play(burstPhase{Workers: 300, For: measured}).Applied) / measured.Seconds()
	calm := burstPhase{Rate: capacity / 10, For: 5 * time.Second}
	t.Logf("the capacity is %.0f writes a second; at a tenth of that, a write takes %v", capacity, play(calm).Median)
	for _, factor := range []float64{2, 5} {
		t.Run(fmt.Sprint(factor, "x"), func(t *testing.T) {
			refused, dropped := l.refused(), l.dropped()
			stopJobs, stopAsking := l.holdOverHTTP(), l.verdicts()
			ended := time.Now().Add(surgeFor)
			r := play(burstPhase{Rate: factor * capacity, For: surgeFor})
			overloaded, fault := stopAsking()
			after := play(calm)
			t.Logf("%+v: %.0f %% of the capacity; %d refusals; %d connections dropped",
				r, 100*float64(r.Applied)/surgeFor.Seconds()/capacity, l.refused()-refused, l.dropped()-dropped)
			t.Logf("%.0f s after the burst: %+v", time.Since(ended).Seconds(), after)
			lostCommands, lostInNode := stopJobs()
			if r.LostPeers+r.LostLocks+after.LostPeers+after.LostLocks+lostCommands+lostInNode > 0 {
				t.Errorf("peers or locks were lost, %d of them over HTTP", lostCommands+lostInNode)
			}
			if !overloaded {
				t.Error("the status has not said that a node is overloaded")
			}
			if fault != "" {
				t.Logf("a node was not ready or not healthy: %s", fault)
			}
			if !within(time.Until(ended.Add(time.Minute)), func() bool { return !strings.Contains(l.warnings(), "overloaded") }) {
				t.Errorf("a minute after the burst, the status says %s", l.warnings())
			}
			t.Logf("the status is normal after %.0f s", time.Since(ended).Seconds())
		})
	}
}
