package e2e

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// What docs/sizing.md advises for each call of the day's load.
const (
	dayWritesPerCall = 0.293 // in a second
	writesPerCore    = 5900  // the capacity, of which the manual plans half
	callsPerCore     = 5000  // for the reconnects after the loss of a node
)

// shippedStopTimeout is the one that the units, the Compose files, the chart and init set.
const shippedStopTimeout = 90 * time.Second

// dayEvent is something that happens to a cluster that is as full as the manual allows.
type dayEvent struct {
	name       string
	happen     func(l *limited)
	proxy      string
	flags      string
	allHold    bool // everybody holds a lock, and not only one person in every fifth call
	isBurst    bool
	isHarmless bool // a lost peer or lock fails the benchmark
}

// benchDay is the part of TestBenchOverload that shows what an app sees of each event.
func benchDay(t *testing.T) {
	restart, kill, silence := (*limited).restartInTurn, (*limited).killLeader, (*limited).silenceFollower
	t.Run("day", func(t *testing.T) {
		playEvents(t, 3, []dayEvent{
			{name: "rolling_restart", happen: restart, isHarmless: true},
			{name: "killed_leader", happen: kill},
			{name: "silent_follower", happen: silence},
			{name: "pause_of_3s", happen: func(l *limited) { l.pauseAll(3 * time.Second) }},
			{name: "pause_of_6s", happen: func(l *limited) { l.pauseAll(6 * time.Second) }},
			{name: "burst_behind_nginx", proxy: "nginx", isBurst: true},
		})
	})
	t.Run("handover", func(t *testing.T) {
		playEvents(t, 1, []dayEvent{
			{name: "chart", happen: restart, flags: "--stop-wait 900s --drain-delay 15s", isHarmless: true},
			{name: "behind_nginx", happen: restart, proxy: "nginx", isHarmless: true},
			{name: "behind_haproxy", happen: restart, proxy: "haproxy", isHarmless: true},
			{name: "silence_haproxy", happen: silence, proxy: "haproxy"},
			{name: "crash_all_hold", happen: kill, allHold: true},
		})
	})
}

// playEvents plays each event on new clusters, and logs the range of its costs.
func playEvents(t *testing.T, usualRounds int, events []dayEvent) {
	calls := sizeOf(t, "CALLS", 1000)
	cores := float64(calls) * (1.0/callsPerCore + 2*dayWritesPerCall/writesPerCore)
	percent := sizeOf(t, "PERCENT", int(100*cores+0.5))
	info, _ := os.ReadFile("/proc/cpuinfo") // not every architecture names its model
	t.Logf("%d calls write %.0f times a second; each node has %d %% of a core; %s",
		calls, dayWritesPerCall*float64(calls), percent, regexp.MustCompile(`model name.*`).Find(info))
	for _, e := range events {
		t.Run(e.name, func(t *testing.T) {
			var results []burstResult
			for round := range sizeOf(t, "ROUNDS", usualRounds) {
				t.Run(fmt.Sprint(round+1), func(t *testing.T) { results = append(results, e.play(t, calls, percent)) })
			}
			if len(results) == 0 {
				return // all rounds have failed, or were not selected
			}
			span := func(of func(burstResult) int) string {
				byValue := func(a, b burstResult) int { return cmp.Compare(of(a), of(b)) }
				return fmt.Sprint(of(slices.MinFunc(results, byValue)), " to ", of(slices.MaxFunc(results, byValue)))
			}
			t.Logf("%s: %s lost peers, %s lost locks, %s failed writes, a p99 of %s ms", e.name,
				span(func(r burstResult) int { return r.LostPeers }), span(func(r burstResult) int { return r.LostLocks }),
				span(func(r burstResult) int { return r.Failed }),
				span(func(r burstResult) int { return int(r.P99.Milliseconds()) }))
		})
	}
}

