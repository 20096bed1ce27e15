//go:build unix

package scenarios

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"testing"

	"conclave/internal/tier"
)

const (
	copyTurns     = 7 // after one turn of warm-up
	callsPerTurn  = 31
	keysPerPatch  = 500
	largestGrowth = 2.0
)

var (
	copySizes = [2]int{10_000, 100_000}

	// copyRows describes the figures of time_writes and time_prefix.
	copyRows = map[string]string{
		"write_ns":    "a write with its event",
		"read_ns":     "a read of a prefix after a write",
		"changes_ns":  "the first step of `changes`",
		"transact_ns": "a transaction that reads a prefix",
	}
)

// TestBenchClientsInLargeRooms measures how the local copies slow down with their size, and prints a Markdown table.
// It fails if ten times as many keys make a call more than twice as slow.
func TestBenchClientsInLargeRooms(t *testing.T) {
	tier.Long(t)
	if os.Getenv("BENCH_CLIENTS") == "" {
		t.Skip("this is a benchmark; run it with make bench-clients")
	}
	s := newSuite(t)
	c, err := s.steady()
	must(t, err)
	leader, err := c.leader(t.Context())
	must(t, err)
	var rooms [2]contender
	for i, keys := range copySizes {
		rooms[i] = contender{t: t, cluster: c, server: "http://" + c.http[leader], sharedRoom: fmt.Sprint("keys-", keys)}
	}
	fmt.Printf("\n| client | milliseconds | %d keys | %d keys | ratio |\n", copySizes[0], copySizes[1])
	fmt.Println("| --- | --- | ---: | ---: | ---: |")
	for n, spec := range benchDrivers(t) {
		s.add(t, spec)
		d, err := s.drivers[spec]()
		must(t, err)
		for i := range rooms {
			rooms[i].driver = d
			if n == 0 {
				rooms[i].fill(copySizes[i])
			}
			rooms[i].join("operator")
		}
		compareCopies(t, &rooms[0], &rooms[1])
	}
	fmt.Println()
}

// fill opens the room with so many keys. Each prefix such as "123/" has ten of them.
func (b *contender) fill(keys int) {
	b.request(http.MethodPut, "", object{"lasting": encode(true)})
	for first := 0; first < keys; first += keysPerPatch {
		values := object{}
		for i := first; i < first+keysPerPatch; i++ {
			values[fmt.Sprintf("%d/%d", i/10, i%10)] = encode(i)
		}
		b.request(http.MethodPatch, "/stores/default", object{"set": encode(values)})
	}
}

// compareCopies lets two clients take turns, so that a change in the machine's load affects both alike.
func compareCopies(t *testing.T, small, large *contender) {
	figures := map[*contender]map[string][]float64{small: {}, large: {}}
	args := object{"key": encode("500/0"), "prefix": encode("500/"), "count": encode(callsPerTurn)}
	for range 1 + copyTurns {
		for _, b := range []*contender{small, large} {
			write := 1e3 * b.figure(b.call("time_writes", args), "p50_us")
			figures[b]["write_ns"] = append(figures[b]["write_ns"], write)
			ok := b.call("time_prefix", args)
			for name := range ok {
				figures[b][name] = append(figures[b][name], b.figure(ok, name))
			}
		}
	}
	small.call("leave", nil)
	large.call("leave", nil)
	client := small.driver.spec.Name
	for _, name := range slices.Sorted(maps.Keys(figures[small])) {
		few, many := median(figures[small][name][1:]), median(figures[large][name][1:])
		fmt.Printf("| %s | %s | %.3f | %.3f | %.2f |\n", client, copyRows[name], few/1e6, many/1e6, many/few)
		if many > largestGrowth*few {
			t.Errorf("%s: %s takes %.1f times as long in the larger room, want at most %v",
				client, copyRows[name], many/few, largestGrowth)
		}
	}
}
