package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/internal/tier"
)

// Backups are made while 50 clients write as fast as they can, and no request fails. Then a new cluster begins with the
// last backup. What the test logs with ROOMS=100000 are the figures of bench/results/README.md.
func TestBackup_under_load(t *testing.T) {
	tier.Long(t)
	m := &manyRooms{rooms: sizeOf(t, "ROOMS", 200)}
	m.testCluster = startCluster(t, 3)
	m.fill()
	rounds, long := 1, 500*time.Millisecond
	if m.rooms > 10_000 {
		rounds, long = 5, 10*time.Second
	}

	var during atomic.Int64 // the backup that is being made, 0 if there is none
	ctx, stop := context.WithCancel(t.Context())
	samples := make([][]stamped, 50)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for i := range samples {
		h := m.http(i % len(m.nodes))
		if m.rooms > 10_000 { // otherwise the machine may be slow enough for a change of leader
			h = m.nodes[i%len(m.nodes)].http1() // tries once
			defer h.Close()
		}
		room := fmt.Sprintf("busy-%d", i)
		if _, err := m.http(0).OpenRoom(ctx, room, client.IdleTimeout(time.Hour)); err != nil {
			t.Fatal(err)
		}
		writers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				begun, before := time.Now(), during.Load()
				if _, err := h.Put(ctx, room, "key", n); err != nil {
					if ctx.Err() == nil {
						t.Errorf("put %d of client %d: %v", n, i, err)
					}
					return
				}
				samples[i] = append(samples[i], stamped{time.Since(begun), before != 0 || during.Load() != 0})
			}
		})
	}
	var backup string
	made, took := 0, time.Duration(0)
	for range rounds {
		time.Sleep(long) // only for the figures
		for begun := time.Now(); time.Since(begun) < long; made++ {
			backup = filepath.Join(t.TempDir(), "backup")
			during.Store(1)
			one := time.Now()
			if _, errs, code := m.conclave(m.urls(made%len(m.nodes)), "snapshot", "save", backup); code != 0 {
				t.Fatalf("exit code %d: %s", code, errs)
			}
			took += time.Since(one)
			during.Store(0)
		}
	}
	stop()
	writers.Wait()
	var busy, calm []time.Duration
	for _, of := range samples {
		for _, s := range of {
			if s.writing {
				busy = append(busy, s.took)
			} else {
				calm = append(calm, s.took)
			}
		}
	}
	var text strings.Builder
	fmt.Fprint(&text, "puts without a backup")
	printLatency(&text, calm)
	fmt.Fprintf(&text, "puts during %d backups of %v each", made, (took / time.Duration(made)).Round(time.Millisecond))
	printLatency(&text, busy)
	t.Log(text.String())
	if len(busy) == 0 || len(calm) == 0 {
		t.Error("nothing was measured")
	}
	for _, n := range m.nodes {
		n.kill()
	}

	info, err := backupfile.Find(t.Context(), backup, nil)
	if err != nil {
		t.Fatal(err)
	}
	if want := 10*m.rooms + 1; info.Entries < want {
		t.Fatalf("the backup has %d entries, want at least %d", info.Entries, want)
	}
	next := &manyRooms{testCluster: prepareCluster(t, 1), rooms: m.rooms}
	n := next.nodes[0]
	begun := time.Now()
	next.found("--restore", backup)
	t.Logf("%d entries in %d rooms (%.0f MB) restored: ready after %v, of which %.1f s of a processor; %s at most",
		info.Entries, info.Rooms, float64(info.Bytes)/1e6, time.Since(begun).Round(time.Millisecond),
		n.gauge("process_cpu_seconds_total"), n.mostMemory())
	next.list(n)
}

// mostMemory is the most memory that the node's process had resident so far, where the system tells.
func (n *testNode) mostMemory() string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.cmd.Process.Pid))
	if m := regexp.MustCompile(`VmHWM:\s*(.*)`).FindSubmatch(text); m != nil {
		return string(m[1])
	}
	return "memory not known"
}
