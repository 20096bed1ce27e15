package stack

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client"
	"conclave/client/wire"
)

// visitor speaks raw frames in the lobby. It drops its connection again and again, and aims its return at the last
// milliseconds of its grace period.
type visitor struct {
	*device
	resume *wire.Resume // nil: it joins anew
	id     uint64       // of its latest hello
	open   bool         // that hello has had no final response, so it is repeated
}

func (w *world) newVisitor(user string) *visitor { return &visitor{device: w.newDevice(user, guest)} }

func (v *visitor) live() {
	for wait := time.Duration(0); v.rest(wait); {
		wait = upTo(v.rand, 50*time.Millisecond)
		err := v.visit()
		if !isFinal(err) {
			if v.resume != nil && !v.open {
				wait += lobbyGrace - 15*time.Millisecond
			}
			continue
		}
		f := failure{user: v.user, room: lobby, what: "visit", err: err}
		if v.resume != nil {
			f.session = v.resume.Session
		}
		add(v.rec, &v.rec.failures, f)
		v.resume, v.open = nil, false
	}
}

// isFinal reports whether an error tells a client not to try again.
func isFinal(err error) bool {
	e, ok := errors.AsType[*wire.Error](err)
	return ok && e.Retry == wire.RetryNever || closeCode(err) >= wire.CloseUnauthenticated
}

// closeCode returns the code with which a server has closed a socket, or 0.
func closeCode(err error) int {
	if closed, ok := errors.AsType[*websocket.CloseError](err); ok {
		return closed.Code
	}
	if closed, ok := errors.AsType[*client.CloseError](err); ok {
		return closed.Code
	}
	return 0
}

// visit connects, and watches for a short time.
func (v *visitor) visit() error {
	dialer := websocket.Dialer{NetDialContext: v.dial, HandshakeTimeout: time.Second}
	url := "ws://" + Addr(v.rand.IntN(len(v.Servers()))) + "/v1/rooms/" + lobby + "/socket"
	ws, res, err := dialer.DialContext(v.ctx, url, nil)
	if res != nil {
		res.Body.Close()
	}
	if err != nil {
		return err
	}
	defer ws.Close() // without a close frame, so the peer is detached
	if err := ws.SetReadDeadline(time.Now().Add(2 * time.Second)); err != nil {
		return err
	}
	if v.resume != nil {
		err = v.hello(ws, "")
	}
	if v.resume == nil || errors.Is(err, client.ErrUnauthenticated) {
		err = v.hello(ws, v.token)
	}
	if err == nil {
		err = ws.SetReadDeadline(time.Now().Add(upTo(v.rand, 200*time.Millisecond)))
	}
	for err == nil {
		_, err = v.read(ws)
	}
	return err
}

func (v *visitor) hello(ws *websocket.Conn, token string) error {
	if !v.open {
		v.id, v.open = v.id+1, true
	}
	hello := wire.Hello{
		ID: v.id, Do: "hello", V: wire.Version, Client: v.user, Token: token, Resume: v.resume, Watch: []wire.Filter{{}},
	}
	if err := ws.WriteJSON(hello); err != nil {
		return err
	}
	f, err := v.read(ws)
	if err != nil {
		return err
	}
	if f.Error != nil {
		v.open = f.Error.Retry != wire.RetryNever
		return f.Error
	}
	var w wire.Welcome
	if err := json.Unmarshal(f.OK, &w); err != nil || w.Session == nil {
		return wire.Errorf(wire.BadRequest, "the first frame is no welcome: %+v", f)
	}
	next := &wire.Resume{Session: *w.Session, Peer: w.Peer, Key: w.ResumeKey}
	if w.StreamResumed {
		next.Rev = v.resume.Rev
	}
	v.resume, v.open = next, false
	return nil
}

// read reads a frame, and records what it shows.
func (v *visitor) read(ws *websocket.Conn) (*wire.Frame, error) {
	f := new(wire.Frame)
	if err := ws.ReadJSON(f); err != nil || f.ID != 0 || v.resume == nil {
		return f, err
	}
	if f.Reset != "" {
		v.resume.Rev = nil
	}
	if f.Rev != nil {
		v.resume.Rev = f.Rev
		v.rec.shown(v.user, lobby, client.Update{Rev: *f.Rev, Snapshot: f.Snapshot, Events: f.Events})
	}
	return f, nil
}
