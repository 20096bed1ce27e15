package sim

import (
	"slices"
	"testing"
	"time"

	"conclave/cluster"
)

func TestG1_ADeletedSnapshotIsWrittenAgainAlthoughAnOlderOneRemains(t *testing.T) {
	opts := ordinary(982)
	opts.Nodes = 1
	opts.Configure = func(cfg *cluster.Config) {
		cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 20, 1, 100*time.Millisecond
	}
	inBubble(t, opts, func(t *testing.T, c *Cluster, h *History) {
		k := c.NewClient(h, "ada")
		for range retained {
			for range 20 {
				k.put("k")
			}
			time.Sleep(time.Second)
		}
		v := c.Server(0).Disk.Open()
		v.mu.Lock()
		deleted := v.content.snapshots[1].meta.Index
		v.content.snapshots = slices.Clone(v.content.snapshots[:1])
		v.mu.Unlock()
		time.Sleep(3 * time.Second)
		if left, _ := v.Snapshots().List(); left[0].Index < deleted {
			t.Fatalf("the newest snapshot ends at %d, but the log relies on one at %d", left[0].Index, deleted)
		}
		c.Kill(0)
		c.Restart(0)
		k.read("k") // the checkers compare it with the last write
	})
}
