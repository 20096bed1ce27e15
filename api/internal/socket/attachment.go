package socket

import (
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
	"conclave/fsm"
)

// attachment decides whether the peer still belongs to this socket, and what becomes of it when the socket closes.
type attachment struct {
	k *Socket

	newKey      string    // hash of the resume key that the handshake has made, "" if it has resumed a peer
	takenOverAt time.Time // when the writer first saw that another connection of this client has the peer

	mu      sync.Mutex
	ending  bool // the client has asked to end the session; the response must precede the close
	leaving bool // the client has asked to leave
	left    bool // the log has removed the peer
}

func (a *attachment) setLeaving(leaving, left bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.leaving, a.left = leaving, left
}

func (a *attachment) setEnding(ending bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ending = ending
}

// isEnding reports whether the client itself has asked for the end of its peer.
func (a *attachment) isEnding() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.leaving || a.ending
}

// lastCommand returns the command that ends the attachment when the socket closes: leave if the client has asked for
// it, else detach. It is nil if the peer is not this socket's any more. clientCode is the client's close code.
func (a *attachment) lastCommand(clientCode int) *fsm.Command {
	k := a.k
	k.mu.Lock()
	defer k.mu.Unlock()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.leaving = a.leaving || clientCode == websocket.CloseNormalClosure
	switch k.closeCode {
	case wire.CloseReplaced, wire.CloseSessionEnded:
		return nil // another connection has the peer, or it is gone
	case wire.CloseRemoved:
		if !k.peerStays() {
			return nil
		}
	}
	if !k.joined || a.left || k.caller.Kind != fsm.CallerPeer {
		return nil
	}
	c := &fsm.Command{
		Kind: fsm.CommandDetach, Room: k.room, Session: k.session, Caller: k.caller, Target: k.caller.Peer,
	}
	if a.leaving {
		c.Kind, c.Reason = fsm.CommandLeave, "left"
	}
	return c
}

// check compares the socket with what the log says of its peer, at view v. session is the socket's own
// session in that view, nil if it has ended. If the peer is not this socket's any more, check returns
// the close code and its text.
func (a *attachment) check(v *fsm.View, session *fsm.Session) (code int, text string) {
	k := a.k
	if a.isEnding() || k.caller.Kind != fsm.CallerPeer {
		return 0, ""
	}
	if session == nil {
		return wire.CloseSessionEnded, "the session has ended"
	}
	// Each attach and each detach starts a generation. A later one than this socket's means that another
	// connection has attached the peer, or that somebody else has detached it.
	switch p := k.writer.stream.Peer; {
	case p == nil:
		if a.graceExpired(v) {
			return wire.CloseNoQuorum,
				"this node was cut off from the cluster, and the peer's grace ran out; join again"
		}
		return wire.CloseRemoved, peerRemoved
	case p.Gen <= k.caller.Gen:
		return 0, ""
	case p.Attached && a.isLateHello(p):
		return wire.CloseNoQuorum, "a late hello of an earlier connection has taken the peer; resume it"
	case p.Attached && p.Client == k.client && a.takeoverIsFresh():
		return 0, ""
	case p.Attached:
		return wire.CloseReplaced, "a newer connection of this client has taken over the peer"
	}
	return wire.CloseNoQuorum, "the peer was detached by another connection or by the cluster; resume it"
}

const peerRemoved = "the peer was removed from the room"

// wasRemoved reports whether the socket is about to be closed because somebody has removed its peer.
func (a *attachment) wasRemoved() bool {
	k := a.k
	v := k.handler.node.View()
	session := v.Session(k.room)
	return k.caller.Kind == fsm.CallerPeer && session != nil && session.ID == k.session &&
		session.Peer(k.caller.Peer) == nil && !a.isEnding() && !a.graceExpired(v)
}

// isLateHello reports whether the peer was taken by a hello that the client sent no later than this socket's. A client
// repeats an id only after it has given up on a connection, so no resume can take the peer from a connection in use.
// A hello that has the resume key which this socket has made is newer, whatever its id.
func (a *attachment) isLateHello(p *fsm.Peer) bool {
	return p.Client == a.k.client && p.Hello != 0 && p.Hello <= a.k.helloID && p.Key != a.newKey
}

// takeoverTime is how long a socket waits before it accepts that another connection of its client has
// taken over the peer.
const takeoverTime = time.Second

// takeoverIsFresh reports whether less than takeoverTime has passed since another connection of this
// client attached the peer. That connection may be an older one whose hello reached the log late, after
// the connection had closed. Then its node soon detaches the peer, and this client is told to resume. If
// that does not happen, the other connection is the newer one. This is a guess, for rules without fsm.Peer.Hello.
func (a *attachment) takeoverIsFresh() bool {
	if a.takenOverAt.IsZero() {
		a.takenOverAt = time.Now()
		time.AfterFunc(takeoverTime, func() { a.k.Wake(nil) })
	}
	return time.Since(a.takenOverAt) < takeoverTime
}

// graceExpired reports whether the peer left because its grace ran out. Since this socket is open, that
// means that the cluster had lost contact with this node.
func (a *attachment) graceExpired(v *fsm.View) bool {
	k := a.k
	ring := k.handler.node.Ring(k.room)
	if ring == nil {
		return false
	}
	frames, _, _ := ring.After(max(k.caller.Gen, ring.Floor()), v.Rev(), 1<<30)
	for _, f := range frames {
		for _, e := range f.Events {
			if e.Type == fsm.EventPeer && e.State == "left" && e.Peer.ID == k.caller.Peer {
				return e.Reason == "grace"
			}
		}
	}
	// A node that was away and sent a snapshot lacks the event. Then the client is told to come back, and learns then
	// whether it was removed.
	return ring.Floor() > k.caller.Gen
}
