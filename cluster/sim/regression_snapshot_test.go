package sim

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/tier"
)

// What a snapshot leaves behind in a node that runs when its leader installs it.

// shortLogs has nodes take snapshots soon and keep few entries behind them.
func shortLogs(cfg *cluster.Config) {
	cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 60, 40, 2*time.Second
}

// logOf is what a node has on its disk: its newest snapshot's index, and its log's ends.
func (c *Cluster) logOf(i int) (snapshot, first, last uint64) {
	c.t.Helper()
	vol := c.Server(i).Disk.Open()
	metas, err := vol.Snapshots().List()
	if err != nil {
		c.t.Fatal(err)
	}
	if len(metas) > 0 {
		snapshot = metas[0].Index
	}
	first, _ = vol.FirstIndex()
	last, _ = vol.LastIndex()
	return snapshot, first, last
}

// lead has a node lead.
func (c *Cluster) lead(i int) {
	c.t.Helper()
	name := c.Server(i).Name
	c.Await(name+" to lead", func() bool {
		leader := c.Leader()
		if leader != i {
			_ = c.Node(leader).Transfer(c.t.Context(), name) // refused while it lacks entries
		}
		return leader == i
	})
}

// outrun writes until the others have deleted the log entries that a node lacks.
func (c *Cluster) outrun(i int, k *Client) {
	c.t.Helper()
	_, _, last := c.logOf(i)
	c.Await("the others' logs to begin later", func() bool {
		for range 30 {
			k.put("k")
		}
		time.Sleep(5 * time.Second)
		for _, s := range c.Servers() {
			if _, first, _ := c.logOf(s.number()); s.number() != i && first <= last+1 {
				return false
			}
		}
		return true
	})
}

// hookedLog calls a function before a new leader's first entry is written, and one before entries are deleted.
type hookedLog struct {
	raft.LogStore
	elected, deleting func()
}

func (l *hookedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l *hookedLog) StoreLogs(entries []*raft.Log) error {
	if l.elected != nil && entries[0].Type == raft.LogNoop {
		l.elected()
	}
	return l.LogStore.StoreLogs(entries)
}

func (l *hookedLog) DeleteRange(first, last uint64) error {
	if l.deleting != nil {
		l.deleting()
	}
	return l.LogStore.DeleteRange(first, last)
}

// TestRegression_AnUncommittedEntryBelowASnapshot: a leader that is cut off writes an entry that
// nobody else gets, and is given a snapshot later. It leads again, and a node joins: that node is
// not sent the entry. Nor is it if the old leader dies when the snapshot is on its disk and the entry
// is not deleted yet.
func TestRegression_AnUncommittedEntryBelowASnapshot(t *testing.T) {
	tier.Long(t)
	t.Run("the node runs on", func(t *testing.T) { uncommittedBelowASnapshot(t, false) })
	t.Run("the node dies before it is deleted", func(t *testing.T) { uncommittedBelowASnapshot(t, true) })
}

