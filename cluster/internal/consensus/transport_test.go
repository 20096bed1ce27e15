package consensus

import (
	"cmp"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/cluster/disk"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// trio is three plain raft nodes over the TCP network, each with a trivial FSM.
type trio struct {
	t     testing.TB
	nodes []*plainNode
}

type plainNode struct {
	*endpoint
	trans *transport
	raft  *raft.Raft
	fsm   *countingFSM
}

// countingFSM remembers the newest index it applied, and tells a transport.
type countingFSM struct {
	committed func(index, term uint64)

	mu      sync.Mutex
	applied uint64
	at      time.Time // when that was
	changed chan struct{}
}

func (f *countingFSM) Apply(l *raft.Log) any {
	f.mu.Lock()
	f.applied, f.at = l.Index, time.Now()
	close(f.changed)
	f.changed = make(chan struct{})
	f.mu.Unlock()
	f.committed(l.Index, l.Term)
	return nil
}

func (f *countingFSM) Snapshot() (raft.FSMSnapshot, error) {
	return nil, errors.New("not in this test")
}
func (f *countingFSM) Restore(io.ReadCloser) error { return errors.New("not in this test") }

// wait returns once the FSM has applied index; it fails the test after the deadline.
func (f *countingFSM) wait(t testing.TB, index uint64, deadline time.Duration) {
	t.Helper()
	timeout := time.After(deadline)
	for {
		f.mu.Lock()
		applied, changed := f.applied, f.changed
		f.mu.Unlock()
		if applied >= index {
			return
		}
		select {
		case <-changed:
		case <-timeout:
			t.Fatalf("applied %d after %s, want %d", applied, deadline, index)
		}
	}
}

// trioConfig is what a test may want otherwise.
type trioConfig struct {
	plain         bool          // without notices
	timeout       time.Duration // heartbeat and the like; 0 means 1 s
	commitTimeout time.Duration // 0 means 10 s, so that no commit index travels by itself
	stores        func(i int) (raft.LogStore, raft.StableStore)
}

// newTrio starts three nodes.
func newTrio(t testing.TB, cfg trioConfig) *trio {
	t.Helper()
	cfg.timeout = cmp.Or(cfg.timeout, time.Second)
	cfg.commitTimeout = cmp.Or(cfg.commitTimeout, 10*time.Second)
	if cfg.stores == nil {
		cfg.stores = func(int) (raft.LogStore, raft.StableStore) {
			s := raft.NewInmemStore()
			return s, s
		}
	}
	c := &trio{t: t}
	var members []raft.Server
	for i, name := range []string{"n1", "n2", "n3"} {
		n := &plainNode{endpoint: newEndpoint(t, raft.ServerID(name+".d"+name), 0)}
		members = append(members, raft.Server{ID: n.id, Address: raft.ServerAddress(n.at)})
		var err error
		if n.trans, err = newTransport(n.inner, n.id, t.TempDir(),
			slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		n.fsm = &countingFSM{committed: func(uint64, uint64) {}, changed: make(chan struct{})}
		if !cfg.plain {
			n.fsm.committed = n.trans.committed
		}
		config := raft.DefaultConfig()
		config.LocalID = n.id
		config.Logger = hclog.NewNullLogger()
		config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = cfg.timeout, cfg.timeout, cfg.timeout
		config.CommitTimeout = cfg.commitTimeout
		log, stable := cfg.stores(i)
		n.raft, err = raft.NewRaft(config, n.fsm, log, stable, raft.NewInmemSnapshotStore(), n.trans)
		if err != nil {
			t.Fatal(err)
		}
		n.trans.serve(n.raft)
		t.Cleanup(func() { n.raft.Shutdown().Error() })
		c.nodes = append(c.nodes, n)
	}
	for _, n := range c.nodes {
		for _, m := range members {
			n.addrs.Store(m.ID, string(m.Address))
		}
		if err := n.raft.BootstrapCluster(raft.Configuration{Servers: members}).Error(); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// leader waits for a node, other than those excluded, that leads and that every
// other node left knows.
func (c *trio) leader(except ...*plainNode) *plainNode {
	c.t.Helper()
	var leader *plainNode
	pollUntil(c.t, "one leader known to all", func() bool {
		leader = nil
		for _, n := range c.nodes {
			if n.raft.State() == raft.Leader && !slices.Contains(except, n) {
				leader = n
			}
		}
		if leader == nil {
			return false
		}
		for _, n := range c.nodes {
			if _, id := n.raft.LeaderWithID(); id != leader.id && !slices.Contains(except, n) {
				return false
			}
		}
		return true
	})
	return leader
}

// pollUntil polls a condition with a generous deadline.
func pollUntil(t testing.TB, what string, ok func() bool) {
	t.Helper()
	deadline := time.Now().Add(30 * time.Second)
	for !ok() {
		if time.Now().After(deadline) {
			t.Fatalf("never: %s", what)
		}
		time.Sleep(2 * time.Millisecond) // between two looks
	}
}

func TestTransport_FollowersApplyAtOnceThoughRaftWouldWait(t *testing.T) {
	c := newTrio(t, trioConfig{})
	leader := c.leader()
	for range 50 {
		f := leader.raft.Apply([]byte("x"), 5*time.Second)
		if err := f.Error(); err != nil {
			t.Fatal(err)
		}
		for _, n := range c.nodes {
			// Raft itself would tell between 10 and 20 s later.
			n.fsm.wait(t, f.Index(), 8*time.Second)
		}
	}
}

func TestTransport_LeadershipTransfers(t *testing.T) {
	c := newTrio(t, trioConfig{})
	for range 3 {
		old := c.leader()
		before := old.raft.CurrentTerm()
		to := c.nodes[0]
		if to == old {
			to = c.nodes[1]
		}
		server := raft.Server{ID: to.id, Address: raft.ServerAddress(to.id)}
		if old.trans.notifier.match(server.ID, before) > old.raft.LastIndex() || old.trans.notifier.match(server.ID, before-1) > 0 {
			t.Fatal("a server has what there is not")
		}
		pollUntil(t, "it has everything", func() bool { return old.trans.notifier.match(server.ID, before) == old.raft.LastIndex() })
		if err := old.trans.handOver(t.Context(), server); err != nil {
			t.Fatal(err)
		}
		pollUntil(t, "another leads", func() bool { return old.raft.State() != raft.Leader })
		next := c.leader()
		if next != to || next.raft.CurrentTerm() <= before {
			t.Fatalf("leader is %s in term %d, was %s in term %d", next.id, next.raft.CurrentTerm(), old.id, before)
		}
		f := next.raft.Apply([]byte("x"), 5*time.Second)
		if err := f.Error(); err != nil {
			t.Fatal(err)
		}
		for _, n := range c.nodes {
			n.fsm.wait(t, f.Index(), 8*time.Second)
		}
	}
	old := c.leader()
	old.trans.Close()
	if err := old.trans.handOver(t.Context(),
		raft.Server{ID: c.nodes[0].id}); !errors.Is(err, raft.ErrTransportShutdown) {
		t.Errorf("asked over a transport that is closed: %v", err)
	}
}

func TestTransport_PeersAreKnownByServerID(t *testing.T) {
	c := newTrio(t, trioConfig{})
	leader := c.leader()
	want := raft.ServerAddress(leader.id)
	for _, n := range c.nodes {
		if addr, _ := n.raft.LeaderWithID(); addr != want {
			t.Errorf("%s calls the leader's address %q, want %q", n.id, addr, want)
		}
	}
	if got := leader.trans.DecodePeer(leader.trans.EncodePeer("n7.x", "10.0.0.7:1")); got != "n7.x" {
		t.Errorf("peer decoded as %q", got)
	}
}

// A node that was cut off and comes back asks for pre-votes only, so the term
// stays and the leader too.
func TestTransport_PreVoteIsActive(t *testing.T) {
	c := newTrio(t, trioConfig{timeout: 300 * time.Millisecond})
	leader := c.leader()
	term := leader.raft.CurrentTerm()
	var cut *plainNode
	for _, n := range c.nodes {
		if n != leader {
			cut = n
		}
	}
	asked := make(chan raft.Observation, 64)
	leader.raft.RegisterObserver(raft.NewObserver(asked, false, func(o *raft.Observation) bool {
		_, pre := o.Data.(raft.RequestPreVoteRequest)
		vote, real := o.Data.(raft.RequestVoteRequest)
		return pre || real && vote.Term > term // a request of the first election may still arrive
	}))
	// The leader's requests no longer arrive, the other's own still do.
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	leader.addrs.Store(cut.id, closed.Addr().String())
	pollUntil(t, "the cut off node asks for a vote", func() bool {
		leader.inner.(interface{ CloseStreams() }).CloseStreams()
		select {
		case o := <-asked:
			if _, ok := o.Data.(raft.RequestPreVoteRequest); !ok {
				t.Fatalf("the cut off node sent %T first, want a pre-vote", o.Data)
			}
			return true
		default:
			return false
		}
	})
	leader.addrs.Store(cut.id, cut.at)
	pollUntil(t, "the node follows again", func() bool {
		_, id := cut.raft.LeaderWithID()
		return id == leader.id
	})
	if now := leader.raft.CurrentTerm(); now != term || leader.raft.State() != raft.Leader {
		t.Errorf("term %d %v, was %d and leader", now, leader.raft.State(), term)
	}
}

// stalledLog is a log whose writes wait while a test holds the lock.
type stalledLog struct {
	*raft.InmemStore
	disk    sync.RWMutex
	written atomic.Int64 // the size of the last entry of the latest write
}

func (s *stalledLog) StoreLogs(logs []*raft.Log) error {
	s.written.Store(int64(len(logs[len(logs)-1].Data)))
	s.disk.RLock()
	defer s.disk.RUnlock()
	return s.InmemStore.StoreLogs(logs)
}

// TestTransport_HeartbeatsOfABusyRaft: while raft waits for the disk, the heartbeats of the leader that it follows are
// answered, and nothing else. A request that waited for a timeout is refused.
func TestTransport_HeartbeatsOfABusyRaft(t *testing.T) {
	logs := make([]stalledLog, 3)
	c := newTrio(t, trioConfig{timeout: 300 * time.Millisecond, stores: func(i int) (raft.LogStore, raft.StableStore) {
		logs[i].InmemStore = raft.NewInmemStore()
		return &logs[i], raft.NewInmemStore()
	}})
	leader := c.leader()
	i := (slices.Index(c.nodes, leader) + 1) % 3
	busy, other := c.nodes[i], c.nodes[(i+1)%3]
	if err := leader.raft.Apply([]byte("before"), 0).Error(); err != nil {
		t.Fatal(err)
	}
	pollUntil(t, "all have it", func() bool {
		return busy.raft.LastIndex() == leader.raft.LastIndex() && other.raft.LastIndex() == leader.raft.LastIndex()
	})
	term := leader.raft.CurrentTerm()
	ask := func(from *plainNode, term, prev uint64) bool {
		req := &raft.AppendEntriesRequest{
			RPCHeader: from.trans.header(), Term: term, PrevLogEntry: prev, PrevLogTerm: term,
		}
		var answer raft.AppendEntriesResponse
		err := from.inner.AppendEntries(busy.id, "", req, &answer)
		return err == nil && answer.Success && answer.Term == term
	}
	entry := make([]byte, 1234)
	for j, n := range c.nodes {
		if n != leader {
			logs[j].disk.Lock()
			defer logs[j].disk.Unlock()
		}
	}
	leader.raft.Apply(entry, 0)
	pollUntil(t, "both rafts wait for their disks", func() bool {
		return logs[i].written.Load() == 1234 && logs[(i+1)%3].written.Load() == 1234
	})
	for _, r := range []struct {
		name       string
		from       *plainNode
		term, prev uint64
		want       bool
	}{
		{"a heartbeat", leader, term, 0, true},
		{"a question for an entry", leader, term, leader.raft.LastIndex(), false},
		{"a question for a committed entry", leader, term, 1, false},
		{"of a later term", leader, term + 1, 0, false},
		{"of an earlier term", leader, term - 1, 0, false},
		{"of a node that it does not follow", other, term, 0, false},
	} {
		if got := ask(r.from, r.term, r.prev); got != r.want {
			t.Errorf("%s: answered %v, want %v", r.name, got, r.want)
		}
	}
}

func TestTransport_CampaignAsksBeforeEachAttempt(t *testing.T) {
	_, inner := raft.NewInmemTransport("")
	trans, err := newTransport(inner, "a.1", "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer trans.Close()
	asked := 0
	if trans.campaign(func() bool { asked++; return asked < 3 }) { // nobody takes it: raft is busy
		t.Error("stood for election though it may not")
	}
	if asked != 3 {
		t.Errorf("asked %d times, want 3", asked)
	}
	took := make(chan raft.RPC)
	go func() { took <- <-trans.Consumer() }()
	if !trans.campaign(func() bool { return true }) {
		t.Error("did not stand for election")
	}
	if rpc := <-took; rpc.Command.(*raft.TimeoutNowRequest).ProtocolVersion != raft.ProtocolVersionMax {
		t.Errorf("raft would not understand %+v", rpc.Command)
	}
}

func onDisk(b *testing.B) func(int) (raft.LogStore, raft.StableStore) {
	return func(int) (raft.LogStore, raft.StableStore) {
		d, err := disk.Open(b.TempDir(), disk.Options{})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { d.Close() })
		return d.Log, d.Stable
	}
}

// BenchmarkTransport commits one entry after the other and measures how much
// later than the leader its followers apply.
func BenchmarkTransport(b *testing.B) {
	for _, c := range []struct {
		name string
		cfg  func(*testing.B) trioConfig
	}{
		{"notice/memory", func(*testing.B) trioConfig { return trioConfig{} }},
		{"notice/bolt", func(b *testing.B) trioConfig { return trioConfig{stores: onDisk(b)} }},
		{"raft50ms/bolt", func(b *testing.B) trioConfig {
			return trioConfig{plain: true, commitTimeout: 50 * time.Millisecond, stores: onDisk(b)}
		}},
	} {
		b.Run(c.name, func(b *testing.B) { benchmarkTrio(b, newTrio(b, c.cfg(b))) })
	}
}

func benchmarkTrio(b *testing.B, c *trio) {
	leader := c.leader()
	entry := make([]byte, 256)
	var apply, delay []time.Duration
	for b.Loop() {
		start := time.Now()
		f := leader.raft.Apply(entry, 5*time.Second)
		if err := f.Error(); err != nil {
			b.Fatal(err)
		}
		apply = append(apply, time.Since(start))
		for _, n := range c.nodes {
			n.fsm.wait(b, f.Index(), 30*time.Second)
			if n != leader {
				delay = append(delay, n.fsm.at.Sub(leader.fsm.at))
			}
		}
	}
	report := func(name string, d []time.Duration) {
		slices.Sort(d)
		b.ReportMetric(float64(d[len(d)/2].Microseconds()), name+"-p50-µs")
		b.ReportMetric(float64(d[len(d)*99/100].Microseconds()), name+"-p99-µs")
	}
	report("apply", apply)
	report("follower", delay)
}

// BenchmarkTransport_ManyCallers shows what notices cost when there is much to do.
func BenchmarkTransport_ManyCallers(b *testing.B) {
	for _, plain := range []bool{false, true} {
		b.Run(map[bool]string{false: "notice", true: "raft50ms"}[plain], func(b *testing.B) {
			c := newTrio(b, trioConfig{plain: plain, commitTimeout: 50 * time.Millisecond, stores: onDisk(b)})
			leader := c.leader()
			entry := make([]byte, 256)
			b.SetParallelism(32)
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if err := leader.raft.Apply(entry, 5*time.Second).Error(); err != nil {
						b.Error(err)
						return
					}
				}
			})
		})
	}
}
