package sim

import (
	"crypto/rand"
	"io"
	"time"

	"conclave/cluster"
	"conclave/cluster/disk"
)

// RestoreBackup replaces the cluster by a new one that has the state of a backup. Node 0 is its only member, and the
// others stay down.
func (c *Cluster) RestoreBackup(backup io.Reader) {
	c.t.Helper()
	for i, s := range c.Servers() {
		if s.Node() != nil {
			c.Kill(i)
		}
		c.Wipe(i)
	}
	s := c.Server(0)
	vol := s.Disk.Open()
	stores := cluster.Stores{Log: vol, Stable: disk.WholeVotes(vol), Snapshots: vol.Snapshots()}
	if _, err := cluster.Restore(backup, "", stores, s.Name, time.Now(), rand.Reader); err != nil {
		c.t.Fatalf("restore a backup: %v", err)
	}
	c.Restart(0)
}
