package e2e

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// blockLog makes a full pipe the stdout and stderr of a node's next start.
func blockLog(t *testing.T, n *testNode) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "log")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	pipe, err := syscall.Open(path, syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { syscall.Close(pipe) })
	for err == nil {
		_, err = syscall.Write(pipe, make([]byte, 4096))
	}
	n.within = []string{"sh", "-c", `exec "$@" >"$0" 2>&1`, path}
}

// No node can write its log. One leader's disk is slow, and the next one's hangs.
func TestFaults_ASickLeaderStepsAsideAlthoughItsLogIsBlocked(t *testing.T) {
	tier.Long(t)
	c, disks := prepareCluster(t, 3), map[*testNode]*badDisk{}
	for _, n := range c.nodes {
		mount := filepath.Join(t.TempDir(), "disk")
		disks[n], n.data = mountBad(t, mount, n), filepath.Join(mount, n.id)
		blockLog(t, n)
	}
	c.found("--timeout", "1s", "--disk-limit", "1m")
	var sick, well *testNode
	for cause, sicken := range map[string]func(*badDisk){
		"its disk is slow": func(d *badDisk) { d.delay = 700 * time.Millisecond },
		"its disk hangs":   func(d *badDisk) { d.hang = make(chan struct{}) },
	} {
		if sick, well = c.leader(), c.nodes[0]; well == sick {
			well = c.nodes[1]
		}
		h, began := newHTTP(t, patience, sick.url(), well.url()), time.Now()
		disks[sick].set(func() { sicken(disks[sick]) })
		eventually(t, "another node leads, and says that "+cause, func() bool {
			_, err := h.Put(t.Context(), "demo", "k", time.Now(), client.OpenSession(time.Hour))
			m := well.member(sick.id)
			return err == nil && !m.Leader && !m.Healthy && strings.Contains(m.ReachError, cause)
		})
		t.Logf("%s: %v", cause, time.Since(began))
		disks[sick].heal()
		eventually(t, "it is healthy again", func() bool { return well.member(sick.id).Healthy })
	}
	disks[sick].set(func() { disks[sick].fail["fsync"] = syscall.EIO })
	if _, err := c.http(0).Put(t.Context(), "demo", "k", 1); err != nil {
		t.Fatal(err)
	}
	if failed, stopped := sick.wait(), well.stop(); failed != cli.ExitUnavailable || stopped != 0 {
		t.Errorf("got the exit codes %d after a failure, and %d after a signal", failed, stopped)
	}
}