func (e dayEvent) play(t *testing.T, calls, percent int) burstResult {
	flags := fmt.Sprint(e.flags, " --stop-timeout ", shippedStopTimeout)
	if e.proxy != "" {
		flags += " " + trustsProxy
	}
	l := startLimited(t, 3, strings.Fields(flags)...)
	if e.proxy != "" {
		config := proxyConfig(t, e.proxy)
		if e.proxy == "haproxy" {
			config = haproxyFor(4*calls/len(l.nodes), config)
		}
		l.behind(e.proxy, config)
		l.servers = []string{map[string]string{"nginx": "https://", "haproxy": "http://"}[e.proxy] + l.addr + "/conclave"}
	}
	holders := calls / 5
	if e.allHold {
		holders = 4 * calls
	}
	play := l.startCalls(calls, 0, holders)
	l.limitCPU(percent)
	usual := burstPhase{Rate: dayWritesPerCall * float64(calls)}

	var burst burstResult
	if e.isBurst {
		burst = play(burstPhase{Rate: 2 * writesPerCore * float64(percent) / 100, For: surgeFor})
	}
	usual.during = func() {
		if e.happen != nil {
			time.Sleep(3 * time.Second)
			e.happen(l)
		}
		began := time.Now()
		within(patience, func() bool { return sum(l.sockets()) >= 4*calls })
		t.Logf("%.0f s after the event, the nodes have %v sockets", time.Since(began).Seconds(), l.sockets())
		time.Sleep(10 * time.Second) // until every write of the event has its outcome
	}
	r := play(usual)
	r.Offered, r.Failed, r.P99 = r.Offered+burst.Offered, r.Failed+burst.Failed, max(r.P99, burst.P99)
	r.Broken, r.LostPeers, r.LostLocks = r.Broken+burst.Broken, r.LostPeers+burst.LostPeers, r.LostLocks+burst.LostLocks
	t.Logf("lost %d of %d peers and %d of %d locks; %d of %d writes failed; p99 %v; %d sockets broke",
		r.LostPeers, 4*calls, r.LostLocks, holders, r.Failed, r.Offered, r.P99, r.Broken)
	if r.Away > 0 || e.isHarmless && r.LostPeers+r.LostLocks > 0 {
		t.Errorf("peers or locks were lost, or %d people have not come back", r.Away)
	}
	return r
}

// haproxyFor scales the recipe, which is for one core, as docs/proxy.md advises for so many sockets on a node.
func haproxyFor(sockets int, recipe string) string {
	const socketsPerCore = 900
	cores := (sockets + socketsPerCore - 1) / socketsPerCore
	return fmt.Sprintf("global\n nbthread %d\n", cores) + strings.NewReplacer(
		"maxconnrate 100", fmt.Sprint("maxconnrate ", 100*cores), "backlog 64", fmt.Sprint("backlog ", 64*cores),
	).Replace(recipe)
}

func sum(numbers []int) (total int) {
	for _, n := range numbers {
		total += n
	}
	return total
}

// sockets returns how many each running node has.
func (l *limited) sockets() (counts []int) {
	for _, n := range l.nodes {
		if n.cmd != nil {
			counts = append(counts, int(max(0, n.adminMetric("conclave_sockets"))))
		}
	}
	return counts
}

// restartInTurn is the rolling restart of docs/operations.md.
func (l *limited) restartInTurn() {
	for _, n := range l.nodes {
		l.restart(n)
	}
}

// restart waits until a node can stop, stops it, starts it, and waits until it is ready.
func (l *limited) restart(n *testNode) {
	t := l.t
	eventually(t, n.id+" can stop", func() bool {
		status, err := l.operators[0].Cluster(t.Context())
		if err != nil {
			return false
		}
		for _, m := range status.Members {
			if m.ID == n.id {
				return m.SafeToStop != nil && *m.SafeToStop
			}
		}
		return false
	})
	before, began := l.sockets(), time.Now()
	n.signal(syscall.SIGTERM)
	select {
	case <-n.ended:
	case <-time.After(shippedStopTimeout): // wait allows for the delays
	}
	if code := n.wait(); code != 0 {
		t.Errorf("%s has ended with exit code %d", n.id, code)
	}
	t.Logf("with %v sockets, %s has stopped in %.1f s; time ran short: %v",
		before, n.id, time.Since(began).Seconds(), strings.Contains(n.since(), "time ran short"))
	n.start()
	n.ready()
}

func (l *limited) killLeader() { l.leader().kill() }

// silenceFollower stops a follower for longer than every default timeout.
func (l *limited) silenceFollower() {
	follower := l.nodes[0]
	if l.leader() == follower {
		follower = l.nodes[1]
	}
	follower.signal(sigStop)
	time.Sleep(35 * time.Second)
	follower.signal(sigCont)
	time.Sleep(2 * time.Second) // it still counts the sockets that it had
}

func (l *limited) pauseAll(d time.Duration) {
	for _, n := range l.nodes {
		n.signal(sigStop)
	}
	time.Sleep(d)
	for _, n := range l.nodes {
		n.signal(sigCont)
	}
	time.Sleep(10 * time.Second) // the nodes still count the sockets that their clients have given up
}
