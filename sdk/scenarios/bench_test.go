//go:build unix

package scenarios

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"conclave/internal/tier"
)

const (
	benchJoins     = 5   // after the first
	benchTurns     = 10  // after one turn of warm-up
	writesPerTurn  = 100 // all turns together stay below the burst of the profile "large"
	eventsPerWrite = 100
	warmUpEvents   = 10_000
	benchEvents    = 100_000
	slowestWrite   = time.Second
	slowestMove    = 1500 * time.Millisecond
)

// TestBenchClients measures the drivers that DRIVERS selects, and prints a Markdown table. The Go driver is always
// among them, because it is the baseline. It fails if a write takes longer than slowestWrite on the slow link, or
// than slowestMove on a silent node.
func TestBenchClients(t *testing.T) {
	tier.Long(t)
	if os.Getenv("BENCH_CLIENTS") == "" {
		t.Skip("this is a benchmark; run it with make bench-clients")
	}
	s := newSuite(t)
	c, err := s.steady()
	must(t, err)
	leader, err := c.leader(t.Context())
	must(t, err)
	var all []*contender
	for _, spec := range benchDrivers(t) {
		s.add(t, spec)
		d, err := s.drivers[spec]()
		must(t, err)
		all = append(all, &contender{t: t, cluster: c, server: "http://" + c.http[leader], driver: d})
	}
	for _, b := range all {
		b.timeJoins()
	}
	// The clients take turns, so that a change in the machine's load affects all of them alike.
	for turn := range 1 + benchTurns {
		for _, b := range all {
			ok := b.call("time_writes", object{"key": encode("n"), "count": encode(writesPerTurn)})
			if turn > 0 {
				b.writes = append(b.writes, b.figure(ok, "p50_us"))
			}
		}
	}
	for _, b := range all {
		b.measureMemory()
	}
	for _, b := range all {
		b.slowLink = b.timeScenario("W9-slow-link", slowestWrite)
		b.silentNode = b.timeScenario("C5-silent-node-write", slowestMove)[0]
	}
	fmt.Printf("\n| client | first join | later joins | write, p50 | ratio to Go | memory before | after %d events "+
		"| slow link, p50 | slowest | silent node |\n", benchEvents)
	fmt.Println("| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |")
	for _, b := range all {
		fmt.Printf("| %s | %.1f ms | %.1f ms | %.2f ms | %.2f | %.2f MB | %.2f MB | %d ms | %d ms | %d ms |\n",
			b.driver.spec.Name, b.joins[0]/1e3, median(b.joins[1:])/1e3, median(b.writes)/1e3, b.ratioTo(all[0]),
			b.before/1e6, b.after/1e6,
			b.slowLink[len(b.slowLink)/2].Milliseconds(), slices.Max(b.slowLink).Milliseconds(), b.silentNode.Milliseconds())
	}
	fmt.Println()
}

// benchDrivers returns the Go driver, followed by the other selected ones except those of released clients.
func benchDrivers(t *testing.T) []*driverSpec {
	specs, err := loadDrivers()
	must(t, err)
	specs = slices.DeleteFunc(specs, func(d *driverSpec) bool { return d.Name != "go" })
	for _, d := range selectedDrivers(t) {
		if d.Name != "go" && d.Commit == "" && !d.HTTP {
			specs = append(specs, d)
		}
	}
	return specs
}

// contender is one client in the benchmark. It has a room of its own, and connects to the leader without a proxy.
type contender struct {
	t       *testing.T
	cluster *cluster
	server  string
	driver  *driver
	handle  string
	journal *journal

	sharedRoom string // replaces the room of its own, if it is set

	joins, writes []float64       // in microseconds
	before, after float64         // in bytes
	slowLink      []time.Duration // sorted
	silentNode    time.Duration
}

func (b *contender) room() string { return cmp.Or(b.sharedRoom, "bench-"+b.driver.spec.Name) }

