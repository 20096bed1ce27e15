package cluster

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/disk"
	"conclave/internal/memnet"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startWith starts a cluster whose nodes are a millisecond apart, and keep a short log.
func startWith(t *testing.T, configure func(*Config), ids ...string) *group {
	g := startGroup(t, 0)
	for _, id := range ids {
		listener := g.listen("127.0.0.1:0")
		listener.(*memnet.Listener).Delay(time.Millisecond)
		g.nodes[id] = &groupNode{addr: listener.Addr().String(), cfg: g.config(id), net: NewTCP(listener, 0)}
		g.addrs = append(g.addrs, listener.Addr().String())
	}
	for id, node := range g.nodes {
		node.cfg.Join, node.cfg.BootstrapExpect, node.cfg.TrailingLogs = g.addrs, len(ids), 2
		configure(&node.cfg)
		t.Cleanup(func() { g.stop(id) }) // before its directory is closed
		g.open(id)
	}
	g.ready()
	return g
}

func (g *group) writeEntries(t *testing.T, n int) {
	for range n {
		do(t, g.leader(), put("room", "key", "1"))
	}
}

// coldLog has to read each entry from a slow disk before it can delete it.
type coldLog struct{ raft.LogStore }

func (s coldLog) DeleteRange(first, last uint64) error {
	oldest, _ := s.FirstIndex()
	time.Sleep(time.Duration(last+1-max(first, oldest)) * 30 * time.Millisecond)
	return s.LogStore.DeleteRange(first, last)
}

func withColdLog(cfg *Config) { cfg.Log = coldLog{cfg.Log} }

func TestRegression_CompactingAColdLogStopsNoNode(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		g := startWith(t, withColdLog, "n1", "n2", "n3")
		g.writeEntries(t, 400)
		leader := g.leader()
		term := leader.raft.CurrentTerm()
		done := make(chan error, 1)
		go func() { done <- leader.raft.Snapshot().Error() }()
		for ; len(done) == 0; time.Sleep(200 * time.Millisecond) {
			g.writeEntries(t, 1)
			if why := leader.WhyNotReady(); len(why) > 0 || leader.raft.CurrentTerm() != term {
				t.Fatalf("the leader of term %d is in term %d: %v", term, leader.raft.CurrentTerm(), why)
			}
		}
		must(t, <-done)
		if first, _ := leader.cfg.Log.FirstIndex(); first < 400 {
			t.Errorf("the log begins at %d", first)
		}
	})
}

func TestNode_CloseDoesNotWaitForAWholeCompaction(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		g := startWith(t, withColdLog, "n1")
		g.writeEntries(t, 300)
		node := g.leader()
		node.raft.DropLogUpTo(300)
		time.Sleep(time.Second)
		g.stop("n1")
		if first, _ := node.cfg.Log.FirstIndex(); first <= 1 || first > 200 {
			t.Errorf("the log begins at %d, want that one portion is deleted", first)
		}
		g.open("n1")
		g.ready()
	})
}

// mount gives a node its data directory below root.
func mount(t *testing.T, root string, cfg *Config) *disk.Folder {
	d, err := disk.Open(filepath.Join(root, cfg.ID), disk.Options{JournalBytes: 64 << 10})
	must(t, err)
	t.Cleanup(func() { d.Close() })
	cfg.Log, cfg.Stable, cfg.Snapshots = d.Log, d.Stable, d.Snapshots
	return d
}

func onlyMatch(t *testing.T, pattern ...string) string {
	paths, err := filepath.Glob(filepath.Join(pattern...))
	if err != nil || len(paths) != 1 {
		t.Fatalf("%v matches %v, %v", pattern, paths, err)
	}
	return paths[0]
}

func flipBit(t *testing.T, path string) {
	data, err := os.ReadFile(path)
	must(t, err)
	data[len(data)/2] ^= 1
	must(t, os.WriteFile(path, data, 0o600))
}

