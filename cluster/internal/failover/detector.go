// Package failover notices that the leader is lost, and starts an election sooner than Raft's timeout would.
//
// It only chooses when Raft holds an election, so no safety guarantee depends on it. Only package cluster calls it, and
// runs its two loops: Detector.WatchSilence and Detector.ReplaceDeadLeader. Both end with their context.
package failover

import (
	"context"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/cluster/internal/health"
)

// Voters sends requests to the other voters. Its methods do not block. They call done once, at the latest when ctx
// ends.
type Voters interface {
	// AskLost calls the voter's Detector.Serve. After a failure, done gets the zero Answer.
	AskLost(ctx context.Context, to raft.ServerID, r Request, done func(Answer))
	// Ping sends a request that needs neither the voter's disk nor its Raft.
	Ping(ctx context.Context, to raft.ServerID, term uint64, done func(responded bool))
}

// Config is what a Detector needs of its node. All fields are required.
type Config struct {
	Self    raft.ServerID
	Timeout time.Duration // Raft's
	Log     *slog.Logger
	Raft    *consensus.Raft
	Voters  Voters

	// RoundTrip returns the distance to the leader.
	RoundTrip func() time.Duration
	// KnownSince returns when the node first saw a leader in a term; false if that is not the latest one.
	KnownSince func(leader raft.ServerID, term uint64) (time.Time, bool)
}

// Detector watches the leader of one node. It is safe for concurrent use.
type Detector struct {
	Config
	losses *lossRecord
	limits health.Silence // used by WatchSilence alone
}

// New returns a Detector that has lost no leader yet.
func New(cfg Config) *Detector { return &Detector{Config: cfg, losses: newLossRecord()} }

// SilentElections returns how often this node has stood for election in a silent leader's place.
func (d *Detector) SilentElections() uint64 { return d.losses.silentElections.Load() }

// EndedAsLeader reports whether a server is the leader that was lost last, and its process had ended.
func (d *Detector) EndedAsLeader(id raft.ServerID) bool {
	loss, _ := d.losses.get()
	return loss.leader == id && !loss.isSilence()
}

func (d *Detector) leaderID() raft.ServerID {
	_, id := d.Raft.LeaderWithID()
	return id
}

func (d *Detector) servers() []raft.Server { return d.Raft.GetConfiguration().Configuration().Servers }

func (d *Detector) ownServer() (raft.Server, bool) {
	for _, server := range d.servers() {
		if server.ID == d.Self {
			return server, true
		}
	}
	return raft.Server{}, false
}

// sleep waits. It returns false if ctx ends meanwhile.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
