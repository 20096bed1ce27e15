package socket

import (
	"errors"
	"maps"
	"runtime"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
)

// round is what the writer writes before it flushes.
type round struct {
	items     []Item
	ephemeral []*cluster.Ephemeral
	places    map[uint64]*service.Wait // of which the client may be told a new place in line
	pong      []byte
	ping      bool
	bookmark  bool
	closeCode int
	closeText string
}

// wakeWriter starts the writer unless it runs, and has it look for work. Callers hold mu.
func (k *Socket) wakeWriter() {
	k.hasWork = true
	if !k.writing && !k.closed {
		k.writing = true
		k.tasks++
		k.handler.writers.Start(k)
	}
}

// RunWriter writes round after round, until there is nothing left to write.
func (k *Socket) RunWriter() {
	defer k.taskDone()
	defer k.recoverPanic()
	var cut *watch.CutOff
	for {
		w, ok := k.nextRound()
		if !ok {
			return
		}
		k.writer.Start()
		err := k.writeRound(&w)
		if err == nil {
			err = k.out.Flush()
		}
		k.chargeRound(&w)
		k.finishRound(&w)
		switch {
		case errors.Is(err, watch.ErrSlow):
			k.closeWith(wire.CloseSlow, err.Error())
		case errors.As(err, &cut):
			k.closeWith(cut.Code, cut.Error())
		case err != nil && !errors.Is(err, watch.ErrClosing):
			k.stopWriting(err)
			return
		}
		if w.closeCode != 0 {
			k.stopWriting(k.sendClose(w.closeCode, w.closeText))
			return
		}
	}
}

// nextRound takes all that waits to be written. ok is false when there is nothing, or the socket is
// closed.
func (k *Socket) nextRound() (_ round, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.hasWork || k.closed {
		k.writing = false
		return round{}, false
	}
	k.hasWork = false
	w := round{k.queue, k.inbox.Take(), nil, k.pong, k.ping, k.bookmark, k.closeCode, k.closeText}
	k.watching = k.watching || len(w.items) > 0
	k.queue, k.pong, k.ping, k.bookmark = nil, nil, false, false
	if k.placesDue {
		w.places, k.placesDue = maps.Clone(k.waits), false
	}
	return w, true
}

// writeRound puts the frames of a round into the outbox: first the events of the stream, then the answers.
// What an answer reports has been published before, so a client sees the events of its write before the
// answer.
func (k *Socket) writeRound(w *round) error {
	var session *fsm.Session
	if k.stream != nil {
		v, now, err := k.stream.FollowDue(len(w.items) > 0 || w.closeCode != 0)
		if err != nil {
			return err
		}
		session = now
		if code, text := k.checkPeer(v, session); code != 0 {
			k.closeWith(code, text)
		} else if err := k.writeEphemeral(w.ephemeral, v, session); err != nil {
			return err
		} else if err := k.writeCounts(); err != nil {
			return err
		}
	}
	if k.stream != nil && len(w.items) > 0 {
		k.stream.ChargeAuthor(k.writer.Lap())
	}
	begun := time.Now()
	for _, it := range w.items {
		if err := it.Send(); err != nil {
			return err
		}
		if time.Since(begun) > busyTime {
			begun = time.Now()
			runtime.Gosched()
			k.writer.Waited(begun)
			begun = time.Now()
		}
	}
	if err := k.writePlaces(w.places, session); err != nil {
		return err
	}
	if w.pong != nil {
		if err := k.out.putFrame(opPong, w.pong); err != nil {
			return err
		}
	}
	if w.bookmark && !k.out.wrote && k.stream != nil {
		if err := k.stream.Bookmark(); err != nil {
			return err
		}
	}
	if w.ping {
		return k.out.putFrame(opPing, nil)
	}
	return nil
}

// chargeRound charges the rest of a round: responses to the socket's caller, and events to whoever has caused them.
func (k *Socket) chargeRound(w *round) {
	switch took := k.writer.Lap(); {
	case k.stream == nil:
		k.handler.limits.Throttle.Arrived(k.remote.Addr, took)
	case len(w.items) > 0:
		k.handler.limits.Throttle.Request(k.remote.Addr, k.caller.Address, took, 0)
	default:
		k.stream.ChargeAuthor(took)
	}
}

// writeEphemeral sends ephemeral messages. One whose sender's node is ahead of this one goes back to the
// inbox. The next change in the room starts the next round.
func (k *Socket) writeEphemeral(messages []*cluster.Ephemeral, v *fsm.View, session *fsm.Session) error {
	wrote := k.out.wrote
	early, err := k.stream.SendEphemeral(messages, v, session)
	k.out.wrote = wrote // ephemeral messages do not delay a bookmark
	if len(early) > 0 {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.inbox.Waiting.Return(early)
	}
	return err
}

