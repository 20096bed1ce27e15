package socket

import (
	"errors"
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

// writer writes a socket's frames. It runs in a shift, and only while the mailbox has something. No other goroutine
// uses its fields meanwhile.
type writer struct {
	work
	k      *Socket
	out    outbox
	stream *watch.Stream // nil before hello
	held   *fsm.View     // that the stream has followed in the present round; nil if it has no session

	finishing bool // see finishWrites
}

// mailbox is what other goroutines leave for the writer. Socket.mu guards it.
type mailbox struct {
	queue    []item      // written in this order
	inbox    watch.Inbox // ephemeral messages
	pong     []byte      // payload of the client's ping, nil when it is answered
	ping     bool
	bookmark bool

	hasWork   bool  // the writer must look for something to write
	writing   bool  // the writer is one of the socket's tasks
	watching  bool  // the stream has filters, or may get some in the present round
	lastPing  int64 // Unix ms
	lastWrite int64 // Unix ms
}

// wakeWriter starts the writer unless it runs, and has it look for work. Callers hold mu.
func (k *Socket) wakeWriter() {
	k.mail.hasWork = true
	if !k.mail.writing && !k.closed {
		k.mail.writing = true
		k.tasks++
		k.handler.writers.Start(&k.writer)
	}
}

// round is what the writer writes before it flushes.
type round struct {
	items     []item
	ephemeral []*cluster.Ephemeral
	places    map[uint64]*service.Wait // of which the client may be told a new place in line
	pong      []byte
	ping      bool
	bookmark  bool
	closeCode int
	closeText string
}

// run writes round after round, until there is nothing left to write.
func (w *writer) run() {
	k := w.k
	defer k.taskDone()
	defer k.recoverPanic()
	var cut *watch.AccessLost
	for {
		rnd, ok := w.nextRound()
		if !ok {
			return
		}
		w.Start()
		err := w.writeRound(&rnd)
		if err == nil {
			err = w.out.flush()
		}
		if rnd.ping {
			k.heartbeat.Load().notePing()
		}
		w.chargeRound(&rnd)
		w.finishRound(&rnd)
		switch {
		case errors.Is(err, watch.ErrSlow):
			k.closeWith(wire.CloseSlow, err.Error())
		case errors.As(err, &cut):
			k.closeWith(cut.Code, cut.Error())
		case err != nil && !errors.Is(err, watch.ErrClosing):
			k.stopWriting(err)
			return
		}
		if rnd.closeCode != 0 {
			k.stopWriting(w.sendClose(rnd.closeCode, rnd.closeText))
			return
		}
	}
}

// nextRound takes all that waits to be written. ok is false when there is nothing, or the socket is
// closed.
func (w *writer) nextRound() (_ round, ok bool) {
	k := w.k
	k.mu.Lock()
	defer k.mu.Unlock()
	m := &k.mail
	if !m.hasWork || k.closed {
		m.writing = false
		return round{}, false
	}
	m.hasWork = false
	rnd := round{m.queue, m.inbox.Take(), k.waits.takeDue(), m.pong, m.ping, m.bookmark, k.closeCode, k.closeText}
	m.watching = m.watching || len(rnd.items) > 0
	m.queue, m.pong, m.ping, m.bookmark = nil, nil, false, false
	return rnd, true
}

// writeRound puts the frames of a round into the outbox: first the events of the stream, then the answers.
// What an answer reports has been published before, so a client sees the events of its write before the
// answer.
func (w *writer) writeRound(rnd *round) error {
	var session *fsm.Session
	if w.stream != nil {
		v, now, err := w.stream.FollowDue(len(rnd.items) > 0 || rnd.closeCode != 0)
		if err != nil {
			return w.finishWrites(rnd.items, err)
		}
		if session = now; session != nil {
			w.held = v
		}
		if w.stream.Self != "" {
			w.k.isBackend.Store(w.stream.Peer.IsBackend())
		}
		w.stream.HoldView()
		defer func() {
			w.held = nil
			w.stream.ReleaseView()
		}()
		if code, text := w.k.attachment.check(v, session); code != 0 {
			w.k.closeWith(code, text)
		} else if err := w.writeEphemeral(rnd.ephemeral, v, session); err != nil {
			return err
		} else if err := w.writeCounts(); err != nil {
			return err
		}
	}
	if w.stream != nil && len(rnd.items) > 0 {
		w.stream.ChargeAuthor(w.Lap())
	}
	begun := time.Now()
	for i := range rnd.items {
		it := &rnd.items[i]
		if err := it.send(); err != nil {
			return w.finishWrites(rnd.items[i+1:], err)
		}
		if it.send = nil; it.request != nil { // the rest of the round may take long
			w.k.mail.inbox.AddResults(-it.request.valueBytes)
		}
		if time.Since(begun) > busyTime {
			begun = time.Now()
			runtime.Gosched()
			w.Waited(begun)
			begun = time.Now()
		}
	}
	if err := w.writePlaces(rnd.places, session); err != nil {
		return err
	}
	if rnd.pong != nil {
		if err := w.out.putFrame(opPong, rnd.pong); err != nil {
			return err
		}
	}
	if rnd.bookmark && !w.out.wrote && w.stream != nil {
		if err := w.stream.Bookmark(); err != nil {
			return err
		}
	}
	if rnd.ping {
		return w.out.putFrame(opPing, w.k.heartbeat.Load().pingPayload())
	}
	return nil
}

// view returns the state from which the present round answers reads.
func (w *writer) view() *fsm.View {
	if w.held != nil {
		return w.held
	}
	return w.k.handler.node.View().OfRoom(w.k.room)
}

// chargeRound charges the rest of a round: responses to the socket's caller, and events to whoever has caused them.
func (w *writer) chargeRound(rnd *round) {
	k := w.k
	switch took := w.Lap(); {
	case w.stream == nil:
		k.handler.limits.Throttle.Arrived(k.remote.Addr, took)
	case len(rnd.items) > 0:
		k.handler.limits.Throttle.Responded(k.user(), took)
	default:
		w.stream.ChargeAuthor(took)
	}
}

// writeEphemeral sends ephemeral messages. One whose sender's node is ahead of this one goes back to the
// inbox. The next change in the room starts the next round.
func (w *writer) writeEphemeral(messages []*cluster.Ephemeral, v *fsm.View, session *fsm.Session) error {
	k := w.k
	wrote := w.out.wrote
	early, err := w.stream.SendEphemeral(messages, v, session)
	w.out.wrote = wrote // ephemeral messages do not delay a bookmark
	if len(early) > 0 {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.mail.inbox.Return(early)
	}
	return err
}

// writeCounts sends the peer count and the tallies that have changed, and then a bookmark. A watcher that gets little
// else would otherwise have only an old revision from which to resume.
func (w *writer) writeCounts() error {
	wrote := w.out.wrote
	w.out.wrote = false
	err := w.stream.SendCounts()
	if err == nil && w.out.wrote && !wrote {
		err = w.stream.Bookmark()
	}
	w.out.wrote = w.out.wrote || wrote
	return err
}

// finishRound completes the requests that a round has answered.
func (w *writer) finishRound(rnd *round) {
	k := w.k
	answered, bytes := 0, 0
	for _, it := range rnd.items {
		if it.answer {
			answered, bytes = answered+1, bytes+it.weight
		}
	}
	if answered > 0 {
		k.window.Done(answered, bytes)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.mail.watching = w.stream != nil && len(w.stream.Filters) > 0
	if w.out.wrote {
		w.out.wrote = false
		k.mail.lastWrite = time.Now().UnixMilli()
	}
}

// sendClose writes the close frame. The client then has closeTimeout to answer it.
func (w *writer) sendClose(code int, text string) error {
	if len(text) > 120 { // a control frame holds 125 bytes, the code included
		text = strings.ToValidUTF8(text[:120], "")
	}
	err := w.out.putFrame(opClose, websocket.FormatCloseMessage(code, text))
	if err == nil || errors.Is(err, watch.ErrClosing) {
		err = w.out.flush()
	}
	if err == nil {
		err = w.k.ws.SetReadDeadline(time.Now().Add(closeTimeout))
	}
	return err
}
