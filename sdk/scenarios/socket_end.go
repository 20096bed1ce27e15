//go:build unix

package scenarios

import "github.com/gorilla/websocket"

// maxQueued is far more frames than a scenario has in flight. An end that falls further behind is disconnected.
const maxQueued = 1024

// end is one side of a socket. Its own goroutine writes to it, so that the proxy never blocks while it holds its lock.
type end struct {
	ws     *websocket.Conn
	queue  chan message
	closed bool // queue is closed; guarded by the proxy's mu
}

type message struct {
	opcode int
	data   []byte
}

func newEnd(ws *websocket.Conn) *end { return &end{ws: ws, queue: make(chan message, maxQueued)} }

func (e *end) send(opcode int, data []byte) {
	if len(e.queue) == maxQueued {
		e.hangUp()
	}
	if !e.closed {
		e.queue <- message{opcode, data}
	}
}

// hangUp closes the connection after the frames that are already queued.
func (e *end) hangUp() {
	if !e.closed {
		e.closed = true
		close(e.queue)
	}
}

func (e *end) write() {
	defer e.ws.Close()
	for m := range e.queue {
		if e.ws.WriteMessage(m.opcode, m.data) != nil {
			return
		}
	}
}