func (b *contender) call(do string, args object) object {
	ctx, cancel := context.WithTimeout(b.t.Context(), 2*patience)
	defer cancel()
	result, err := b.driver.send(b.handle, do, args)(ctx)
	b.succeeded(do, result, err)
	return result.OK
}

func (b *contender) request(method, path string, body object) {
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	result, err := b.cluster.request(ctx, method, "/v1/rooms/"+b.room()+path, encode(body))
	b.succeeded(method+" "+path, result, err)
}

func (b *contender) succeeded(what string, result outcome, err error) {
	if err == nil {
		err = result.expected(nil)
	}
	if err != nil {
		b.t.Fatalf("%s: %s: %v", b.driver.spec.Name, what, err)
	}
}

func (b *contender) figure(ok object, name string) float64 {
	n := ok.number(name)
	if n <= 0 {
		b.t.Fatalf("%s: got %s, want a positive integer in %q", b.driver.spec.Name, encode(ok), name)
	}
	return float64(n)
}

// timeJoins joins several times, and stays in the room after the last time.
func (b *contender) timeJoins() {
	b.request(http.MethodPut, "", object{"profile": encode("large"), "linger_ms": encode(600_000)})
	for i := range 1 + benchJoins {
		if i > 0 {
			b.call("leave", nil)
		}
		b.joins = append(b.joins, b.figure(b.join("host"), "took_us"))
	}
}

func (b *contender) join(role string) object {
	b.journal = newJournal(b.room(), &trace{begun: time.Now()})
	b.handle = b.driver.newClient(b.journal)
	return b.call("join", object{
		"room": encode(b.room()), "servers": encode([]string{b.server}), "name": encode("ada"),
		"tokens": encode([]string{b.cluster.token(b.room(), role, time.Hour)}),
	})
}

// timeScenario runs a scenario, and returns how long its paced writes took.
func (b *contender) timeScenario(name string, limit time.Duration) []time.Duration {
	scenarios, err := loadScenarios()
	must(b.t, err)
	at := slices.IndexFunc(scenarios, func(s *scenario) bool { return s.Name == name })
	r := newRun(scenarios[at], b.cluster)
	if err := r.execute(b.t.Context(), []*driver{b.driver}); err != nil {
		b.t.Fatalf("%s: %v", b.driver.spec.Name, err)
	}
	if slowest := slices.Max(r.took); slowest > limit {
		b.t.Errorf("%s: a write of %s took %v, want at most %v", b.driver.spec.Name, name, slowest, limit)
	}
	return r.took
}

// measureMemory overwrites the same keys again and again, so the room's size stays the same.
func (b *contender) measureMemory() {
	b.call("subscribe", object{"key": encode("k0")})
	b.sendEvents(0, warmUpEvents)
	b.before = b.figure(b.call("memory", nil), "bytes")
	b.sendEvents(warmUpEvents, benchEvents)
	b.after = b.figure(b.call("memory", nil), "bytes")
	b.call("leave", nil)
}

// sendEvents regularly waits for the client. Otherwise a slow client would get a snapshot in place of the events.
func (b *contender) sendEvents(sent, count int) {
	for end := sent + count; sent < end; {
		sent += eventsPerWrite
		values := object{}
		for i := range eventsPerWrite {
			values[fmt.Sprint("k", i)] = encode(sent)
		}
		b.request(http.MethodPatch, "/stores/default", object{"set": encode(values)})
		if sent%(10*eventsPerWrite) == 0 {
			ctx, cancel := context.WithTimeout(b.t.Context(), patience)
			err := b.journal.await(ctx, object{"event": encode("value"), "value": encode(sent)})
			cancel()
			b.succeeded("receive the events", outcome{OK: object{}}, err)
			b.journal.forget()
		}
	}
}

// ratioTo compares the writes of the same turns, and returns the median of those ratios.
func (b *contender) ratioTo(baseline *contender) float64 {
	ratios := make([]float64, len(b.writes))
	for turn := range ratios {
		ratios[turn] = b.writes[turn] / baseline.writes[turn]
	}
	return median(ratios)
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
