package e2e

import (
	"syscall"
	"testing"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// A node that drains still answers. If it counted, a script would stop a second one, and the majority would be lost.
func TestRegression_no_node_can_stop_while_another_drains(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3, "--drain-delay", "10m")
	canStop := func() bool {
		_, _, code := c.conclave([]string{c.nodes[0].url()}, "cluster", "can-stop")
		return code == cli.ExitDone
	}
	eventually(t, "n1 can stop", canStop)
	c.nodes[2].signal(syscall.SIGTERM)
	eventually(t, "n3 is shown as stopping", func() bool { return c.nodes[0].member("n3").Stopping })
	if canStop() {
		t.Error("n1 can stop")
	}
}
