package cluster

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"
)

// Config holds the parameters of a node. Transports and stores are among them, so that a whole cluster can run in
// memory and in virtual time.
type Config struct {
	// ID is the node's name: 1 to 64 characters of A–Z a–z 0–9 _ -. Another name is refused, unless the stores were
	// made for it: see Identity.Called.
	ID string
	// PeerAddr is the address for other nodes, HTTPAddr the one for clients. The other nodes only pass HTTPAddr on.
	PeerAddr string
	HTTPAddr string
	Version  string

	// Rules is the highest number of rules that the node knows; 0 means fsm.NewestRules. Tests of upgrades set a lower
	// one.
	Rules int
	// WayBack is how long all members must know new rules before these begin by themselves; 0 means a day.
	WayBack time.Duration

	// Memory is how many bytes of memory this process may use; 0: not known. The node registers it in the log. See
	// fsm.Totals.
	Memory int

	// Settings returns the settings that the members compare. It is called about once a timeout. With nil the node
	// tells none, and compares none.
	Settings func() Settings

	// NotReady returns the reasons, besides Node.WhyNotReady, for which the process takes no clients. Meanwhile, the
	// other members do not rely on it when they stop. It must not block. nil means none.
	NotReady func() []string

	// Stores of the node. Stable also holds its incarnation and identity, and must store each of raft's votes as a
	// whole (see disk.WholeVotes). The node stops if an error of a store has a method Damaged.
	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore

	// Incoming is the folder for a snapshot from the leader until all of it has arrived. It should be on the same
	// disk as Snapshots. Open makes it, and deletes what a crash has left there. "" means the folder of temporary
	// files.
	Incoming string

	// Network makes the node's two transports when the node knows its identity. The other side of every connection
	// verifies that identity.
	Network Network

	// BootstrapExpect is how many empty nodes found the cluster together; with 0 the node never founds one. Join
	// lists peer addresses to ask; it may contain this node's own. With Replica the node stays a non-voter.
	BootstrapExpect int
	Join            []string
	Replica         bool
	// KeepVoters is the intended number of voters. While there are more, this node as the leader removes those that
	// have been silent for 60 times Timeout. With 0 it removes none.
	KeepVoters int
	// Lookup returns all addresses for those in Join, whose names may stand for several nodes. It is called again
	// before each search. nil means that each name stands for one node.
	Lookup func(ctx context.Context, addrs []string) []string
	// LookupFailure returns why no IP address is known for a member's address, or nil. It must not block, and may be nil.
	LookupFailure func(addr string) error

	// Timeout is raft's heartbeat, election and lease timeout; 0 means 1 s. Everything that waits for the cluster
	// waits for a multiple of it.
	Timeout time.Duration
	// Deadline is how long a command or a linearizable read waits for its outcome; 0 means 4 s.
	Deadline time.Duration
	// DiskLimit is how long one write to Log or Stable may take before the node stops; 0 means 10 s.
	DiskLimit time.Duration
	// SnapshotThreshold and TrailingLogs are raft's; 0 means 65,536 and 32,768. The threshold grows in proportion to a
	// snapshot above 256 MiB.
	SnapshotThreshold, TrailingLogs uint64
	// SnapshotBytes also limits the log by its size: after so many bytes a snapshot is taken, and so many are kept
	// behind it; 0 means 256 MiB.
	SnapshotBytes int64
	// SnapshotInterval is about how often a node checks whether a snapshot is due; 0 means 30 times Timeout.
	SnapshotInterval time.Duration

	// CompareInterval is how often the replicas compare some of their rooms, if anything was applied since; 0 means
	// 1 min, a negative value never.
	CompareInterval time.Duration
	// WriteFirst makes a leader write entries to its disk before it sends them, not at the same time. Then a leader
	// whose disk hangs sends nothing new, like a stopped process. See package consensus.
	WriteFirst bool
	// SlowTimers is for simulations, in which computing takes no time. A new leader's first pass over the deadlines takes
	// that much longer, as it does in a large state.
	SlowTimers time.Duration
	// CommandCost is for simulations too. Applying a command takes so long, which gives the cluster a capacity.
	CommandCost time.Duration

	// Traced receives the steps of traced commands; nil: nothing is traced. It is called concurrently, with locks
	// held and on the goroutine that applies the log, so it must neither block nor call the Node.
	Traced func(Step)

	// DiskWrote is called after each write to Log or Stable, with its kind and the time that it took; nil is allowed.
	// The kinds are append, set, delete, and move for what disk.Folder moves from its journal to raft.db.
	DiskWrote func(kind string, took time.Duration)

	// Wall is the wall clock, for display and for the conditions of policies; nil means time.Now. Cluster time uses
	// only the monotonic clock.
	Wall func() time.Time
	// Fatal is called once if the node must stop at once, for example because a disk fails or an entry cannot be
	// read. The process should then end. nil panics.
	Fatal func(error)
	// Rand is the source of random ids (of the data folder and the cluster); nil means crypto/rand.
	Rand io.Reader
	// Logger receives messages for operators; nil discards them. It must not block.
	Logger *slog.Logger
}

// Network makes transports that present the node's own identity, and verify that of the node that they dial. resolve
// returns the current peer address of a server id.
type Network interface {
	Open(self Identity, resolve func(raft.ServerID) (string, bool)) (raft.Transport, Channel, error)
}

// Identity is a node's name and the id of its data folder.
type Identity struct {
	Node, Dir string
}

// ServerID returns the raft server id.
func (i Identity) ServerID() raft.ServerID { return raft.ServerID(i.Node + "." + i.Dir) }
