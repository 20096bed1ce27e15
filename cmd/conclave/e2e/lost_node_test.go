package e2e

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/load"
	"conclave/internal/tier"
)

// survivor is a peer that watches everything in its room, and loses its node.
type survivor struct {
	back    atomic.Int64 // when it was last attached, in Unix ns
	version atomic.Uint64
}

func (s *survivor) join(t *testing.T, via *client.Client, room string) error {
	r, err := via.Join(t.Context(), room, client.JoinOptions{OnStatus: func(now client.Status) {
		if now.Rejoined {
			t.Errorf("a peer of %s has come back as another", room)
		}
		if now.State == client.Attached {
			s.back.Store(time.Now().UnixNano())
		}
	}})
	if err != nil {
		return err
	}
	w, err := r.Watch(t.Context())
	if err != nil {
		return err
	}
	go func() {
		for u, err := range w.All(t.Context()) {
			if err == nil && u.Reset != "" {
				t.Errorf("a peer of %s has missed events: %s", room, u.Reset)
			}
			for _, e := range u.Events {
				if e.Type == client.EventPut && s.version.Swap(e.Version) != e.Version-1 {
					t.Errorf("a peer of %s has got version %d out of its turn", room, e.Version)
				}
			}
		}
	}()
	return nil
}

// All sockets are at the leader when it is killed. Each comes back through another node as the same peer, and sees
// every change once and in order. No write fails meanwhile. CLIENTS sets the number of sockets.
func TestG7_all_sockets_of_a_lost_node_come_back(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const roomSize = 10
	peers := make([]survivor, sizeOf(t, "CLIENTS", 200))
	name := func(room int) string { return fmt.Sprint("call-", room) }
	c := startCluster(t, 3, "--address-share", "100", "--profiles", "{standard: {grace: 1m}}")
	lost := c.leader()
	var killed atomic.Bool
	cfg := clientConfig(t, c.urls(0)...)
	cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if !killed.Load() {
			addr = lost.http
		}
		return dialNode(ctx, network, addr)
	}
	via, err := client.Dial(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer via.Close()
	if err := load.InParallel(len(peers), func(i int) error { return peers[i].join(t, via, name(i/roomSize)) }); err != nil {
		t.Fatal(err)
	}

	// Four backends write to one room after the other, up to 200 times a second together.
	others := slices.DeleteFunc(c.urls(0), func(url string) bool { return url == lost.url() })
	written := make([]atomic.Uint64, (len(peers)+roomSize-1)/roomSize)
	var next atomic.Int64
	var stop atomic.Bool
	var writers sync.WaitGroup
	for i := range 4 {
		h := newHTTP(t, patience, others[i%2])
		writers.Go(func() {
			for ; !stop.Load(); time.Sleep(20 * time.Millisecond) {
				room := int(next.Add(1)) % len(written)
				if _, err := h.Put(t.Context(), name(room), "k", 1); err != nil {
					t.Errorf("a write has failed: %v", err)
					return
				}
				written[room].Add(1)
			}
		})
	}
	defer writers.Wait()
	defer stop.Store(true)
	// The times are taken by a process of its own, since this one has thousands of goroutines to run.
	var report bytes.Buffer
	probe := exec.Command(binary, "bench", "put", "--server", strings.Join(others, ","), "--connections", "2",
		"--rate", "20", "--duration", "1h", "--warm-up", "0")
	probe.Stdout = &report
	if err := probe.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = probe.Process.Signal(os.Interrupt)
		_ = probe.Wait()
		t.Log(&report)
	}()
	eventually(t, "writes go on", func() bool { return next.Load() > 50 })
	killed.Store(true)
	death := time.Now()
	lost.kill()
	var back []time.Duration
	for i := range peers {
		eventually(t, "a peer is back", func() bool { return peers[i].back.Load() > death.UnixNano() })
		back = append(back, time.Duration(peers[i].back.Load()-death.UnixNano()))
	}
	stop.Store(true)
	writers.Wait()
	for i := range peers {
		eventually(t, "a peer has seen all", func() bool { return peers[i].version.Load() == written[i/roomSize].Load() })
	}
	slices.Sort(back)
	t.Logf("half of the peers were back after %v, all after %v", back[len(back)/2], back[len(back)-1])
}
