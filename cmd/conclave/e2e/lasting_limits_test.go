package e2e

import (
	"regexp"
	"strings"
	"testing"

	"conclave/internal/tier"
)

func TestCluster_status_and_limits_show_that_persistent_rooms_are_full(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, n := one(t, "--timeout", "200ms", "--address-share", "25")
	n.start()
	n.ready()
	prints := func(command, want string) {
		t.Helper()
		out, errs, code := c.conclave(c.urls(0), strings.Fields(command)...)
		if code != 0 || !regexp.MustCompile(want).MatchString(out) {
			t.Fatalf("%s: exit %d, want %s:\n%s%s", command, code, want, out, errs)
		}
	}
	prints("put r k "+strings.Repeat("1", 10_000)+" --lasting", "")
	prints("cluster limits --rooms 100 --bytes 10000000", `lasting_rooms +1 +50\nlasting_bytes +\d{5} +5000000\n`)
	if out, _, _ := c.conclave(c.urls(0), "cluster", "status"); strings.Contains(out, "lasting_") {
		t.Errorf("status warns too early:\n%s", out)
	}
	prints("cluster limits --rooms 2 --bytes 20000", "")
	prints("cluster status", `(?s)1 of its limit of 1 lasting_rooms.*of 10000 lasting_bytes`)
	metrics := bodyOf(n.url() + "/metrics")
	if !regexp.MustCompile(`caller_share_ratio{limit="lasting_bytes"} [1-9]`).MatchString(metrics) {
		t.Error("the metrics do not show that the caller has used up its share")
	}
}