func TestG1_ADeletedSnapshotIsWrittenAgain(t *testing.T) {
	for _, pattern := range []string{"snapshots", "snapshots/*", "snapshots/*/state.bin"} {
		memnet.Bubble(t, func(t *testing.T) {
			root := t.TempDir()
			var dir *disk.Folder
			g := startWith(t, func(cfg *Config) { dir = mount(t, root, cfg) }, "n1")
			g.writeEntries(t, 5)
			node := g.leader()
			must(t, node.raft.Snapshot().Error())

			synctest.Wait()
			must(t, os.RemoveAll(onlyMatch(t, root, "n1", pattern)))
			time.Sleep(3 * node.cfg.Timeout)
			synctest.Wait() // a check that is due at this instant would write into the directory during its removal
			onlyMatch(t, root, "n1", "snapshots/*/state.bin")

			must(t, os.RemoveAll(onlyMatch(t, root, "n1", pattern))) // just before a restart
			time.Sleep(time.Millisecond)                             // a snapshot's name has its time
			g.stop("n1")
			must(t, dir.Close())
			mount(t, root, &node.cfg)
			g.open("n1")
			defer g.stop("n1")
			if node.View().Session("room") == nil {
				t.Errorf("without %s, the room is lost", pattern)
			}
		})
	}
}

func TestG15_ALeaderWithADamagedSnapshotReplacesAFollower(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		root := t.TempDir()
		g := startWith(t, func(cfg *Config) { mount(t, root, cfg) }, "n1", "n2", "n3")
		g.writeEntries(t, 5)
		leader, follower := g.leader(), g.follower()
		must(t, leader.raft.Snapshot().Error())
		flipBit(t, onlyMatch(t, root, leader.ID(), "snapshots/*/state.bin"))

		id := follower.ID()
		g.stop(id)
		replacement := g.newcomer(id, follower.addr)
		g.open(id)
		eventually(t, "the new node has the room", func() bool { return replacement.View().Session("room") != nil })
		if g.leader() != leader {
			t.Error("the leader has changed")
		}
	})
}

// Raft takes no snapshot before it has applied an entry, which needs a quorum.
func TestRegression_ARestartedNodeRewritesItsSnapshotWithoutAQuorum(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		root := t.TempDir()
		g := startWith(t, func(cfg *Config) { mount(t, root, cfg) }, "n1", "n2", "n3")
		g.writeEntries(t, 5)
		id := g.leader().ID()
		must(t, g.leader().raft.Snapshot().Error())
		for id := range g.nodes {
			g.stop(id)
		}
		g.open(id)
		synctest.Wait()
		must(t, os.RemoveAll(onlyMatch(t, root, id, "snapshots/*")))
		time.Sleep(3 * g.nodes[id].cfg.Timeout)
		onlyMatch(t, root, id, "snapshots/*/state.bin")
		g.stop(id)
		for id := range g.nodes {
			g.open(id)
		}
		g.ready()
		if g.nodes[id].View().Session("room") == nil {
			t.Error("the room is lost")
		}
	})
}

// Raft chooses the snapshots to delete by their metadata. With an empty id, it would delete all of them.
func TestRegression_DamagedMetadataDeleteNoNewSnapshot(t *testing.T) {
	for intact, damaged := range map[string]string{`"ID"`: `"IE"`, `"Term":`: `"Term":9`, `{`: `z`} {
		t.Run(damaged, func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				root := t.TempDir()
				g := startWith(t, func(cfg *Config) { mount(t, root, cfg) }, "n1")
				node := g.leader()
				for range 3 {
					g.writeEntries(t, 1)
					must(t, node.raft.Snapshot().Error())
					metas, err := node.cfg.Snapshots.List()
					if len(metas) == 0 {
						t.Fatalf("the new snapshot is gone: %v", err)
					}
					path := filepath.Join(root, "n1", "snapshots", metas[0].ID, "meta.json")
					text, err := os.ReadFile(path)
					must(t, err)
					must(t, os.WriteFile(path, bytes.Replace(text, []byte(intact), []byte(damaged), 1), 0o600))
				}
				if all, _ := os.ReadDir(filepath.Join(root, "n1", "snapshots")); len(all) != 2 {
					t.Errorf("got %d snapshots, want 2", len(all))
				}
			})
		})
	}
}

func TestRegression_ASingleServerRewritesADamagedSnapshotWhenItStops(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		root := t.TempDir()
		var dir *disk.Folder
		g := startWith(t, func(cfg *Config) { dir = mount(t, root, cfg) }, "n1")
		g.writeEntries(t, 5)
		must(t, g.leader().raft.Snapshot().Error())
		flipBit(t, onlyMatch(t, root, "n1", "snapshots/*/state.bin"))
		time.Sleep(time.Millisecond) // a snapshot's name has its time
		g.stop("n1")
		must(t, dir.Close())
		mount(t, root, &g.nodes["n1"].cfg)
	})
}
