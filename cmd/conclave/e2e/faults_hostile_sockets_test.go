package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"
)

// hostility is one hostile load. Its requests are prepared beforehand, and answers are
// hardly looked at, so that the load on the machine is the servers'.
type hostility struct {
	t    *testing.T
	c    *testCluster
	ctx  context.Context
	from string // its address
	room string
	done sync.WaitGroup

	mayTimeOut bool // its writes queue up behind each other, on a slow machine for too long

	rounds               atomic.Int64 // of what the load does over and over
	ok, waiting, limited atomic.Int64 // answers
	other                atomic.Pointer[string]

	mu    sync.Mutex
	peers []*rawPeer
}

func (h *hostility) String() string {
	return fmt.Sprintf("%d rounds, %d requests done, %d refused as rate_limited", h.rounds.Load(), h.ok.Load(), h.limited.Load())
}

func (h *hostility) close() {
	h.mu.Lock()
	for _, p := range h.peers {
		p.conn.Close()
	}
	h.mu.Unlock()
	h.done.Wait()
}

// socketWindow is how many requests of a socket a node works on at once.
const socketWindow = 256

// rawPeer says prepared requests over a socket.
type rawPeer struct {
	h          *hostility
	conn       *websocket.Conn
	id         int
	frame      []byte
	answers    chan string   // the last answers, for those who look at them
	unanswered chan struct{} // has an item for each request of sayInWindow that has no answer yet
}

// peer joins the room at one of the nodes.
func (h *hostility) peer(node int) *rawPeer { return h.peerOf(h.room, node, "") }

// peerOf joins any room, with more fields in its hello.
func (h *hostility) peerOf(room string, node int, fields string) *rawPeer {
	url := "ws://" + h.c.nodes[node%len(h.c.nodes)].http + "/v1/rooms/" + room + "/socket"
	dialer := websocket.Dialer{NetDialContext: h.dial}
	conn, _, err := dialer.DialContext(h.ctx, url, nil) //nolint:bodyclose // the dialer keeps no body open
	if err != nil {
		h.fail("join: %v", err)
		return nil
	}
	p := &rawPeer{h: h, conn: conn, answers: make(chan string, 4), unanswered: make(chan struct{}, socketWindow)}
	h.mu.Lock()
	h.peers = append(h.peers, p)
	h.mu.Unlock()
	h.done.Go(p.read)
	p.ask(fmt.Sprintf(`"do":"hello","v":1,"client":"raw-%p-%d"%s}`, p, time.Now().UnixNano(), fields))
	return p
}

// fail fails the test unless the load has been ended.
func (h *hostility) fail(format string, args ...any) {
	if h.ctx.Err() == nil {
		h.t.Errorf(format, args...)
	}
}

// say sends a request: what stands behind its id.
func (p *rawPeer) say(request string) {
	p.id++
	p.frame = append(strconv.AppendInt(append(p.frame[:0], `{"id":`...), int64(p.id), 10), ',')
	p.frame = append(p.frame, request...)
	if err := p.conn.WriteMessage(websocket.TextMessage, p.frame); err != nil {
		p.h.fail("send: %v", err)
	}
}

// sayInWindow is say, but waits while the node would read no further request anyway. So the unread answers always fit
// into the kernel's buffers, however little CPU time this process gets, and no limit on slow clients applies.
func (p *rawPeer) sayInWindow(request string) {
	select {
	case p.unanswered <- struct{}{}:
		p.say(request)
	case <-p.h.ctx.Done():
	}
}

// ask sends a request and returns its answer.
func (p *rawPeer) ask(request string) string {
	p.say(request)
	id := fmt.Sprintf(`{"id":%d,`, p.id)
	for {
		select {
		case answer := <-p.answers:
			if strings.HasPrefix(answer, id) && !strings.Contains(answer, `"waiting":{`) {
				return answer
			}
		case <-p.h.ctx.Done():
			return ""
		}
	}
}

// read counts the answers. Only the beginning of each is kept.
func (p *rawPeer) read() {
	for {
		_, r, err := p.conn.NextReader()
		if websocket.IsCloseError(err, websocket.CloseNormalClosure) {
			return // it has left
		}
		if err != nil {
			p.h.fail("read: %v", err)
			return
		}
		var start [200]byte
		n, _ := io.ReadFull(r, start[:]) // most are shorter
		switch answer := start[:n]; {
		case p.h.ctx.Err() != nil:
			return // the end of the load may have cut the answer short
		case !bytes.HasPrefix(answer, []byte(`{"id":`)):
			continue // not an answer
		case bytes.Contains(answer, []byte(`"ok":`)):
			p.h.ok.Add(1)
		case bytes.Contains(answer, []byte(`"waiting":`)):
			p.h.waiting.Add(1)
		case bytes.Contains(answer, []byte(`"rate_limited"`)):
			p.h.limited.Add(1)
		case p.h.mayTimeOut && bytes.Contains(answer, []byte(` in time"`)):
		default:
			text := string(answer)
			p.h.other.CompareAndSwap(nil, &text)
		}
		select {
		case <-p.unanswered:
		default:
		}
		for sent := false; !sent; {
			select {
			case p.answers <- string(start[:n]):
				sent = true
			default: // nobody looks: the oldest makes room
				select {
				case <-p.answers:
				default:
				}
			}
		}
	}
}

// each calls f as often as said until the load ends. What comes late is not made up
// for.
func (h *hostility) each(every time.Duration, f func()) {
	for tick := time.NewTicker(every); ; {
		select {
		case <-tick.C:
			f()
			h.rounds.Add(1)
		case <-h.ctx.Done():
			tick.Stop()
			return
		}
	}
}
