// Package consensus owns hashicorp/raft, and mends its known faults at its edges, by wrapping what raft is given.
//
// It guarantees that an entry is applied only when it is on the disks of a majority and on this node's, and that the
// node stops when its disk fails or hangs. It knows nothing of batches, leases or the rules for members: package
// cluster has those, and is its only caller. Close waits for its goroutines.
//
// Open and Start show all layers, in their order:
//
//	raft ─► transport ────────────────────► the network
//	     ─► raftLog ──────────► watchdog ─► the log store
//	     ─► termStore ────────► watchdog ─► the stable store
//	     ─► observedSnapshots ─► continuedSnapshots ─► the snapshot store
//	     ─► durableMachine ───────────────► fsm.Machine
package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// Config holds the parameters of Open. cluster.Config explains them, and has their defaults.
type Config struct {
	Machine   *fsm.Machine
	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
	Incoming  string

	Timeout, DiskLimit, SnapshotInterval time.Duration
	SnapshotThreshold, TrailingLogs      uint64
	SnapshotBytes                        int64
	WriteFirst                           bool

	Abstains  func() bool // while it returns true, the node asks for no pre-votes; may be nil
	Applying  func()      // called before committed entries are applied; may be nil
	DiskWrote func(kind string, took time.Duration)
	Fatal     func(error)
	Logger    *slog.Logger
}

// Raft is the raft of one node, with its layers.
type Raft struct {
	*raft.Raft // nil before Start

	// Stable is the stable store behind the watchdog. It may be used before Start.
	Stable raft.StableStore

	cfg       Config
	watchdog  *watchdog
	log       *raftLog
	transport *transport
	stopped   chan struct{}

	startedFrom *raft.SnapshotMeta // nil if there was no snapshot at the start

	snapshotting chan struct{} // holds one while a snapshot is taken
	damaged      atomic.Value  // the id of the last snapshot that was found to be damaged
	guarded      chan struct{} // closed when guardSnapshot has ended
	closing      context.Context
	cancel       context.CancelFunc
	running      sync.WaitGroup
}

// Open reads the log, and puts the layers around the stores. It must be the first to observe the machine.
func Open(cfg Config) (*Raft, error) {
	r := &Raft{cfg: cfg, watchdog: newWatchdog(cfg.DiskLimit, cfg.Fatal), stopped: make(chan struct{})}
	r.snapshotting = make(chan struct{}, 1)
	r.guarded = make(chan struct{})
	r.closing, r.cancel = context.WithCancel(context.Background())
	r.watchdog.stalls.timeout = cfg.Timeout
	r.watchdog.wrote = cfg.DiskWrote
	r.Stable = r.watchdog.stableStore(cfg.Stable)
	covered, err := SnapshotIndex(cfg.Snapshots)
	if err != nil {
		return nil, err
	}
	if r.log, err = openLog(cfg.Log, r.watchdog, cfg.SnapshotBytes, covered); err != nil {
		return nil, fmt.Errorf("read the raft log: %w", err)
	}
	r.log.trailing = cfg.TrailingLogs
	r.log.leads = func() bool { return !cfg.WriteFirst && r.transport.leads() }
	r.log.applied = func() uint64 { return cfg.Machine.View().Index() }
	if err := prepareIncoming(cfg.Incoming); err != nil {
		return nil, fmt.Errorf("open the directory for snapshots that arrive: %w", err)
	}
	cfg.Machine.Observe(r.published)
	return r, nil
}

// SnapshotIndex returns the index at which the newest snapshot ends, 0 if there is none.
func SnapshotIndex(snapshots raft.SnapshotStore) (uint64, error) {
	metas, err := snapshots.List()
	if err != nil {
		return 0, fmt.Errorf("list the snapshots: %w", err)
	}
	if len(metas) == 0 {
		return 0, nil
	}
	return metas[0].Index, nil
}

