package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/cluster/internal/failover"
	"conclave/fsm"
)

// UnavailableError says that a request certainly did not reach the log. It is safe to send it again.
type UnavailableError struct{ Reason string }

func (e *UnavailableError) Error() string { return "unavailable: " + e.Reason }

// UnknownError says that a request may have been applied. Send it again only with the same request id.
type UnknownError struct{ Reason string }

func (e *UnknownError) Error() string { return "unknown outcome: " + e.Reason }

var errClosed = errors.New("the node is closing")

// Node is one member of the cluster.
type Node struct {
	cfg    Config
	env    *env
	cancel context.CancelFunc // ends env.ctx

	machine  *fsm.Machine
	raft     *consensus.Raft
	channel  Channel
	observer *raft.Observer

	// The jobs; see the package comment, and jobs.go for what each one gets.
	members    *memberList
	progress   *progress
	leader     *leaderWatch
	vitals     *vitals
	link       *leaderLink
	membership *ownMembership
	heartbeats *heartbeats
	founder    *founder
	joiner     *joiner
	announcer  *announcer
	upgrader   *upgrader
	tracer     *tracer
	reports    *reports
	settings   *settingsExchange
	reader     *reader
	batcher    *batcher
	divergence *divergence
	relay      *relay
	failover   *failover.Detector

	intent atomic.Uint32 // see AwaitTurnToStop

	mu        sync.Mutex
	observers []*func(*fsm.Published)
}

// Open starts a node. It returns when raft runs; WhyNotReady tells whether the node serves. The caller closes the
// stores, after Close.
func Open(cfg Config) (*Node, error) {
	n := &Node{cfg: cfg}
	n.env = &env{cfg: &n.cfg, log: cfg.Logger, timeout: cfg.Timeout, deadline: cfg.Deadline}
	n.setDefaults()
	n.env.gate.Deadline = n.env.deadline
	n.env.ctx, n.cancel = context.WithCancel(context.Background())
	n.env.done = n.env.ctx.Done()
	opened := time.Now()

	n.machine = fsm.NewMachine(n.env.fatal)
	var err error
	if n.raft, err = consensus.Open(n.raftConfig()); err != nil {
		return nil, err
	}
	logged, err := loggedCluster(cfg.Log)
	if err != nil {
		return nil, fmt.Errorf("read the beginning of the raft log: %w", err)
	}
	old, err := readOldLog(cfg.Log)
	if err != nil {
		return nil, err
	}
	covered, err := consensus.SnapshotIndex(cfg.Snapshots)
	if err != nil {
		return nil, err
	}
	if err := n.undoHalfFounding(covered); err != nil {
		return nil, fmt.Errorf("look for an interrupted founding: %w", err)
	}
	if err := n.identify(); err != nil {
		return nil, fmt.Errorf("read the node's identity: %w", err)
	}
	if err := refuseDiverged(n.raft.Stable); err != nil {
		return nil, err
	}
	if err := refuseSecondCluster(n.raft.Stable); err != nil {
		return nil, err
	}
	start, err := nextIncarnation(n.raft.Stable)
	if err != nil {
		return nil, fmt.Errorf("count the node's starts: %w", err)
	}
	n.env.incarnation = n.env.self.incarnation(start)
	if n.env.process, err = randomNumber(n.cfg.Rand); err != nil {
		return nil, fmt.Errorf("draw the number of the process: %w", err)
	}

	// Register all observers before raft starts to apply entries.
	n.machine.LimitRules(old.leastRules(), n.cfg.Rules)
	n.machine.Observe(n.published)

	n.members = &memberList{env: n.env, raft: n.raft}
	inner, channel, err := cfg.Network.Open(n.env.self, n.members.resolve)
	if err != nil {
		return nil, fmt.Errorf("open the network: %w", err)
	}
	n.channel, n.members.channel = channel, channel
	// Raft calls published and the functions of raftConfig, which need the jobs.
	n.makeHealthJobs(opened)
	n.makeMembershipJobs(logged)
	n.makeRequestJobs()
	if err := n.raft.Start(n.env.self.ServerID(), inner); err != nil {
		return nil, errors.Join(fmt.Errorf("start raft: %w", err), n.channel.Close())
	}
	if old.any && !old.ended && n.machine.View().Rules() == fsm.FirstRules {
		n.env.log.Warn("this directory is from release 0.1.0: as soon as a majority runs this version, " +
			"that release cannot read the data any more; to keep a way back, stop all nodes and copy their directories; " +
			"the two releases cannot share a cluster, so start all nodes with the same one, and empty no directory; " +
			"a retry older than a client's last 192 responses then gets unknown_outcome")
	}
	events := make(chan raft.Observation, 64)
	n.observer = raft.NewObserver(events, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation:
			return true
		}
		return false
	})
	n.raft.RegisterObserver(n.observer)
	n.channel.Lost(n.memberLost)
	n.channel.Handle(n.serve)
	n.startLoops(events, old)
	return n, nil
}

