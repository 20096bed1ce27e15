package e2e

import (
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/internal/tier"
)

// A leader gets a twentieth of the time, as under the quota of a container. It misses no heartbeat.
func TestServe_a_leader_leaves_a_slow_machine(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3, "--timeout", "2s")
	slow := c.leader()
	defer pauseOften(slow, 190*time.Millisecond, 10*time.Millisecond)()
	var other *testNode
	eventually(t, "another node leads", func() bool {
		for _, n := range c.nodes {
			if n != slow && n.member(n.id).Leader {
				other = n
			}
		}
		return other != nil
	})
	if !strings.Contains(slow.log.String(), "too little processor time: another node is to lead") {
		t.Error("it has not handed over by itself")
	}
	eventually(t, "the status names the slow node", func() bool {
		out, _, _ := c.conclave([]string{other.url()}, "cluster", "status")
		return strings.Contains(out, slow.id+": it gets too little processor time") && strings.Contains(out, " slow ")
	})
}

// pauseOften stops and continues a node's process in turn, as the quota of a container does.
func pauseOften(n *testNode, stopped, running time.Duration) (stop func()) {
	process, ending := n.cmd.Process, make(chan struct{})
	var pausing sync.WaitGroup
	pausing.Go(func() {
		for {
			_ = process.Signal(sigStop)
			time.Sleep(stopped)
			_ = process.Signal(sigCont)
			select {
			case <-ending:
				return
			case <-time.After(running):
			}
		}
	})
	return func() {
		close(ending)
		pausing.Wait()
	}
}