// Start restores the newest snapshot and starts raft, as the server self. Close closes the network.
func (r *Raft) Start(self raft.ServerID, network raft.Transport) (err error) {
	if r.transport, err = newTransport(network, self, r.cfg.Incoming, r.cfg.Logger); err != nil {
		return err
	}
	r.transport.log, r.transport.abstains = r.log, r.cfg.Abstains
	r.log.synced = r.transport.notifier.synced
	r.log.stopped = r.transport.isShutDown
	if err := r.restoreNewest(); err != nil {
		return errors.Join(err, r.transport.Close())
	}
	restored := r.cfg.Machine.View().Index()
	c := raft.DefaultConfig()
	c.NoSnapshotRestoreOnStart = true
	c.LocalID = self
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = r.cfg.Timeout, r.cfg.Timeout, r.cfg.Timeout
	c.MaxAppendEntries = maxAppendEntries
	c.SnapshotThreshold, c.TrailingLogs = math.MaxUint64, r.cfg.TrailingLogs // see takeTurns
	c.SnapshotInterval = r.cfg.SnapshotInterval
	c.NoLegacyTelemetry = true
	c.Logger = Logger(r.cfg.Logger)
	snapshots := &continuedSnapshots{SnapshotStore: r.cfg.Snapshots, loaded: r.startedFrom}
	r.Raft, err = raft.NewRaft(c,
		durableMachine{r.cfg.Machine, r.log, r.committed, new(atomic.Uint64), r.mayPause},
		r.log,
		termStore{r.Stable, r.stopped},
		observedSnapshots{snapshots, r.snapshotTaken, &r.damaged},
		r.transport,
	)
	if err != nil {
		return errors.Join(err, r.transport.Close())
	}
	r.transport.serve(r.Raft)
	r.running.Go(func() { r.takeTurns(restored) })
	r.running.Go(func() { r.BoundLog(r.closing.Done()) })
	r.running.Go(r.guardSnapshot)
	servers := r.GetConfiguration().Configuration().Servers
	r.running.Go(func() { r.standEarly(servers) })
	return nil
}

// Close stops raft, and returns when all entries are on the disk.
func (r *Raft) Close() error {
	r.cancel()
	select {
	case <-r.guarded:
	case <-r.stopped:
	}
	err := r.Shutdown().Error()
	r.running.Wait()
	_ = r.log.flush() // a failure has stopped the node already
	return errors.Join(err, r.transport.Close())
}

// Stopped is closed when raft cannot write its term, and answers nothing any more.
func (r *Raft) Stopped() <-chan struct{} { return r.stopped }

// ConfigurationIndex returns the log index of the latest configuration, committed or not. Raft keeps it to itself.
func (r *Raft) ConfigurationIndex() uint64 { return r.log.latestConfig() }

// DropLogUpTo has a snapshot taken soon, behind which no entry up to an applied index is kept.
func (r *Raft) DropLogUpTo(index uint64) { r.log.dropUpTo(index) }

// DiskLatency returns how long a write takes.
func (r *Raft) DiskLatency() time.Duration { return r.watchdog.writeTime() }

// LastDiskWrite returns how long the latest completed write took.
func (r *Raft) LastDiskWrite() time.Duration { return r.watchdog.lastWrite() }

// DiskSlowFor returns how long the latest series of slow writes has lasted.
func (r *Raft) DiskSlowFor() time.Duration { return r.watchdog.slowFor() }

// DiskTimes returns how long a write usually waits, the age of the oldest one in progress, and for how long
// there has been none.
func (r *Raft) DiskTimes() (typical, pending, idle time.Duration) { return r.watchdog.times() }

// DurableIndex returns the index up to which the log is on this node's disk.
func (r *Raft) DurableIndex() uint64 { return min(r.LastIndex(), r.log.durableIndex()) }

// Reaches reports whether a server has responded to this leader's last heartbeat.
func (r *Raft) Reaches(id raft.ServerID) bool { return r.transport.distances.responded(id) }

// SendsSnapshot reports whether a snapshot is on its way to a server.
func (r *Raft) SendsSnapshot(id raft.ServerID) bool { return r.log.isSending(id) }

// Match returns the index up to which a server has confirmed in this term that it has the leader's log.
func (r *Raft) Match(id raft.ServerID, term uint64) uint64 {
	return r.transport.notifier.match(id, term)
}

// Heard returns when the latest request of a leader arrived, the zero time if none has. Unlike LastContact, it does not
// stand still while this node's disk does.
func (r *Raft) Heard() time.Time {
	if at := r.transport.heard.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// Campaign makes raft stand for election now, if may returns true. may must return false on a leader and a non-voter.
func (r *Raft) Campaign(may func() bool) bool { return r.transport.campaign(may) }

// Connect opens a connection to a server, for an election that may follow. It sends a pre-vote request of term 0, which
// changes nothing there, and does not wait for the response.
func (r *Raft) Connect(to raft.Server) {
	t := r.transport
	t.notifier.start(func() {
		req := &raft.RequestPreVoteRequest{RPCHeader: t.header()}
		_ = t.RequestPreVote(to.ID, to.Address, req, new(raft.RequestPreVoteResponse)) // the election would dial again
	})
}

// HandOver asks a server to stand for election as this leader's successor, and waits for its answer until ctx ends.
func (r *Raft) HandOver(ctx context.Context, to raft.Server) error {
	return r.transport.handOver(ctx, to)
}

// PeerEncoder returns a transport that can only encode peers, for a snapshot that is written while raft does not run.
func PeerEncoder() raft.Transport { return &transport{} }
