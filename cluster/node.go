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

	"conclave/cluster/consensus"
	"conclave/cluster/internal/health"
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
	cfg           Config
	log           *slog.Logger
	timeout       time.Duration
	deadline      time.Duration
	self          Identity
	loggedCluster string // see clusterID
	incarnation   uint64
	process       uint64 // random; see fsm.Register

	machine  *fsm.Machine
	raft     *consensus.Raft
	channel  Channel
	stable   raft.StableStore // that of raft
	observer *raft.Observer

	batcher     *batcher
	relay       *relay
	reader      reader
	vitals      vitals
	toLeader    consensus.RoundTrip // of this node's heartbeats
	link        leaderLink
	stopping    atomic.Bool   // see WillStop
	intent      atomic.Uint32 // see AwaitTurnToStop
	beatNow     signal
	settings    *settingsExchange
	losses      *lossRecord
	divergence  *divergence
	leadership  atomic.Pointer[leadership] // set by watchRaft alone; nil while this node does not lead
	indexes     waitList                   // waits for a raft index to be applied on this node
	revs        waitList                   // waits for a revision to be applied on this node
	caughtUp    atomic.Bool                // has made one linearizable read
	outside     atomic.Pointer[string]     // why the node is in no cluster yet; nil if it has not looked for one
	applying    time.Time                  // when the present publication began; set if commands are traced
	leaderless  atomic.Pointer[string]     // why there is no leader; nil if there is one, or it is not known
	loadReport  atomic.Pointer[func() []byte]
	refusals    atomic.Pointer[func(room string) []byte]
	reporter    atomic.Pointer[DebugReporter]
	leaderSince atomic.Pointer[time.Time] // when lastLeader's term and leader were first seen; set under mu
	rival       atomic.Pointer[rivalCall]
	removed     atomic.Bool   // the cluster has said that this node is no member
	unique      atomic.Bool   // see ruleOutOriginal
	promiseLock chan struct{} // holds one while the promise is read or changed: see lockPromise
	removedCh   chan struct{} // closed when removed is set; see Removed
	excluded    error         // set before removedCh is closed; see Excluded

	ctx    context.Context // ends when the node closes
	cancel context.CancelFunc
	done   <-chan struct{} // ctx.Done()

	mu            sync.Mutex
	changed       chan struct{} // closed and replaced when lastLeader changes
	lastLeader    leaderState
	noLeaderSince time.Time
	observers     []*func(*fsm.Published)
	addrHints     map[raft.ServerID]string // addresses of members that have moved; see resolve
	upgraded      map[raft.ServerID]uint64 // the starts of the members from which rulesBegin counts
	rulesBegin    time.Time
	closing       bool
	running       sync.WaitGroup // every goroutine started by spawn
	fatalOnce     sync.Once
}

// Open starts a node. It returns when raft runs; Ready tells whether the node serves. The caller closes the stores,
// after Close.
func Open(cfg Config) (*Node, error) {
	n := &Node{
		cfg: cfg, log: cfg.Logger, timeout: cfg.Timeout, deadline: cfg.Deadline,
		changed: make(chan struct{}), removedCh: make(chan struct{}),
		promiseLock: make(chan struct{}, 1), beatNow: newSignal(),
	}
	n.setDefaults()
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.done = n.ctx.Done()
	n.noLeaderSince = time.Now()
	n.vitals.n = n
	n.link = leaderLink{Link: health.NewLink(n.timeout), n: n, probeNow: newSignal(), changed: make(chan struct{})}

	n.machine = fsm.NewMachine(n.fatal)
	var err error
	if n.raft, err = consensus.Open(n.raftConfig()); err != nil {
		return nil, err
	}
	n.stable = n.raft.Stable
	if n.loggedCluster, err = loggedCluster(cfg.Log); err != nil {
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
	if err := refuseDiverged(n.stable); err != nil {
		return nil, err
	}
	if err := refuseSecondCluster(n.stable); err != nil {
		return nil, err
	}
	start, err := nextIncarnation(n.stable)
	if err != nil {
		return nil, fmt.Errorf("count the node's starts: %w", err)
	}
	n.incarnation = n.self.incarnation(start)
	if n.process, err = randomNumber(n.cfg.Rand); err != nil {
		return nil, fmt.Errorf("draw the number of the process: %w", err)
	}

	// Register all observers before raft starts to apply entries.
	n.machine.LimitRules(old.leastRules(), n.cfg.Rules)
	n.machine.Observe(n.published)
	n.batcher = newBatcher(n)
	n.losses = newLossRecord()
	n.divergence = newDivergence(n)
	n.relay = newRelay(n)
	n.settings = newSettingsExchange(n)
	n.reader.n, n.reader.questions = n, newOverlapper(n, n.spawn)

	inner, channel, err := cfg.Network.Open(n.self, n.resolve)
	if err != nil {
		return nil, fmt.Errorf("open the network: %w", err)
	}
	n.channel = channel
	if err := n.raft.Start(n.self.ServerID(), inner); err != nil {
		return nil, errors.Join(fmt.Errorf("start raft: %w", err), n.channel.Close())
	}
	if old.any && !old.ended && n.machine.View().Rules() == fsm.FirstRules {
		n.log.Warn("this directory is from release 0.1.0: as soon as a majority runs this version, " +
			"that release cannot read the data any more; to keep a way back, stop all nodes and copy their directories")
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
	for _, run := range []func(){
		func() { n.watchRaft(events) }, n.batcher.run, n.relay.run, n.sendHeartbeats, n.settings.run,
		n.joinCluster, n.catchUp, n.replaceDeadLeader, n.watchSilence,
		n.link.watch, n.link.watchPackets, n.relieveSickLeader, n.divergence.run, n.callSilentMembers,
		func() { n.raft.BoundLog(n.done) }, func() { n.watchUpgrade(old) }, n.vitals.measureLateness,
	} {
		n.spawn(run)
	}
	return n, nil
}

func (n *Node) setDefaults() {
	if n.log == nil {
		n.log = slog.New(slog.DiscardHandler)
	}
	if n.timeout == 0 {
		n.timeout = time.Second
	}
	if n.deadline == 0 {
		n.deadline = 4 * time.Second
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
		n.cfg.SnapshotInterval = 30 * n.timeout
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
		Timeout: n.timeout, DiskLimit: cfg.DiskLimit, SnapshotInterval: cfg.SnapshotInterval,
		SnapshotThreshold: cfg.SnapshotThreshold, TrailingLogs: cfg.TrailingLogs, SnapshotBytes: cfg.SnapshotBytes,
		WriteFirst: cfg.WriteFirst, DiskWrote: cfg.DiskWrote, Fatal: n.fatal, Logger: n.log,
		OneAtATime: n.playsEarlierRelease(),
		Abstains: func() bool {
			return !n.unique.Load() || n.removed.Load() || n.vitals.sickness.Abstains(time.Now(), n.timeout)
		},
	}
	if cfg.Traced != nil {
		c.Applying = func() { n.applying = time.Now() }
	}
	return c
}

// RaftLogger returns a logger for raft's transport and stores that writes to to.
func RaftLogger(to *slog.Logger) hclog.Logger { return consensus.Logger(to) }

// spawn runs f in a goroutine that Close waits for. It returns false if the node is closing.
func (n *Node) spawn(f func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closing {
		return false
	}
	n.running.Add(1)
	go func() {
		defer n.running.Done()
		f()
	}()
	return true
}

// sleep waits. It returns false if the node closes meanwhile.
func (n *Node) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-n.done:
		return false
	}
}

