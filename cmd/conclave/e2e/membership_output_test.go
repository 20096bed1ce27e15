package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"conclave/internal/tier"
)

func TestTransfer_WaitsForTheNewLeaderBeforeItPrints(t *testing.T) {
	t.Parallel()
	var reads atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		leader := "null"
		if r.Method == http.MethodGet && reads.Add(1) > 1 {
			leader = `"n2"`
		}
		fmt.Fprintf(w, `{"id":"n1","leader":%s,"members":[]}`, leader)
	}))
	defer node.Close()
	var out strings.Builder
	args := []string{"cluster", "transfer", "n2", "--server", node.URL}
	code := run(t.Context(), args, strings.NewReader(""), &out, &out)
	if code != 0 || !strings.Contains(out.String(), "leader    n2") {
		t.Errorf("exit code %d:\n%s", code, &out)
	}
}

func TestStatus_NamesTheNodeWhoseMemorySetsTheLimits(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	for i, limit := range []string{"1GiB", "1GiB", "256MiB"} {
		c.nodes[i].within = []string{"env", "GOMEMLIMIT=" + limit}
	}
	c.found()
	names := func() bool {
		out, _, _ := c.conclave(c.urls(0), "cluster", "status")
		return strings.Contains(out, "n3 has 256 MiB of memory, and others have 1024 MiB")
	}
	eventually(t, "status names n3", names)
	_, errs, code := c.conclave(c.urls(0), "cluster", "limits", "--rooms", "9", "--bytes", "9000000", "--peers", "9")
	if code != 0 {
		t.Fatal(errs)
	}
	eventually(t, "n3 sets no limit any more", func() bool { return !names() })
}