// writeCounts sends the peer count and the tallies that have changed, and then a bookmark. A watcher that gets little
// else would otherwise have only an old revision from which to resume.
func (k *Socket) writeCounts() error {
	wrote := k.out.wrote
	k.out.wrote = false
	err := k.stream.SendCounts()
	if err == nil && k.out.wrote && !wrote {
		err = k.stream.Bookmark()
	}
	k.out.wrote = k.out.wrote || wrote
	return err
}

// finishRound completes the requests that a round has answered.
func (k *Socket) finishRound(w *round) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, it := range w.items {
		if it.answer {
			k.openRequests--
			k.giveBack(it.weight)
		}
	}
	k.watching = k.stream != nil && len(k.stream.Filters) > 0
	if k.out.wrote {
		k.out.wrote = false
		k.lastWrite = time.Now().UnixMilli()
	}
	k.changed.Broadcast()
}

// sendClose writes the close frame. The client then has lingerTime to answer it.
func (k *Socket) sendClose(code int, text string) error {
	if len(text) > 120 { // a control frame holds 125 bytes, the code included
		text = strings.ToValidUTF8(text[:120], "")
	}
	err := k.out.putFrame(opClose, websocket.FormatCloseMessage(code, text))
	if err == nil || errors.Is(err, watch.ErrClosing) {
		err = k.out.Flush()
	}
	if err == nil {
		err = k.ws.SetReadDeadline(time.Now().Add(lingerTime))
	}
	return err
}

// stopWriting marks the socket as closed for writing. After an error it closes the connection too, which
// ends the reader.
func (k *Socket) stopWriting(err error) {
	k.mu.Lock()
	k.closed, k.writing = true, false
	if k.closeCode == 0 {
		k.closeCode = wire.CloseSlow
	}
	k.changed.Broadcast()
	k.mu.Unlock()
	if err != nil {
		_ = k.ws.Close()
	}
}

// checkPeer compares the socket with what the log says of its peer, at view v. session is the socket's own
// session in that view, nil if it has ended. If the peer is not this socket's any more, checkPeer returns
// the close code and its text.
func (k *Socket) checkPeer(v *fsm.View, session *fsm.Session) (code int, text string) {
	k.mu.Lock()
	left := k.leaving || k.ending
	k.mu.Unlock()
	if left || k.caller.Kind != fsm.CallerPeer {
		return 0, ""
	}
	if session == nil {
		return wire.CloseSessionEnded, "the session has ended"
	}
	// Each attach and each detach starts a generation. A later one than this socket's means that another
	// connection has attached the peer, or that somebody else has detached it.
	switch p := k.stream.Peer; {
	case p == nil:
		if k.graceExpired(v) {
			return wire.CloseNoQuorum, "this node was cut off from the cluster, and the peer's grace ran out; join again"
		}
		return wire.CloseRemoved, "the peer was removed from the room"
	case p.Gen <= k.caller.Gen:
		return 0, ""
	case p.Attached && k.isLateHello(p):
		return wire.CloseNoQuorum, "a late hello of an earlier connection has taken the peer; resume it"
	case p.Attached && p.Client == k.client && k.takeoverIsFresh():
		return 0, ""
	case p.Attached:
		return wire.CloseReplaced, "a newer connection of this client has taken over the peer"
	}
	return wire.CloseNoQuorum, "the peer was detached by another connection or by the cluster; resume it"
}

// isLateHello reports whether the peer was taken by a hello that the client sent no later than this socket's. A client
// repeats an id only after it has given up on a connection, so no resume can take the peer from a connection in use.
// A hello that has the resume key which this socket has made is newer, whatever its id.
func (k *Socket) isLateHello(p *fsm.Peer) bool {
	return p.Client == k.client && p.Hello != 0 && p.Hello <= k.helloID && p.Key != k.newKey
}

// takeoverTime is how long a socket waits before it accepts that another connection of its client has
// taken over the peer.
const takeoverTime = time.Second

// takeoverIsFresh reports whether less than takeoverTime has passed since another connection of this
// client attached the peer. That connection may be an older one whose hello reached the log late, after
// the connection had closed. Then its node soon detaches the peer, and this client is told to resume. If
// that does not happen, the other connection is the newer one. This is a guess, for rules without fsm.Peer.Hello.
func (k *Socket) takeoverIsFresh() bool {
	if k.takenOverAt.IsZero() {
		k.takenOverAt = time.Now()
		time.AfterFunc(takeoverTime, func() { k.Wake(nil) })
	}
	return time.Since(k.takenOverAt) < takeoverTime
}

// graceExpired reports whether the peer left because its grace ran out. Since this socket is open, that
// means that the cluster had lost contact with this node.
func (k *Socket) graceExpired(v *fsm.View) bool {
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
