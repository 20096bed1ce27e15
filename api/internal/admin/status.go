package admin

import (
	"context"
	"slices"
	"time"

	"conclave/cluster"
)

// StatusShared is how long callers that allow it get the same status. For a new one the node dials every member, which
// costs a handshake of TLS each.
const StatusShared = 4 * time.Second

// sharedStatus is a status in which all was well.
type sharedStatus struct {
	cluster.Status
	at time.Duration
}

// status returns the status of the cluster. If it may be stale, it is the last one as long as that is recent, showed no
// trouble, and has the leader and the members that this node knows.
func (s *Handlers) status(ctx context.Context, stale bool) cluster.Status {
	if last := s.lastStatus.Load(); stale && last != nil && s.cfg.Clock()-last.at < StatusShared {
		if own := s.node.OwnStatus(); own.Leader == last.Leader && own.ConfigIndex == last.ConfigIndex {
			return last.Status
		}
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	st := s.node.Status(ctx)
	st.DropStaleLeader()
	troubled := func(m cluster.Member) bool { return !m.Healthy || m.Reach != cluster.ReachOK }
	if st.Leader == "" || slices.ContainsFunc(st.Members, troubled) {
		s.lastStatus.Store(nil)
	} else {
		s.lastStatus.Store(&sharedStatus{st, s.cfg.Clock()})
	}
	return st
}
