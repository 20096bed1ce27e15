package e2e

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// attackers is a process with the hostile clients of one load.
type attackers struct {
	cmd     *exec.Cmd
	goOn    io.Closer // the load ends when this is closed
	rounds  atomic.Int64
	ended   chan struct{}
	summary string // when it has ended
}

// attack starts a load in a process of its own. It has the lowest priority, because real hostile clients use the
// processors of other machines.
func attack(t *testing.T, c *testCluster, load, room string) *attackers {
	t.Helper()
	var nodes []string
	for _, n := range c.nodes {
		nodes = append(nodes, n.http)
	}
	h := &attackers{ended: make(chan struct{})}
	h.cmd = exec.Command("nice", "-n", "19", os.Args[0], "-test.run=^TestHostileClients$", "-test.timeout=5m")
	h.cmd.Env = append(os.Environ(), "HOSTILE="+load, "HOSTILE_ROOM="+room, "HOSTILE_NODES="+strings.Join(nodes, ","))
	h.cmd.SysProcAttr = cli.ChildAttr()
	stdin, err := h.cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := h.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	h.goOn, h.cmd.Stderr = stdin, os.Stderr
	if err := h.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(h.ended)
		var text strings.Builder
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			if n, err := strconv.ParseInt(lines.Text(), 10, 64); err == nil {
				h.rounds.Store(n)
			} else {
				fmt.Fprintln(&text, lines.Text())
			}
		}
		h.summary = strings.TrimSuffix(text.String(), "PASS\n")
		if err := h.cmd.Wait(); err != nil {
			t.Errorf("the load %q: %v\n%s", load, err, h.summary)
		}
	}()
	return h
}

// end ends the load and its process.
func (h *attackers) end() {
	h.goOn.Close()
	<-h.ended
}

func (h *attackers) over() bool {
	select {
	case <-h.ended:
		return true
	default:
		return false
	}
}

// TestHostileClients is the process of attack. It prints how many rounds it has made, until its input ends.
func TestHostileClients(t *testing.T) {
	tier.Long(t)
	load := os.Getenv("HOSTILE")
	if load == "" {
		t.Skip("TestG12_faults_of_hostile_clients starts it")
	}
	c := &testCluster{t: t}
	for _, addr := range strings.Split(os.Getenv("HOSTILE_NODES"), ",") {
		c.nodes = append(c.nodes, &testNode{t: t, http: addr})
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	h := &hostility{t: t, c: c, ctx: ctx, from: hostileAddr, room: os.Getenv("HOSTILE_ROOM")}
	for _, kind := range slices.Concat(hostile, hostileBackends) {
		if kind.name == load {
			h.done.Go(func() { kind.load(h) })
		}
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	for ctx.Err() == nil {
		fmt.Println(h.rounds.Load())
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
		}
	}
	h.close()
	fmt.Println(h)
	if other := h.other.Load(); other != nil {
		t.Errorf("the load is not what it should be: a hostile client was answered %s", *other)
	}
}
