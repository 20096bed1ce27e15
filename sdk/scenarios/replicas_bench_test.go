//go:build unix

package scenarios

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const benchRoundTrip = 10 * time.Millisecond

// TestBenchReplicas measures the figures of "Replicas that share rooms" in bench/results/README.md, and fails if one
// misses its target. `make bench-replicas` runs it. BENCH_REPLICAS names a directory with the binary and the Go program
// of TestReplicas from the release 0.18.0.
func TestBenchReplicas(t *testing.T) {
	old := os.Getenv("BENCH_REPLICAS")
	if old == "" {
		t.Skip("make bench-replicas runs it")
	}
	inEachLanguage := func(name string, run func(*fleet)) {
		t.Run(name, func(t *testing.T) {
			eachReplicaLanguage(t, func(t *testing.T, language replicaLanguage) {
				run(newBenchFleet(t, &language.tested))
			})
		})
	}
	inEachLanguage("shares", func(f *fleet) { f.measureShares(50 * time.Millisecond) })
	inEachLanguage("burst", func(f *fleet) { f.measureShares(0) })
	inEachLanguage("acquires", (*fleet).measureAcquires)
	inEachLanguage("blocking", func(f *fleet) { f.takeOverBlocking(60, f.startFront(0, benchRoundTrip).env) })
	t.Run("outages", measureOutages)
	t.Run("conversations", func(t *testing.T) {
		eachReplicaLanguage(t, func(t *testing.T, language replicaLanguage) {
			must(t, language.example.build(t.TempDir()))
			newBenchFleet(t, &language.example).converseThroughDeploys()
		})
	})
	t.Run("rest", func(t *testing.T) { compareAtRest(t, old) })
}

func newBenchFleet(t *testing.T, program *driverSpec) *fleet {
	c, err := newSuite(t).faulty()
	must(t, err)
	return newFleet(t, c, program, "calls/", "")
}

// distantServers returns the variable with which a replica reaches all nodes at the benchmark's round trip.
func (f *fleet) distantServers() string {
	var urls []string
	for node := range nodeCount {
		urls = append(urls, f.startFront(node, benchRoundTrip).server.URL)
	}
	return "CONCLAVE_SERVER=" + strings.Join(urls, ",")
}

// startSynced starts replicas, and waits until their watches have all rooms.
func (f *fleet) startSynced(n, capacity int, env string) (replicas []replica) {
	for range n {
		replicas = append(replicas, f.start(capacity, env))
		replicas[len(replicas)-1].awaitSaid("load", "", 1)
	}
	return replicas
}

func countSaid(replicas []replica, event string) (n int) {
	for _, r := range replicas {
		n += len(r.said(event, ""))
	}
	return n
}

func (f *fleet) awaitStarts(replicas []replica, want int) {
	f.t.Helper()
	f.await(func() error {
		if n := countSaid(replicas, "serving"); n < want {
			time.Sleep(100 * time.Millisecond) // reading the outputs takes CPU time
			return fmt.Errorf("%d of %d handlers have started", n, want)
		}
		return nil
	})
}

func quietRooms(n int) (names []string) {
	for range n {
		names = append(names, rand.Text()+"/quiet")
	}
	return names
}

// metric returns a value of a node's metrics that has no labels.
func (f *fleet) metric(node int, name string) float64 {
	f.t.Helper()
	_, text, err := f.cluster.send(f.t.Context(), node, "operator", http.MethodGet, "/metrics", nil, "")
	must(f.t, err)
	_, rest, _ := strings.Cut(string(text), "\n"+name+" ")
	line, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(line, 64)
	must(f.t, err)
	return value
}

func (f *fleet) leader() int {
	f.t.Helper()
	node, err := f.cluster.leader(f.patient())
	must(f.t, err)
	return node
}

// measureShares opens 300 rooms at an interval. Replicas do not wait for rooms that open at once, so 0 has no target.
func (f *fleet) measureShares(interval time.Duration) {
	near, far := f.startFront(0, benchRoundTrip), f.startFront(0, 2*benchRoundTrip)
	replicas := append(f.startSynced(1, 200, near.env), f.startSynced(2, 200, far.env)...)
	names := quietRooms(300)
	if interval == 0 {
		f.open(names...)
	} else {
		for _, name := range names {
			f.open(name)
			time.Sleep(interval)
		}
	}
	f.awaitStarts(replicas, len(names))
	var shares []int
	for _, r := range replicas {
		shares = append(shares, len(r.said("serving", "")))
	}
	f.t.Logf("the near replica and the two far ones serve %v rooms", shares)
	if interval > 0 && slices.Max(shares) > len(names)*40/100 {
		f.t.Error("want none with over 40 %")
	}
}

func (f *fleet) measureAcquires() {
	replicas := f.startSynced(30, 100, f.distantServers())
	names, leader := quietRooms(50), f.leader()
	before := f.metric(leader, "conclave_commands_total")
	opened := map[string]time.Time{}
	for _, name := range names {
		opened[name] = time.Now()
		f.open(name)
		time.Sleep(300 * time.Millisecond)
	}
	f.awaitStarts(replicas, len(names))
	acquires := (f.metric(leader, "conclave_commands_total")-before)/float64(len(names)) - 1 // one has opened the room
	var waits []time.Duration
	for name, at := range opened {
		for _, r := range replicas {
			for _, started := range r.said("serving", name) {
				waits = append(waits, started.Sub(at))
			}
		}
	}
	slices.Sort(waits)
	median := waits[len(waits)/2].Round(time.Millisecond)
	f.t.Logf("with 30 replicas, a room costs %.1f acquires, and waits a median of %v", acquires, median)
	if acquires > 4 || median > 150*time.Millisecond {
		f.t.Error("want at most 4 and 150 ms")
	}
}

