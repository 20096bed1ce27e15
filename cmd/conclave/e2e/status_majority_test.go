package e2e

import (
	"strings"
	"testing"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// The last node names a leader for some seconds, and scripts took that for a cluster that works.
func TestRegression_StatusFailsAsSoonAsTheMajorityHasDied(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 3)
	c.nodes[1].kill()
	c.nodes[2].kill()
	out, _, code := c.conclave(c.urls(0), "cluster", "status")
	if code != cli.ExitUnavailable || !strings.Contains(out, "2 of 3 voters are needed, 1 responds") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}
