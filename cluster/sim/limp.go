package sim

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
	"conclave/cluster/disk"
)

// The faults of a node that still responds to heartbeats.
const (
	throttledDisk = "throttled disk"
	crawlingDisk  = "crawling disk"
	wrongMTU      = "large packets lost"
	wrongMTUTo    = "large packets to it lost"
	wrongMTUBoth  = "large packets lost both ways"
	cloned        = "cloned"
)

// mtu is the size of the largest message that passes LoseLarge and LoseLargeTo.
const mtu = 1450

// LimpingStorm is like CompactStorm, but in every other fault a node limps, or a clone of it starts.
func LimpingStorm(seed uint64) (Storm, Options) {
	s, opts := CompactStorm(seed)
	s.Schedule = s.schedule()
	kinds := []string{throttledDisk, crawlingDisk, wrongMTU, wrongMTUTo, wrongMTUBoth, cloned}
	rng := rand.New(rand.NewPCG(seed, 8))
	for i := rng.IntN(2); i < len(s.Schedule); i += 2 {
		if f := &s.Schedule[i]; f.Lasts > 0 { // not the upgrade
			f.Kind = kinds[rng.IntN(len(kinds))]
		}
	}
	return s, opts
}

// Throttle adds a time to each write, until Work.
func (d *Disk) Throttle(by time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.throttle = by
}

// LoseLarge makes the network lose a host's messages above 1,450 bytes, until Heal. As with TCP, such a message blocks
// its connection.
func (n *Network) LoseLarge(name string) { n.Cut(name, "") }

// LoseLargeTo is like LoseLarge, for the messages that are sent to a host.
func (n *Network) LoseLargeTo(name string) { n.Cut("", name) }

// fits waits until a message of that size can travel from one host to another. It returns false if stop closes first.
func (n *Network) fits(from, to *host, size int, stop <-chan struct{}) bool {
	n.mu.Lock()
	healed := cmp.Or(n.cuts[link{from: from.name}], n.cuts[link{to: to.name}])
	n.mu.Unlock()
	return healed == nil || size <= mtu || n.awaitHealing(healed, stop)
}

// awaitHealing waits until a packet that is lost now gets through. It returns false if stop closes first.
func (n *Network) awaitHealing(healed, stop <-chan struct{}) bool {
	sent := time.Now()
	select {
	case <-healed:
		return n.retransmit(sent, stop)
	case <-stop:
	case <-n.done:
	}
	return false
}

// payload returns the bytes of the log entries, or of the snapshot, in a raft request.
func payload(request any) (size int) {
	switch req := request.(type) {
	case *raft.AppendEntriesRequest:
		for _, e := range req.Entries {
			size += len(e.Data)
		}
	case *raft.InstallSnapshotRequest:
		size = int(req.Size)
	}
	return size
}

// cloneConfig returns the configuration of a process on another host that has a copy of a running node's disk.
func (c *Cluster) cloneConfig(i int) cluster.Config {
	s := c.Server(i)
	original := s.Disk.Open()
	original.mu.Lock()
	vol := newVolume(NewDisk(nil, 0, 0), original.content.fork())
	original.mu.Unlock()
	cfg, host := c.config(s, &process{}), s.Name+"-clone"
	cfg.Log, cfg.Stable, cfg.Snapshots = vol, disk.WholeVotes(vol), vol.Snapshots()
	cfg.PeerAddr, cfg.Network, cfg.Logger = host+":7500", c.Net.Host(host, host+":7500"), logger(host)
	return cfg
}

// runClone runs a clone until it stops itself, and returns why it did.
func (c *Cluster) runClone(cfg cluster.Config) error {
	c.t.Helper()
	node, err := cluster.Open(cfg)
	if err != nil {
		c.t.Fatalf("start a clone of %s: %v", cfg.ID, err)
	}
	defer node.Close(context.Background())
	c.Await("the clone of "+cfg.ID+" to stop", func() bool { return node.Excluded() != nil })
	return node.Excluded()
}

func (t *activeFault) loseLargeBothWays() {
	t.Net.LoseLarge(t.name(t.victim))
	t.Net.LoseLargeTo(t.name(t.victim))
}

func (t *activeFault) clone() {
	t.AwaitReady()
	_ = t.runClone(t.cloneConfig(t.victim)) // any reason will do
}
