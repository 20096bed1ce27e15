package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// Nothing fails here, but the nodes share each core with two busy loops. A node that waits for its turn must seldom be
// taken for a silent one: at most three elections in ten minutes, and no holder loses its lock.
func TestG14_faults_of_busy_loops(t *testing.T) {
	tier.Long(t)
	if os.Getenv("BUSY") == "" {
		t.Skip("it starves all other tests: make faults BUSY=10m TESTFLAGS='-run busy_loops'")
	}
	length, err := time.ParseDuration(os.Getenv("BUSY"))
	if err != nil || length <= 0 {
		t.Fatalf("BUSY: want a duration such as 10m, got %q", os.Getenv("BUSY"))
	}
	const room = "busy"
	c, ctx := startCluster(t, 3), t.Context()
	c.open(room)
	var locks []*client.Lock
	for i, n := range c.nodes {
		r := c.join(room, i)
		bound, err := r.Lock(ctx, "bound-"+n.id)
		noError(t, err)
		renewed, err := r.Lock(ctx, "renewed-"+n.id, client.TTL(5*time.Second))
		noError(t, err)
		locks = append(locks, bound, renewed)
	}
	m := c.startMix(room, 1, 100*time.Millisecond)
	m.steady("")
	first, began := c.leader().gauge("conclave_raft_term"), time.Now()

	loops := 2 * runtime.NumCPU()
	for range loops {
		startBusyLoop(t)
	}
	time.Sleep(length)

	m.steady("")
	for _, l := range locks {
		if _, err := l.Put(ctx, "still held"); err != nil || l.Err() != nil {
			t.Errorf("the lock %s was lost: %v; a write under it: %v", l.Key(), l.Err(), err)
		}
	}
	m.check(c.http(0))
	elections, silent := int(c.leader().gauge("conclave_raft_term")-first), 0.0
	for _, n := range c.nodes {
		silent += n.gauge("conclave_raft_silent_leader_elections_total")
	}
	gap, _ := m.gap(began, time.Now())
	summary := fmt.Sprintf("%v with %d busy loops on %d cores: %d elections (%v for silence), %d writes, longest gap %v",
		length, loops, runtime.NumCPU(), elections, silent, m.acked(), gap.Round(time.Millisecond))
	if most := 3 * (1 + int((length-1)/(10*time.Minute))); elections > most {
		t.Fatalf("%s; want at most %d elections", summary, most)
	}
	t.Log(summary)
}

// startBusyLoop starts a process that takes all the CPU time that it can get, until the test ends.
func startBusyLoop(t *testing.T) {
	t.Helper()
	loop := exec.CommandContext(t.Context(), "sh", "-c", "while :; do :; done")
	loop.SysProcAttr = cli.ChildAttr()
	noError(t, loop.Start())
	t.Cleanup(func() { _ = loop.Wait() }) // the end of the context has killed it
}
