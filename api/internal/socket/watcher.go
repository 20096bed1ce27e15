package socket

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"conclave/api/internal/metrics"
	"conclave/api/internal/watch"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
)

// The hub calls the methods in this file, which make a Socket a watch.Watcher. None of them blocks.

// WatchedRoom returns the room of the socket.
func (k *Socket) WatchedRoom() string { return k.room }

// Wake has the writer look for events. A socket without filters is woken only if it may have lost its
// peer: otherwise each join would wake all peers of a full room.
func (k *Socket) Wake(list []watch.RoomChange) {
	k.mu.Lock()
	defer k.mu.Unlock()
	placesDue := k.waits.noteChanges(list)
	if placesDue || k.joined && (k.mail.watching || list == nil || mayEndAttachment(list, &k.caller)) {
		k.wakeWriter()
	}
}

// mayEndAttachment reports whether any of the changes may end a peer's attachment, or a user's membership.
func mayEndAttachment(list []watch.RoomChange, by *fsm.Caller) bool {
	return slices.ContainsFunc(list, func(c watch.RoomChange) bool {
		_, moved := slices.BinarySearch(c.Moved, by.Peer)
		_, unlisted := slices.BinarySearch(c.Users, by.User)
		return moved || unlisted || c.Ended
	})
}

// Offer puts the ephemeral messages that the socket wants into its inbox.
func (k *Socket) Offer(b *cluster.Burst, m *metrics.Set) {
	if k.mail.inbox.Wants.Load() == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.closed && k.mail.inbox.Put(b, k.caller.Peer, m) {
		k.wakeWriter()
	}
}

// Drain tells the client to move to another node.
func (k *Socket) Drain() { k.closeWith(wire.CloseDraining, "this node is draining") }

// SendAway is Drain, and implements handover.Client. The peer has arrived when it has a newer connection or has left.
func (k *Socket) SendAway() (locate func() (arrived, cameBack bool)) {
	k.Drain()
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.joined || k.caller.Kind != fsm.CallerPeer {
		return nil
	}
	node, room, id, gen := k.handler.node, k.room, k.caller.Peer, k.caller.Gen
	return func() (arrived, cameBack bool) {
		session := node.View().Session(room)
		if session == nil {
			return true, false
		}
		p := session.Peer(id)
		if p == nil {
			return true, false
		}
		arrived = p.Attached && p.Gen > gen
		return arrived, arrived && p.Node == node.ID()
	}
}

// Kill closes the TCP connection. It does so on a goroutine of its own, since a TLS connection may block
// while it sends its close alert.
func (k *Socket) Kill() { go func(conn net.Conn) { _ = conn.Close() }(k.ws.NetConn()) }

// Tick sends pings and bookmarks that are due, and closes a socket that is silent or cannot be served.
func (k *Socket) Tick(t watch.TickInfo) {
	pace := &k.hub.Pace
	now := t.Now.UnixMilli()
	silent := time.Duration(now-k.lastActivity.Load()) * time.Millisecond
	k.mu.Lock()
	if k.waits.markDue(now) {
		k.wakeWriter()
	}
	if silent >= pace.Ping && now-k.mail.lastPing >= pace.Ping.Milliseconds() {
		k.mail.ping, k.mail.lastPing = true, now
		k.wakeWriter()
	}
	// A tick comes ten times per Ping. 70 % leaves room for two late ticks, so a client waits for Ping at most.
	if k.joined && now-k.mail.lastWrite >= pace.Ping.Milliseconds()*7/10 {
		k.mail.bookmark = true
		k.wakeWriter()
	}
	k.mu.Unlock()
	switch code, text := k.helloTimer.overdue(t.Now, pace.Greeting); {
	case code != 0:
		k.closeWith(code, text)
	case t.Leaderless:
		k.closeWith(wire.CloseNoQuorum, "this node sees no leader")
	}
	if silent >= 3*pace.Ping {
		k.Kill()
	}
}

// Origin returns who is on the socket. The caller is empty before the hello.
func (k *Socket) Origin() (by fsm.Caller, from netip.Addr) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.joined {
		by = k.caller
	}
	return by, k.remote.Addr
}