// measureOutages lets all languages share one cluster, and so each fault.
func measureOutages(t *testing.T) {
	const rooms = 100
	c, err := newSuite(t).faulty()
	must(t, err)
	var f *fleet
	replicas := map[string][]replica{}
	for name, language := range replicaLanguages {
		must(t, language.tested.build(t.TempDir()))
		f = newFleet(t, c, &language.tested, name+"/", "")
		replicas[name] = f.startSynced(3, rooms, f.distantServers())
		f.open(quietRooms(rooms)...)
		f.awaitStarts(replicas[name], rooms)
	}
	for _, fault := range []struct {
		name   string
		signal syscall.Signal
		offset int // from the leader
	}{
		{"a frozen leader", syscall.SIGSTOP, 0},
		{"a second frozen leader", syscall.SIGSTOP, 0},
		{"a third frozen leader", syscall.SIGSTOP, 0},
		{"a frozen follower", syscall.SIGSTOP, 1},
		{"a killed leader", syscall.SIGKILL, 0},
		{"a killed follower", syscall.SIGKILL, 1},
		{"a restarted leader", syscall.SIGTERM, 0},
	} {
		c.nodes[(f.leader()+fault.offset)%nodeCount].signal(fault.signal)
		time.Sleep(slowestTakeover)
		must(t, c.restore(f.patient()))
		time.Sleep(3 * time.Second)
		stops := map[string]int{}
		for name, all := range replicas {
			stops[name] = countSaid(all, "stopped")
			if stops[name] > 0 {
				t.Fail()
			}
		}
		t.Logf("after %s, these handlers have stopped in all: %v", fault.name, stops)
	}
}

// converseThroughDeploys begins 25 conversations in each of four rounds. In each round, all of them ask a question.
func (f *fleet) converseThroughDeploys() {
	servers := f.distantServers()
	var all, newest []replica
	deploy := func() {
		old := newest
		newest = []replica{f.start(100, servers), f.start(100, servers)}
		all = append(all, newest...)
		for _, r := range old {
			r.tell(syscall.SIGTERM)
		}
	}
	var calls []*conversation
	for round, event := range []func(){deploy, deploy, deploy, func() { newest[0].kill() }} {
		for i := range 25 {
			calls = append(calls, f.call(fmt.Sprint(round, "-", i)))
		}
		var asking sync.WaitGroup
		for _, c := range calls {
			asking.Go(func() {
				c.ask(fmt.Sprint("the first question of round ", round))
				c.ask(fmt.Sprint("the second question of round ", round))
			})
		}
		time.Sleep(200 * time.Millisecond) // so that answers are under way
		event()
		asking.Wait()
	}
	for i, c := range calls {
		c.say([]string{"bye", "human"}[i%2])
	}
	answers := 0
	for _, c := range calls {
		c.awaitSaved(func() []replica { return all })
		answers += c.answers
	}
	newest[1].tell(syscall.SIGTERM)
	for _, r := range slices.Delete(all, len(all)-2, len(all)-1) {
		r.awaitExit()
		r.checkSilent()
	}
	f.t.Logf("%d conversations got %d answers, and each was saved once", len(calls), answers)
}

// compareAtRest alternates between the release and this build.
func compareAtRest(t *testing.T, release string) {
	current := replicaLanguages["go"].tested
	must(t, current.build(t.TempDir()))
	released := driverSpec{Build: "true", Command: filepath.Join(release, "goreplica")}
	must(t, released.build(t.TempDir()))
	var before, after float64
	for range 2 {
		t.Run("0.18.0", func(t *testing.T) {
			t.Setenv("CONCLAVE", filepath.Join(release, "conclave"))
			before += newBenchFleet(t, &released).coresAtRest()
		})
		t.Run("current", func(t *testing.T) { after += newBenchFleet(t, &current).coresAtRest() })
	}
	t.Logf("the leader takes %.2f of the CPU time that it took in 0.18.0", after/before)
	if after/before > 0.6 {
		t.Error("want at most 0.6")
	}
}

// coresAtRest returns the leader's CPU time for each second, while ten replicas serve 10,000 rooms.
func (f *fleet) coresAtRest() float64 {
	const rooms, window = 10_000, 21 * time.Second
	for names := range slices.Chunk(quietRooms(rooms), 500) {
		f.open(names...)
	}
	servers := f.distantServers()
	var replicas []replica
	for n := range 10 {
		replicas = append(replicas, f.start(rooms/10, servers))
		f.awaitStarts(replicas, (n+1)*rooms/10)
	}
	time.Sleep(5 * time.Second)
	leader := f.leader()
	before := f.metric(leader, "process_cpu_seconds_total")
	time.Sleep(window)
	cores := (f.metric(leader, "process_cpu_seconds_total") - before) / window.Seconds()
	f.t.Logf("the leader takes %.3f cores", cores)
	if stopped := countSaid(replicas, "stopped"); stopped > 0 {
		f.t.Errorf("%d handlers have stopped, so the rooms were not at rest; measure on an idle machine", stopped)
	}
	return cores
}