func uncommittedBelowASnapshot(t *testing.T, dies bool) {
	const old = 2
	var armed, died atomic.Bool
	var c *Cluster
	opts := ordinary(901)
	opts.Configure = func(cfg *cluster.Config) {
		shortLogs(cfg)
		if cfg.ID == "n3" {
			cfg.Log = &hookedLog{LogStore: cfg.Log, deleting: func() {
				if armed.CompareAndSwap(true, false) {
					c.Kill(old)
					died.Store(true)
				}
			}}
		}
	}
	inBubble(t, opts, func(t *testing.T, started *Cluster, h *History) {
		c = started
		k := c.NewClient(h, "ada").On(0)
		k.put("k")
		c.lead(old)
		// Raft sends 16 entries at a time: the next one ends a request.
		for last := uint64(0); last%16 != 15; _, _, last = c.logOf(old) {
			k.put("k")
			time.Sleep(50 * time.Millisecond)
		}
		c.Isolate(old)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		put := fsm.Operation{Kind: fsm.OpPut, Key: "lost", Value: []byte("1")}
		if _, err := c.Node(old).Do(ctx, single(hall, put)); err == nil {
			t.Fatal("a leader without followers has committed a write")
		}
		c.Kill(old) // or it would be sent what the others wrote first
		c.outrun(old, k)
		c.Net.Heal()
		armed.Store(dies)
		c.Restart(old)
		if dies {
			c.Await("n3 to die", died.Load)
			if snapshot, first, last := c.logOf(old); snapshot <= last || first != 1 {
				t.Fatalf("n3 has a snapshot of %d and a log from %d to %d: the test shows nothing", snapshot, first, last)
			}
			c.Restart(old)
		}
		c.lead(old)
		joined := c.Add()
		var seen atomic.Bool
		c.Node(joined).Observe(func(p *fsm.Published) {
			if s := p.View.Session(hall); s != nil && s.Entry(store, "lost") != nil {
				seen.Store(true)
			}
		})
		name := c.Server(joined).Name
		if err := c.Node(old).AddMember(t.Context(), name, c.Net.Addr(name), false, 0); err != nil {
			t.Fatal(err)
		}
		c.AwaitVoter(joined)
		if seen.Load() {
			t.Error("the new node has applied a write that was never committed")
		}
	})
}

// TestRegression_AnUncommittedConfigurationBelowASnapshot: the same with a change of the
// membership. When that node leads again, its status has the index of the configuration in force,
// so that changes which name it are made.
func TestRegression_AnUncommittedConfigurationBelowASnapshot(t *testing.T) {
	opts := ordinary(902)
	opts.Configure = shortLogs
	inBubble(t, opts, func(t *testing.T, c *Cluster, h *History) {
		const old = 2
		k := c.NewClient(h, "ada").On(0)
		k.put("k")
		c.lead(old)
		time.Sleep(5 * time.Second) // it has heard of all members
		c.Isolate(old)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		before := c.Node(old).OwnStatus().ConfigIndex
		err := c.Node(old).RemoveMember(ctx, "n2", true, 0)
		if err == nil || c.Node(old).OwnStatus().ConfigIndex == before {
			t.Fatalf("a leader without followers is to begin a change of the membership: %v", err)
		}
		c.Kill(old) // or it would be sent what the others wrote first
		c.outrun(old, k)
		c.Net.Heal()
		c.Restart(old)
		c.lead(old)
		want := c.Node(0).OwnStatus().ConfigIndex
		got := c.Node(old).OwnStatus().ConfigIndex
		if got != want {
			t.Errorf("the configuration's index is %d, at another node %d", got, want)
		}
		if err := c.Node(old).Demote(t.Context(), "n2", got); err != nil {
			t.Errorf("a change that names the index of the status: %v", err)
		}
	})
}

// TestRegression_AnEntryAfterASnapshotThatIsReplaced: a node was given a snapshot with which its
// leader's log ends, is elected, and is cut off with its first entry. Its next leader has another
// entry in that place. Raft would ask what came before: that is in the snapshot only.
func TestRegression_AnEntryAfterASnapshotThatIsReplaced(t *testing.T) {
	var armed atomic.Bool
	var c *Cluster
	opts := ordinary(903)
	opts.Configure = func(cfg *cluster.Config) {
		shortLogs(cfg)
		cfg.CompareInterval = -1 // nothing is logged while nobody writes
		if cfg.ID == "n3" {
			cfg.Log = &hookedLog{LogStore: cfg.Log, elected: func() {
				if armed.CompareAndSwap(true, false) {
					c.Isolate(2)
				}
			}}
		}
	}
	inBubble(t, opts, func(t *testing.T, started *Cluster, h *History) {
		c = started
		k := c.NewClient(h, "ada").On(0)
		k.put("k")
		c.lead(0)
		c.Isolate(2)
		c.outrunExactly(2, k)
		c.Net.Heal()
		_, _, last := c.logOf(0)
		c.Await("n3 to have everything", func() bool { return c.Node(2).View().Index() >= last })
		if snapshot, _, end := c.logOf(2); snapshot != last || end >= last {
			t.Fatalf("n3 has a snapshot of %d and a log up to %d, want only the snapshot of %d", snapshot, end, last)
		}
		armed.Store(true)
		c.Await("n3 to be elected and cut off", func() bool {
			_ = c.Node(0).Transfer(t.Context(), "n3") // refused until n3 has reported its progress
			return !armed.Load()
		})
		time.Sleep(5 * time.Second)
		c.Net.Heal()
		k.put("after")
		time.Sleep(10 * time.Second)
		if entry(c.Node(2), "after") == "" {
			t.Fatal("the node does not catch up")
		}
	})
}

