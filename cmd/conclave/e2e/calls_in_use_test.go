package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"conclave/cmd/conclave/load"
	"conclave/internal/tier"
)

func TestCalls_in_use_keep_their_schedule_through_a_restart(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 1)
	c.found()
	n, printed := c.nodes[0], make(chan string, 1)
	go func() {
		out, errs, _ := c.conclave(c.urls(0),
			strings.Fields("bench calls --json --calls 2 --rate 0 --duration 5s --over 0 --writes 5 --presence 2")...)
		printed <- out + errs
	}()
	eventually(t, "the calls are in use", func() bool { return metricAt(c.urls(0)[0], "conclave_ephemeral_sent_total") > 0 })
	n.kill()
	n.start()
	var report load.Report
	out := <-printed
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	done, failed := map[string]int64{}, map[string]int64{}
	for _, op := range report.Operations {
		done[op.Operation] = op.Count
		for _, count := range op.Errors {
			failed[op.Operation] += count
		}
	}
	if done["change"] != 200 || done["presence"]+failed["presence"] != 80 || report.Counts["broken_sockets"] < 8 {
		t.Errorf("want 200 writes, 80 presence messages and 8 broken sockets: %s", out)
	}
}