func (n *Node) setDefaults() {
	if n.env.log == nil {
		n.env.log = slog.New(slog.DiscardHandler)
	}
	if n.env.timeout == 0 {
		n.env.timeout = time.Second
	}
	if n.env.deadline == 0 {
		n.env.deadline = 4 * time.Second
	}
	if n.cfg.DiskLimit == 0 {
		n.cfg.DiskLimit = 10 * time.Second
	}
	if n.cfg.SnapshotThreshold == 0 {
		n.cfg.SnapshotThreshold = 65_536
	}
	if n.cfg.TrailingLogs == 0 {
		n.cfg.TrailingLogs = 32_768
	}
	if n.cfg.SnapshotBytes == 0 {
		n.cfg.SnapshotBytes = 256 << 20
	}
	if n.cfg.SnapshotInterval == 0 {
		n.cfg.SnapshotInterval = 30 * n.env.timeout
	}
	if n.cfg.CompareInterval == 0 {
		n.cfg.CompareInterval = time.Minute
	}
	if n.cfg.Rules == 0 {
		n.cfg.Rules = fsm.NewestRules
	}
	if n.cfg.WayBack == 0 {
		n.cfg.WayBack = wayBack
	}
	if n.cfg.Wall == nil {
		n.cfg.Wall = time.Now
	}
	if n.cfg.Rand == nil {
		n.cfg.Rand = rand.Reader
	}
}

func (n *Node) raftConfig() consensus.Config {
	cfg := &n.cfg
	c := consensus.Config{
		Machine: n.machine, Log: cfg.Log, Stable: cfg.Stable, Snapshots: cfg.Snapshots, Incoming: cfg.Incoming,
		Timeout: n.env.timeout, DiskLimit: cfg.DiskLimit, SnapshotInterval: cfg.SnapshotInterval,
		SnapshotThreshold: cfg.SnapshotThreshold, TrailingLogs: cfg.TrailingLogs, SnapshotBytes: cfg.SnapshotBytes,
		WriteFirst: cfg.WriteFirst, DiskWrote: cfg.DiskWrote, Fatal: n.env.fatal, Logger: n.env.log,
		Abstains: func() bool {
			return !n.membership.unique.Load() || n.membership.removed.Load() ||
				n.vitals.sickness.Abstains(time.Now(), n.env.timeout)
		},
	}
	if cfg.Traced != nil {
		c.Applying = func() { n.tracer.applying = time.Now() }
	}
	return c
}

// RaftLogger returns a logger for raft's transport and stores that writes to to.
func RaftLogger(to *slog.Logger) hclog.Logger { return consensus.Logger(to) }

// Close transfers leadership to a caught-up node if this one leads, stops raft, and closes the channel. It may be
// called twice.
func (n *Node) Close(ctx context.Context) error {
	if !n.env.beginClosing() {
		n.env.spawned.Wait()
		return nil
	}
	if l := n.leader.leads(); l != nil {
		if _, ok := l.bestFollower(); ok {
			if err := l.transfer(ctx, raft.Server{}); err != nil {
				n.env.log.Warn("transfer leadership", "error", err)
			}
		}
	}
	n.cancel()
	n.raft.DeregisterObserver(n.observer)
	// Stop the node's goroutines before raft. Those that wait for raft get an answer, at the latest when this node no
	// longer leads. After Shutdown raft would never answer them.
	ended := make(chan struct{})
	go func() {
		n.env.spawned.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
		n.env.log.Warn("raft does not respond while the node closes: waiting for a disk write")
		// Raft answers when the write that blocks it has ended. Shutdown waits for that too.
		select {
		case <-ended:
		case <-n.raft.Stopped():
		}
	}
	return errors.Join(n.raft.Close(), n.channel.Close())
}

// published passes a publication on to the parts of the node, then to the observers. It runs on raft's FSM goroutine.
func (n *Node) published(p *fsm.Published) {
	if n.cfg.CommandCost > 0 {
		for i := range p.Batches {
			time.Sleep(time.Duration(len(p.Batches[i].Results)) * n.cfg.CommandCost)
		}
	}
	n.progress.indexes.advance(p.Index)
	n.progress.revs.advance(p.View.Rev())
	if l := n.leader.leadership.Load(); l != nil {
		l.timers.observe(p)
	}
	n.batcher.observe(p)
	n.divergence.observe(p)
	n.mu.Lock()
	observers := n.observers
	n.mu.Unlock()
	for _, f := range observers {
		(*f)(p)
	}
}

// Observe adds a function that is called after each publication, in their order. f must not block. remove removes it.
func (n *Node) Observe(f func(*fsm.Published)) (remove func()) {
	entry := &f
	n.mu.Lock()
	defer n.mu.Unlock()
	n.observers = append(n.observers[:len(n.observers):len(n.observers)], entry)
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.observers = without(n.observers, entry)
	}
}

// without returns a copy of list that lacks entry.
func without[T comparable](list []T, entry T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(e T) bool { return e == entry })
}

// ID returns the node's name, Incarnation the number of this start.
func (n *Node) ID() string          { return n.env.self.Node }
func (n *Node) Incarnation() uint64 { return n.env.incarnation }

// View returns this node's published state, which may be behind the cluster's.
func (n *Node) View() *fsm.View { return n.machine.View() }

// Ring returns the recent frames of a room's live session, nil if there is none.
func (n *Node) Ring(room string) *fsm.Ring { return n.machine.Ring(room) }

// NewLane returns a new lane. It need not be closed.
func (n *Node) NewLane() *Lane { return &Lane{b: n.batcher} }

// Do writes one command to the log and waits for its result on this node. The error is nil, *UnavailableError or
// *UnknownError (also if ctx ends). A refusal is in the result.
func (n *Node) Do(ctx context.Context, c *fsm.Command) (*fsm.Result, error) {
	type outcome struct {
		result *fsm.Result
		err    error
	}
	ch := make(chan outcome, 1)
	n.NewLane().SubmitTraced(n.tracer.spanOf(ctx), c, func(r *fsm.Result, err error) { ch <- outcome{r, err} })
	select {
	case out := <-ch:
		return out.result, out.err
	case <-ctx.Done():
		return nil, &UnknownError{"the caller stopped waiting"}
	}
}
