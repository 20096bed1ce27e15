package stack

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

// spectator watches the gallery over a plain WebSocket. A client library would hide the order of the frames, and its
// requests would flush what the node has forgotten to send.
type spectator struct {
	*world
	user, role, token string
	node              int
	writes            bool

	mu      sync.Mutex // guards what follows
	conn    *memnet.Conn
	streams [][]wire.Frame // what each connection has delivered
	rev     uint64         // of the last snapshot or events
}

func (s *spectator) live() {
	for s.ctx.Err() == nil {
		s.watch()
		s.disconnects.Add(1)
		time.Sleep(300 * time.Millisecond)
	}
}

// watch records the frames of one connection, until it fails.
func (s *spectator) watch() {
	dialer := websocket.Dialer{NetDialContext: s.Clients.DialContext, HandshakeTimeout: time.Second}
	ws, response, err := dialer.DialContext(s.ctx, fmt.Sprintf("ws://%s/v1/rooms/%s/socket", Addr(s.node), gallery), nil)
	if err != nil {
		return
	}
	defer response.Body.Close()
	defer ws.Close()
	defer context.AfterFunc(s.ctx, func() { ws.Close() })()
	s.mu.Lock()
	s.conn, s.streams = ws.NetConn().(*memnet.Conn), append(s.streams, nil)
	s.mu.Unlock()

	err = ws.WriteJSON(wire.Hello{
		ID: 1, Do: "hello", V: wire.Version, Client: fmt.Sprint(s.user, len(s.streams)), Token: s.token, Observe: !s.writes,
		Watch: []wire.Filter{{Keys: []string{"*"}}}, Deltas: true, IntervalMs: galleryInterval.Milliseconds(),
	})
	for id := 2; err == nil; {
		var f wire.Frame
		if ws.ReadJSON(&f) != nil || f.Error != nil {
			return
		}
		s.note(f)
		// An interval has just begun, so the node withholds the event of this write.
		if s.writes && len(f.Events) > 0 && f.Events[0].Key == "canvas" && s.rest(0) {
			err = ws.WriteJSON(map[string]any{"id": id, "do": "put", "key": "note", "value": *f.Rev})
			id++
		}
	}
}

func (s *spectator) note(f wire.Frame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := &s.streams[len(s.streams)-1]
	*last = append(*last, f)
	s.rev = max(s.rev, revOfFrame(f))
}

// revOfFrame returns the revision that a stream has reached with a frame, or 0 if the frame does not move it.
func revOfFrame(f wire.Frame) uint64 {
	if f.Rev == nil || f.Reset != "" && f.Snapshot == nil {
		return 0
	}
	return *f.Rev
}

func (s *spectator) reached() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rev
}

func (s *spectator) stall(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conn.Stall(on)
}
