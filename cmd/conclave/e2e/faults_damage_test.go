package e2e

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// since is what the node has written since its last start.
func (n *testNode) since() string { return n.log.String()[n.began:] }

// A disk changes what was written while a node is down: bits of its log and of its
// snapshots, or their length. The node either names the file and does not start, or has lost nothing. With an empty
// folder it gets everything from the others.
func TestG1_faults_of_damaged_files(t *testing.T) {
	tier.Long(t)
	t.Parallel() // it waits most of the time
	s := seed(t)
	t.Logf("SEED=%d", s)
	rng := rand.New(rand.NewPCG(s, 2))
	c := startCluster(t, 3, append([]string{"--timeout", "300ms", "--snapshot-threshold", "20", "--trailing-logs", "10"}, comparing...)...)
	c.open("damage")
	h := c.http(0)
	want := map[string]string{}
	var rev uint64
	more := func(n int) {
		for range n {
			key, value := fmt.Sprintf("key-%d", rng.IntN(40)), strings.Repeat(fmt.Sprint(rng.Uint64()), 1+rng.IntN(50))
			w, err := h.Put(t.Context(), "damage", key, value)
			if err != nil {
				t.Fatal(err)
			}
			want[key], rev = fmt.Sprintf("%q", value), w.Rev
		}
	}
	// holds compares what the node itself has with what was acknowledged.
	holds := func(n *testNode) {
		own := n.http1()
		defer own.Close()
		entries, err := own.List(t.Context(), "damage", client.Stale(), client.MinRev(rev), client.Limit(1000))
		if err != nil {
			t.Fatalf("%s: %v", n.id, err)
		}
		if len(entries.Entries) != len(want) {
			t.Errorf("%s has %d entries, want %d", n.id, len(entries.Entries), len(want))
		}
		for _, e := range entries.Entries {
			if string(e.Value) != want[e.Key] {
				t.Errorf("%s has %s = %.80s, want %.80s", n.id, e.Key, e.Value, want[e.Key])
			}
		}
	}
	more(60)
	for _, n := range c.nodes {
		eventually(t, n.id+" has a snapshot", func() bool { complete, _ := n.snapshots(); return len(complete) > 0 })
	}
	const few = 3
	refused := map[string]int{}
	kinds := []string{
		"bits in each page of the log", "one bit of a snapshot", "one bit of the journal", "one bit of the log",
		"the log's length", "the journal's length", "a snapshot's length", "a snapshot's metadata",
	}
	for round := range rounds(t, few) {
		kind := kinds[round%len(kinds)]
		n := c.nodes[rng.IntN(3)]
		n.kill()
		more(5) // which the damaged node has not seen
		complete, _ := n.snapshots()
		if len(complete) == 0 {
			t.Fatalf("%s has no snapshot", n.id)
		}
		snapshot := complete[len(complete)-1]
		var path string
		switch kind {
		case "one bit of the log", "bits in each page of the log", "the log's length":
			path = filepath.Join(n.data, "raft.db")
		case "one bit of the journal", "the journal's length":
			path = filepath.Join(n.data, "journal-0")
		case "a snapshot's metadata":
			path = filepath.Join(snapshot, "meta.json")
		default:
			path = filepath.Join(snapshot, "state.bin")
		}
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		switch {
		case strings.HasSuffix(kind, "length"):
			data = data[:rng.IntN(len(data))]
		case strings.HasPrefix(kind, "bits in each page"):
			// Most pages may be free, so bits at random places could miss all that counts. The first two pages are bolt's
			// own, and have its checksum.
			for page := range slices.Chunk(data[2*os.Getpagesize():], os.Getpagesize()) {
				for used := len(bytes.TrimRight(page, "\x00")); used > 0; used /= 2 {
					page[rng.IntN(used)] ^= 1 << rng.IntN(8)
				}
			}
		default: // the journal ends with zeros
			data[rng.IntN(len(bytes.TrimRight(data, "\x00")))] ^= 1 << rng.IntN(8)
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		n.start()
		served := within(patience, func() bool {
			select {
			case <-n.ended:
				return true
			default:
				return strings.Contains(n.since(), "conclave "+n.id+" ready")
			}
		})
		if !served {
			t.Fatalf("%s: %s neither serves nor ends", kind, n.id)
		}
		select {
		case <-n.ended:
			refused[kind]++
			if code := n.wait(); (code != cli.ExitFolder && code != cli.ExitUnavailable) || !strings.Contains(n.since(), "is damaged") ||
				!strings.Contains(n.since(), filepath.Dir(path)) {
				t.Errorf("%s: exit code %d, and the file %s is not named:\n%s", kind, code, path, n.since())
			}
			n.wipe()
			n.start()
		default:
		}
		n.ready()
		more(5)
		holds(n)
		eventually(t, n.id+" votes again", func() bool { m := c.leader().member(n.id); return m.Voter && m.Healthy })
		eventually(t, n.id+" has a snapshot again", func() bool { complete, _ := n.snapshots(); return len(complete) > 0 })
		t.Logf("round %d: %s at %s; refused so far: %v", round+1, kind, n.id, refused)
	}
	for _, n := range c.nodes {
		holds(n)
	}
	for _, kind := range kinds[:min(2, rounds(t, few))] {
		if refused[kind] == 0 {
			t.Errorf("%s: never noticed", kind)
		}
	}
}
