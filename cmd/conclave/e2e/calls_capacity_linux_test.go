package e2e

import (
	"bufio"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

// loadProcesses share the calls of a capacity run, so that each stays below 20,000 open files.
const loadProcesses = 2

// `make bench-calls` runs this with 5,000 calls and TLS, for docs/sizing.md. Rates and times shrink with the calls.
func TestCalls_capacity_of_1_GiB(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	calls := sizeOf(t, "CALLS", 20)

	t.Run("busy and replaced", func(t *testing.T) {
		run := startCapacityRun(t, calls)
		pace := sizeOf(t, "MS_PER_CALL", 50) // of the replacement, which does not slow down with the cluster
		busy := max(10*time.Second, time.Duration(calls)*60*time.Millisecond)
		run.play(fmt.Sprintf("--writes 0.05 --duration %v --over %dms", busy, pace*calls), func() {
			time.Sleep(busy * 9 / 10)
			run.reportHistory()
			run.reportUsage("near the end of the writes", run.nodes)
		})
		run.reportUsage("after the last call", run.nodes)
	})

	t.Run("a node is killed", func(t *testing.T) {
		run := startCapacityRun(t, calls*9/10)
		lasts := max(30*time.Second, time.Duration(calls)*36*time.Millisecond)
		run.play(fmt.Sprintf("--writes 0.02 --duration %v --on-the-hour 0", lasts), func() {
			victim := run.leader()
			rest, sockets := run.without(victim), run.metrics(victim)["conclave_sockets"]
			victim.kill()
			killed := time.Now()
			run.awaitSockets(rest, lasts)
			t.Logf("the leader's %.0f sockets have reconnected after %.1f s", sockets, time.Since(killed).Seconds())
			time.Sleep(time.Until(killed.Add(lasts / 3))) // their grace periods would end
			run.reportUsage("with two nodes", rest)
			if rooms := run.used().Rooms; rooms != run.calls {
				t.Errorf("%d of %d rooms are left", rooms, run.calls)
			}
		})
	})
}

// capacityRun is a product on nodes with 1 GiB.
type capacityRun struct {
	*product
	calls   int
	scraper *http.Client // keeps its connections, because an overloaded node drops new ones
}

func startCapacityRun(t *testing.T, calls int) *capacityRun {
	p := startProductWith(t, 3, "1GiB", 200*time.Millisecond)
	scraper := &http.Client{Timeout: patience, Transport: &http.Transport{TLSClientConfig: p.nodes[0].trusted()}}
	t.Cleanup(scraper.CloseIdleConnections)
	return &capacityRun{p, calls - calls%loadProcesses, scraper}
}

// play runs the load, and calls joined once all people are there.
func (r *capacityRun) play(flags string, joined func()) {
	flags = fmt.Sprintf("--calls %d --rate 0 --updates 0 --patience 5m %s", r.calls/loadProcesses, flags)
	r.benchIn(loadProcesses, flags, func() {
		began := time.Now()
		r.awaitSockets(r.nodes, patience+time.Duration(r.calls)*100*time.Millisecond)
		r.t.Logf("%d calls have begun in %.0f s", r.calls, time.Since(began).Seconds())
		r.reportUsage("at the start", r.nodes)
		joined()
	})
}

// awaitSockets waits until all people are connected to these nodes.
func (r *capacityRun) awaitSockets(nodes []*testNode, limit time.Duration) {
	for end := time.Now().Add(limit); ; time.Sleep(500 * time.Millisecond) {
		sockets := 0
		for _, n := range nodes {
			sockets += int(r.metrics(n)["conclave_sockets"])
		}
		if sockets >= 4*r.calls {
			return
		}
		if time.Now().After(end) {
			r.t.Errorf("only %d of %d people are connected", sockets, 4*r.calls)
			return
		}
	}
}

// metrics returns a node's metrics, or none if it does not respond.
func (r *capacityRun) metrics(n *testNode) map[string]float64 {
	req, _ := http.NewRequestWithContext(r.t.Context(), http.MethodGet, n.url()+"/metrics", nil)
	token, _ := n.token(req.Context()) // it is static
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := r.scraper.Do(req)
	if err != nil {
		r.t.Log(err)
		return nil
	}
	defer resp.Body.Close()
	values := map[string]float64{}
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		name, text, _ := strings.Cut(lines.Text(), " ")
		values[name], _ = strconv.ParseFloat(text, 64) // comments give 0
	}
	return values
}

// reportUsage logs what the nodes hold, and fails if one has ever used 800 MB.
func (r *capacityRun) reportUsage(when string, nodes []*testNode) {
	for _, n := range nodes {
		var peakKiB int
		if _, err := fmt.Sscan(n.mostMemory(), &peakKiB); err != nil || peakKiB<<10 >= 800e6 {
			r.t.Errorf("%s has used %s", n.id, n.mostMemory())
		}
		m := r.metrics(n)
		r.t.Logf("%s, %s has %.0f sockets, counts %.3f MB, has a surplus of %.3f MB, and has used at most %d MB",
			when, n.id, m["conclave_sockets"], m["conclave_state_bytes"]/1e6, m["conclave_response_surplus_bytes"]/1e6,
			peakKiB<<10/1e6)
	}
}

// reportHistory logs how far back the rings of some rooms reach.
func (r *capacityRun) reportHistory() {
	t := r.t
	page, err := r.operator.Rooms(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	rooms, shortest, whole := page.Rooms[:min(20, len(page.Rooms))], time.Hour, 0
	for _, room := range rooms {
		history, err := r.operator.History(t.Context(), room.Room, client.HistoryQuery{Limit: 1000})
		if err != nil {
			t.Fatal(err)
		}
		var span time.Duration
		for _, e := range history.Events {
			at, err := time.Parse(time.RFC3339, e.At)
			if err != nil {
				t.Fatal(err)
			}
			span = max(span, time.Since(at))
		}
		shortest = min(shortest, span)
		if history.Whole {
			whole++
		}
	}
	t.Logf("the rings of %d rooms have at least %.0f s of history, and %d have dropped nothing",
		len(rooms), shortest.Seconds(), whole)
}
