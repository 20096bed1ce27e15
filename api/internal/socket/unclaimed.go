package socket

import (
	"time"

	"conclave/api/internal/watch"
	"conclave/fsm"
)

// settleTime is the time after an unknown outcome from which the command can no longer be applied. Package cluster
// gives up after a few seconds.
const settleTime = 15 * time.Second

// detachUnclaimed cleans up after a join or an attach whose outcome is unknown. If it was applied and no
// socket serves the peer, the peer would stay attached to this node for ever. So after the given delay the peer is
// detached unless a socket serves it.
func (s *Handler) detachUnclaimed(c *fsm.Command, after time.Duration) {
	time.AfterFunc(after, func() {
		if s.hub.Ctx.Err() != nil {
			return // this node is closing: the cluster detaches its peers
		}
		v, err := s.node.Read(s.hub.Ctx)
		if err != nil {
			s.detachUnclaimed(c, after)
			return
		}
		if p := findPeer(v.Session(c.Room), c); p != nil && s.servedHere(p) && !s.hasSocketOf(c.Room, p) {
			s.hub.CleanUp(s.node.NewLane(), &fsm.Command{
				Kind: fsm.CommandDetach, Room: c.Room, Target: p.ID,
				Caller: fsm.Caller{Kind: fsm.CallerPeer, Peer: p.ID, Gen: p.Gen},
			})
		}
	})
}

// findPeer is the peer that the command made or attached, nil if there is none. A new peer is identified by the hash of
// its resume key.
func findPeer(session *fsm.Session, c *fsm.Command) (found *fsm.Peer) {
	switch {
	case session == nil:
		return nil
	case c.Attach != nil:
		return session.Peer(c.Attach.Peer)
	}
	session.Peers(func(p *fsm.Peer) bool {
		if p.Key == c.Join.Key {
			found = p
		}
		return found == nil
	})
	return found
}

// servedHere reports whether, according to the log, the peer is attached to this node.
func (s *Handler) servedHere(p *fsm.Peer) bool {
	return p.Attached && p.Node == s.node.ID() && p.Incarnation == s.node.Incarnation()
}

// hasSocketOf reports whether a socket of this node serves the peer's present attachment.
func (s *Handler) hasSocketOf(room string, p *fsm.Peer) bool {
	return s.hub.AnyIn(room, func(w watch.Watcher) bool {
		k, ok := w.(*Socket)
		return ok && k.serves(p)
	})
}

func (k *Socket) serves(p *fsm.Peer) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.joined && k.caller.Peer == p.ID && k.caller.Gen == p.Gen
}
