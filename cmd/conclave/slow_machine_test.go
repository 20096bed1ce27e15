package main

import (
	"strings"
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
	stop, stopped := make(chan struct{}), make(chan struct{})
	defer func() { close(stop); <-stopped }()
	go func() {
		defer close(stopped)
		for {
			slow.cmd.Process.Signal(sigStop)
			time.Sleep(190 * time.Millisecond)
			slow.cmd.Process.Signal(sigCont)
			select {
			case <-stop:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	}()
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