// fatal stops the process: to continue could lose acknowledged writes.
func (n *Node) fatal(err error) {
	n.fatalOnce.Do(func() {
		n.log.Error("the node stops", "error", err)
		if n.cfg.Fatal == nil {
			panic(err)
		}
		n.cfg.Fatal(err)
	})
}

// Close transfers leadership to a caught-up node if this one leads, stops raft, and closes the channel. It may be
// called twice.
func (n *Node) Close(ctx context.Context) error {
	n.mu.Lock()
	if n.closing {
		n.mu.Unlock()
		n.running.Wait()
		return nil
	}
	n.closing = true
	n.mu.Unlock()
	if l := n.leads(); l != nil {
		if _, ok := l.bestFollower(); ok {
			if err := l.transfer(ctx, raft.Server{}); err != nil {
				n.log.Warn("transfer leadership", "error", err)
			}
		}
	}
	n.cancel()
	n.raft.DeregisterObserver(n.observer)
	// Stop the node's goroutines before raft. Those that wait for raft get an answer, at the latest when this node no
	// longer leads. After Shutdown raft would never answer them.
	ended := make(chan struct{})
	go func() {
		n.running.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
		n.log.Warn("raft does not respond while the node closes: waiting for a disk write")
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
	n.indexes.advance(p.Index)
	n.revs.advance(p.View.Rev())
	if l := n.leadership.Load(); l != nil {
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
func (n *Node) ID() string          { return n.self.Node }
func (n *Node) Incarnation() uint64 { return n.incarnation }

// View returns this node's published state, which may be behind the cluster's.
func (n *Node) View() *fsm.View { return n.machine.View() }

// Ring returns the recent frames of a room's live session, nil if there is none.
func (n *Node) Ring(room string) *fsm.Ring { return n.machine.Ring(room) }

func (n *Node) wallTime() time.Time { return n.cfg.Wall() }

// registration returns what this node registers in the log.
func (n *Node) registration() *fsm.Register {
	return &fsm.Register{
		PeerAddr: n.cfg.PeerAddr, HTTPAddr: n.cfg.HTTPAddr, Version: n.cfg.Version, Features: n.registeredFeatures(),
		Memory: n.cfg.Memory, Process: n.process,
	}
}

// NewLane returns a new lane. It need not be closed.
func (n *Node) NewLane() *Lane { return &Lane{b: n.batcher} }

// Do writes one command to the log and waits for its result on this node. The error is nil, *UnavailableError or
// *UnknownError (also if ctx ends). A refusal is in the result.
func (n *Node) Do(ctx context.Context, c *fsm.Command) (*fsm.Result, error) {
	// This node may not have applied the log entry that began new rules. Refuse only after a linearizable read.
	if v := n.machine.View(); v.Rules() < n.cfg.Rules && c.Check() == nil && v.TooNew(c) != nil {
		if _, err := n.Read(ctx); err != nil {
			return nil, err
		}
	}
	type outcome struct {
		result *fsm.Result
		err    error
	}
	ch := make(chan outcome, 1)
	n.NewLane().SubmitTraced(n.spanOf(ctx), c, func(r *fsm.Result, err error) { ch <- outcome{r, err} })
	select {
	case out := <-ch:
		return out.result, out.err
	case <-ctx.Done():
		return nil, &UnknownError{"the caller stopped waiting"}
	}
}
