package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// TestTLS_cost compares a put on two clusters, without TLS and with TLS everywhere. They take turns, so that both
// have the same share of a busy machine. Its figures are in bench/results/README.md.
func TestTLS_cost(t *testing.T) {
	tier.Long(t)
	turns, err := strconv.Atoi(os.Getenv("ROUNDS"))
	if err != nil {
		t.Skip("it measures, and judges nothing: ROUNDS=10 go test -run TestTLS_cost -v ./cmd/conclave/e2e")
	}
	certs := newCertificates(t, "n1,n2,n3")
	plain, secure := prepareCluster(t, 3), prepareCluster(t, 3)
	for _, n := range secure.nodes {
		n.args, n.ca = []string{"--cert", filepath.Join(certs, n.id+".pem")}, filepath.Join(certs, trustedFile)
	}
	type figures struct{ p50, cpu []float64 } // µs, of one put; cpu is that of all nodes together
	put := func(c *testCluster, connections string, f *figures) {
		t.Helper()
		cpu := func() (seconds float64) {
			for _, n := range c.nodes {
				seconds += n.gauge("process_cpu_seconds_total")
			}
			return seconds
		}
		args := []string{"bench", "put", "--connections", connections, "--duration", "3s", "--warm-up", "500ms", "--json"}
		if ca := c.nodes[0].ca; ca != "" {
			args = append(args, "--ca", ca)
		}
		before := cpu()
		out, errs, code := c.conclave(c.urls(0), args...)
		var report struct {
			Operations []struct {
				Count   float64
				Latency struct{ P50 float64 } `json:"latency_us"`
			}
		}
		if err := json.Unmarshal([]byte(out), &report); code != cli.ExitDone || err != nil || len(report.Operations) != 1 {
			t.Fatalf("exit code %d, %v, %s%s", code, err, out, errs)
		}
		put := report.Operations[0]
		f.p50 = append(f.p50, put.Latency.P50)
		f.cpu = append(f.cpu, (cpu()-before)*1e6/put.Count)
	}
	plain.found()
	secure.found()
	for _, connections := range []string{"1", "64"} {
		var without, with figures
		for range turns {
			put(plain, connections, &without)
			put(secure, connections, &with)
		}
		median := func(f []float64) float64 {
			slices.Sort(f)
			return f[len(f)/2]
		}
		t.Logf("%s connections: p50 %.0f µs without TLS, %.0f µs with; the nodes' CPU %.0f µs a put without, %.0f µs with",
			connections, median(without.p50), median(with.p50), median(without.cpu), median(with.cpu))
	}
}