// outrunExactly is outrun; n1's log ends with its newest snapshot then.
func (c *Cluster) outrunExactly(i int, k *Client) {
	c.t.Helper()
	time.Sleep(15 * time.Second) // until n1's pipeline has timed out: its entries would arrive late, and spare the snapshot
	c.outrun(i, k)
	key := "k"
	c.Await("n1's snapshot to be of its whole log", func() bool {
		key += "+" // the history knows each key in only one session
		for range 70 {
			k.put(key)
		}
		k.Do(&fsm.Command{Kind: fsm.CommandEnd, Room: hall}) // while a session has a deadline, the leader logs the time
		time.Sleep(5 * time.Second)
		snapshot, _, last := c.logOf(0)
		return snapshot == last
	})
}

// lateSnapshots has the first snapshot that a node takes itself be long on its way to the disk.
type lateSnapshots struct {
	raft.SnapshotStore
	first *atomic.Bool
	begun chan struct{}
	end   chan struct{}
}

type lateSink struct {
	raft.SnapshotSink
	end chan struct{}
}

func (s *lateSnapshots) Create(
	version raft.SnapshotVersion, index, term uint64, config raft.Configuration, configIndex uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, config, configIndex, t)
	if err == nil && s.first.CompareAndSwap(true, false) {
		close(s.begun)
		return &lateSink{sink, s.end}, nil
	}
	return sink, err
}

func (s *lateSink) Close() error {
	<-s.end
	return s.SnapshotSink.Close()
}

// TestRegression_ASnapshotThatEndsAfterTheLeaders: while a node writes a snapshot of its own, its
// leader gives it a newer one. The older ends last. The node goes on, and brings others up to date
// when it leads.
func TestRegression_ASnapshotThatEndsAfterTheLeaders(t *testing.T) {
	var begun, end chan struct{}
	opts := ordinary(904)
	opts.Configure = func(cfg *cluster.Config) {
		shortLogs(cfg)
		cfg.CompareInterval = -1
		if cfg.ID != "n3" { // so n3 takes no other snapshot, which would hide what the first has done
			cfg.SnapshotThreshold, cfg.TrailingLogs = 25, 5
		} else {
			first := new(atomic.Bool)
			first.Store(true)
			cfg.Snapshots = &lateSnapshots{cfg.Snapshots, first, begun, end}
		}
	}
	channels := func() { begun, end = make(chan struct{}), make(chan struct{}) }
	inBubbleMade(t, opts, channels, func(t *testing.T, c *Cluster, h *History) {
		k := c.NewClient(h, "ada").On(0)
		k.put("k")
		c.lead(0)
		for range 70 {
			k.put("k")
		}
		<-begun
		c.Isolate(2)
		c.outrunExactly(2, k)
		c.Net.Heal()
		_, _, last := c.logOf(0)
		c.Await("n3 to have everything", func() bool { return c.Node(2).View().Index() >= last })
		close(end)
		time.Sleep(time.Second)
		k.put("after")
		time.Sleep(10 * time.Second)
		if entry(c.Node(2), "after") == "" {
			t.Fatal("the node does not catch up")
		}
		c.lead(2)
		joined := c.Add()
		name := c.Server(joined).Name
		if err := c.Node(2).AddMember(t.Context(), name, c.Net.Addr(name), false, 0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		if entry(c.Node(joined), "after") == "" {
			t.Error("a node that joins while it leads does not catch up")
		}
	})
}
