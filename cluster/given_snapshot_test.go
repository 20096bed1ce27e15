package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"conclave/cluster/disk"
	"conclave/internal/memnet"
)

// A follower that was away while the others deleted what it lacks is given a snapshot,
// which leaves a gap in its log; it starts again from what is on its disk, and again.
func TestRegression_ANodeThatWasGivenASnapshotStartsAgain(t *testing.T) {
	memnet.Bubble(t, testRegression_ANodeThatWasGivenASnapshotStartsAgain)
}

func testRegression_ANodeThatWasGivenASnapshotStartsAgain(t *testing.T) {
	g := startGroup(t, 0)
	dirs := map[string]*disk.Folder{}
	root := t.TempDir()
	mount := func(id string) {
		d, err := disk.Open(filepath.Join(root, id), disk.Options{})
		if err != nil {
			t.Fatal(err)
		}
		dirs[id] = d
		cfg := g.config(id)
		cfg.Log, cfg.Stable, cfg.Snapshots, cfg.TrailingLogs = d.Log, d.Stable, d.Snapshots, 5
		cfg.Join, cfg.BootstrapExpect = g.addrs, 3
		g.nodes[id].cfg = cfg
	}
	for i := range 3 {
		id := fmt.Sprint("n", i+1)
		listener := g.listen("127.0.0.1:0")
		g.addrs = append(g.addrs, listener.Addr().String())
		g.nodes[id] = &groupNode{addr: listener.Addr().String(), net: NewTCP(listener, 0)}
	}
	t.Cleanup(func() {
		for id, d := range dirs {
			g.stop(id)
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		}
	})
	for id := range g.nodes {
		mount(id)
	}
	for id := range g.nodes {
		g.open(id)
	}
	g.ready()
	written := 0
	write := func(n int) {
		for range n {
			written++
			do(t, g.leader(), put("room", fmt.Sprint("key-", written), "1"))
		}
	}
	write(20)
	follower := g.follower()
	id := follower.cfg.ID
	g.stop(id)
	write(60)
	for other, n := range g.nodes {
		if other == id {
			continue
		}
		if _, err := n.Read(t.Context()); err != nil { // a snapshot covers only what this node has applied
			t.Fatal(err)
		}
		if err := n.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		if first, err := dirs[other].Log.FirstIndex(); err != nil || first < 60 {
			t.Fatalf("the log of %s begins at %d, %v", other, first, err)
		}
	}
	holds := func() {
		t.Helper()
		eventually(t, "the follower has caught up", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			view, err := g.nodes[id].Read(ctx)
			return err == nil && view.Session("room").Entry("default", fmt.Sprint("key-", written)) != nil
		})
	}
	for range 3 {
		if err := dirs[id].Close(); err != nil {
			t.Fatal(err)
		}
		mount(id)
		g.open(id)
		holds()
		write(5)
		holds()
		metas, err := dirs[id].Snapshots.List()
		if err != nil || len(metas) == 0 || metas[0].Index < 60 {
			t.Errorf("the follower's snapshots are %v, %v: it was given none", metas, err)
		}
		g.stop(id)
	}
}
