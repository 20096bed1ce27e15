package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"conclave/client"
	"conclave/cluster"
	"conclave/cluster/disk"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
	"conclave/internal/tier"
)

// Two of three disks are destroyed while 50 clients write. The third node goes on as a new cluster, and two empty ones
// join it. All that it had is there, all clients go on, and fences are greater than before. An old folder ends its
// node.
func TestRecover_goes_on_with_the_node_that_is_left(t *testing.T) {
	tier.Long(t)
	t.Parallel() // it waits most of the time
	const clients = 50
	c := startCluster(t, 3)
	c.open("load")
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	dialled := c.dial()
	acked, failures := make([]atomic.Int64, clients), make(chan error, clients)
	for i := range clients {
		r, err := dialled.Join(ctx, "load", client.JoinOptions{})
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			for n := 1; ctx.Err() == nil; n++ {
				_, err := r.Put(ctx, fmt.Sprint("client-", i), n)
				switch {
				case err == nil:
					acked[i].Add(1)
				case ctx.Err() == nil && !client.MayHaveApplied(err) && !errors.Is(err, client.ErrUnavailable):
					failures <- fmt.Errorf("client %d: put %d: %w", i, n, err)
					return
				}
			}
		})
	}
	more := func(what string) {
		t.Helper()
		before := make([]int64, clients)
		for i := range acked {
			before[i] = acked[i].Load()
		}
		eventually(t, "all clients write "+what, func() bool {
			select {
			case err := <-failures:
				t.Fatal(err)
			default:
			}
			for i := range acked {
				if acked[i].Load() < before[i]+3 {
					return false
				}
			}
			return true
		})
	}
	lock := func() uint64 {
		t.Helper()
		l, err := c.http(0).Lock(ctx, "load", "stage")
		if err != nil {
			t.Fatal(err)
		}
		return l.Fence()
	}
	w := c.watch("load", 0)
	more("before the loss")
	fence := lock()

	lost, left := c.nodes[:2], c.nodes[2]
	for _, n := range lost {
		n.signal(syscall.SIGKILL)
	}
	for _, n := range lost {
		n.kill()
	}
	if out, err := exec.Command(binary, "recover", "--data", left.data, "--yes").CombinedOutput(); err == nil {
		t.Errorf("recovered while the node runs: %s", out)
	}
	left.stop()
	had := entriesOf(t, left.data)
	if out, err := exec.Command(binary, "recover", "--data", left.data).CombinedOutput(); cli.ExitStatus(err) != cli.ExitUsage || !strings.Contains(string(out), "nothing was changed") {
		t.Errorf("without --yes: %v: %s", err, out)
	} else if !regexp.MustCompile(`ends at term [1-9]\d*, index [1-9]`).Match(out) {
		t.Errorf("the survivors cannot be compared: %s", out)
	}
	out, err := exec.Command(binary, "recover", "--data", left.data, "--yes").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Logf("%s", out)
	left.start()
	left.ready()
	more("with one node")

	lost[0].start() // with its old folder
	if code := lost[0].wait(); code != cli.ExitUsage || !strings.Contains(lost[0].since(), "rename this directory") {
		t.Errorf("a node with its old folder ended with exit code %d:\n%s", code, lost[0].since())
	}
	for _, n := range lost {
		n.wipe()
		n.start()
	}
	for _, n := range lost {
		n.ready()
		eventually(t, n.id+" votes", func() bool { return left.member(n.id).Voter })
	}
	more("with three nodes")
	if after := lock(); after <= fence {
		t.Errorf("fence %d after %d", after, fence)
	}
	eventually(t, "the watcher is told", func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.resets) > 0 })
	stop()
	for key, version := range had {
		e, err := c.http(1).Get(t.Context(), "load", key)
		if err != nil || e.Version < version {
			t.Errorf("%s: version %d before, now %+v, %v", key, version, e, err)
		}
	}
	if len(had) < clients {
		t.Errorf("the node had %d entries", len(had))
	}
}

// entriesOf are the keys in the folder of a stopped node, with their versions.
func entriesOf(t *testing.T, data string) map[string]uint64 {
	t.Helper()
	dir, err := disk.Open(data, disk.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	node, err := cluster.ReadStopped(cluster.Stores{Log: dir.Log, Stable: dir.Stable, Snapshots: dir.Snapshots})
	if err != nil {
		t.Fatal(err)
	}
	versions := map[string]uint64{}
	node.View.Session("load").Entries(fsm.DefaultStore, "", "", func(e *fsm.Entry) bool {
		versions[e.Key] = e.Version
		return true
	})
	return versions
}

func TestRecover_refuses_what_is_no_node(t *testing.T) {
	empty := t.TempDir()
	for _, args := range [][]string{{"recover"}, {"recover", "--data", empty, "--yes"}, {"recover", "--data", empty + "/none", "--yes"}} {
		var out bytes.Buffer
		if code := run(t.Context(), args, nil, &out, &out); code != cli.ExitUsage {
			t.Errorf("%v: exit code %d: %s", args, code, &out)
		}
	}
	if files, err := os.ReadDir(empty); err != nil || len(files) > 0 {
		t.Errorf("it left %v, %v", files, err)
	}
}
