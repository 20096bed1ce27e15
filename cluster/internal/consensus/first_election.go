package consensus

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// standEarly shortens the wait for a leader when all nodes start together. Raft waits one to two timeouts for a leader
// that it has never heard. Here a voter asks for pre-votes after a fraction of that, each at another time. If the
// cluster has a leader, the others refuse, and nothing changes.
func (r *Raft) standEarly(servers []raft.Server) {
	rank, _ := voterRank(r.transport.self, servers)
	if rank < 0 {
		return
	}
	select {
	case <-r.closing.Done():
		return
	case <-time.After(r.cfg.Timeout * time.Duration(2+rank) / 10):
	}
	if !r.Heard().IsZero() || r.State() != raft.Follower || r.cfg.Abstains != nil && r.cfg.Abstains() {
		return
	}
	// When its heartbeat timeout is lowered, raft checks at once whether that has passed.
	usual := r.ReloadableConfig()
	longer := usual
	longer.HeartbeatTimeout++
	longer.ElectionTimeout++
	for _, c := range []raft.ReloadableConfig{longer, usual} {
		if err := r.ReloadConfig(c); err != nil {
			r.cfg.Logger.Warn("ask for an early election", "error", err)
		}
	}
}

// voterRank returns the place of a server among the voters, -1 if it is none, and their number.
func voterRank(id raft.ServerID, servers []raft.Server) (rank, voters int) {
	servers = slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
	return slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == id }), len(servers)
}
