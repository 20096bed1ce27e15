package watch

import (
	"conclave/api/internal/limit"
	"conclave/fsm"
)

// HoldState notes that a response keeps the state of a session as of rev in memory, until done is called. The bound on
// slow readers applies to it as to a snapshot: the hub may call kill, which must end the response and must not block.
func (h *Hub) HoldState(session *fsm.Session, rev uint64, caller string, kill func()) (done func()) {
	s := h.NewStream(session.Room, nil, new(Inbox), limit.Remote{}, fsm.Caller{Address: caller})
	if ring := h.node.Ring(session.Room); ring != nil && ring.Session() == session.ID {
		s.setRing(ring)
		s.holds.keep(rev+1, stateBytes(session))
	} else { // the session has just ended
		s.inbox.results.Add(int64(stateBytes(session)))
	}
	s.watcher = onlyKill{kill: kill}
	h.behind.add(s)
	return func() { h.behind.remove(s) }
}

// onlyKill is the owner of a stream that sends nothing. The hub does not know it, so only Kill is ever called.
type onlyKill struct {
	Watcher
	kill func()
}

func (k onlyKill) Kill() { k.kill() }
