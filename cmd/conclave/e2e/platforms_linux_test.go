package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

// One node is an ARM64 binary under emulation. Later it and a native node take over each other's data directories.
func TestServe_an_ARM64_node_agrees_with_native_ones(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	emulator, err := exec.LookPath("qemu-aarch64-static")
	if err != nil {
		t.Skip("this test needs qemu-aarch64-static: run .ci/toolchains arm64")
	}
	program := filepath.Join(t.TempDir(), "conclave")
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags", "-X main.version=e2e", "-o", program, "..")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOARCH=arm64")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c := prepareCluster(t, 3)
	c.nodes[0].within, c.nodes[0].program = []string{emulator}, program
	c.found("--timeout", "3s", "--deadline", "9s", "--compare-interval", "1s",
		"--snapshot-threshold", "20", "--trailing-logs", "5")
	h, sum := c.http(0), 0
	for round, arm := range c.nodes[:2] {
		if round > 0 {
			for _, n := range c.nodes {
				n.stop()
				n.within, n.program = nil, ""
			}
			arm.within, arm.program = []string{emulator}, program
			for _, n := range c.nodes {
				n.start()
			}
		}
		for _, leader := range []*testNode{arm, c.nodes[2]} {
			eventually(t, leader.id+" leads", func() bool {
				return c.leader() == leader || h.Transfer(t.Context(), leader.id) == nil && c.leader() == leader
			})
			sum = addUnderLocks(t, h, sum)
		}
		applied := metricOf(c.leader(), "conclave_raft_applied_index")
		for _, n := range c.nodes {
			eventually(t, n.id+" has a snapshot, and the same state as the others", func() bool {
				_, err := h.Put(t.Context(), "platforms", "tick", 1)
				return err == nil && metricOf(n, "conclave_snapshots_bytes") > 0 &&
					metricOf(n, "conclave_state_agreed_index") >= applied
			})
			if differed := metricOf(n, "conclave_state_divergence_total"); differed != 0 {
				t.Errorf("the state of %s has differed %v times", n.id, differed)
			}
		}
	}
}

// addUnderLocks adds to an integer and a fraction, and lets an entry expire. It returns the integer.
func addUnderLocks(t *testing.T, h *client.HTTP, sum int) int {
	ctx := t.Context()
	for range 10 {
		lock, err := h.Lock(ctx, "platforms", "whole", client.OpenLasting())
		if err != nil {
			t.Fatal(err)
		}
		sum++
		whole, err := h.Add(ctx, "platforms", "whole", 1, client.Under(lock))
		if err != nil || string(whole.Value) != fmt.Sprint(sum) {
			t.Fatalf("got %v, want %d: %v", whole, sum, err)
		}
		_, err = h.Add(ctx, "platforms", "fraction", 1/float64(sum+2))
		if err = errors.Join(err, lock.Unlock(ctx)); err != nil {
			t.Fatal(err)
		}
	}
	for key, ttl := range map[string]time.Duration{"brief": time.Second, "long": time.Hour} {
		if _, err := h.Put(ctx, "platforms", key, sum, client.TTL(ttl)); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "an entry expires", func() bool {
		_, err := h.Get(ctx, "platforms", "brief")
		return errors.Is(err, client.ErrNotFound)
	})
	return sum
}
