//go:build unix

package scenarios

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/gorilla/websocket"
)

// socket is one WebSocket of a client, with its counterpart at a node. The proxy's mu guards its state.
type socket struct {
	p            *proxy
	client, node *end
	nodeIndex    int
	audit        socketAudit
	pending      map[int]pendingRequest // forwarded and not answered, by id
	refusedAt    time.Time              // when the proxy last refused a request
	withheld     int                    // the id of the tally whose counts are withheld

	silent   bool // nothing passes in either direction, not even the end of the connection
	mute     bool // nothing reaches the client any more
	stalled  bool // what is for the client waits for a release
	skipping bool // the stream is dropped until the next reset

	// unwelcome means that the response to hello was masked. Pings and pongs no longer pass, because the node takes a
	// pong as proof that the client has its response, and would then refuse the repeat.
	unwelcome bool

	heldRequests  [][]byte // while there are some, later requests queue behind them
	heldResponses [][]byte
	heldStream    [][]byte
	holdsStream   bool
}

type pendingRequest struct {
	kind  string
	fault fault
}

func openSocket(p *proxy, nodeIndex int, client, node *websocket.Conn) *socket {
	s := &socket{
		p: p, client: newEnd(client), node: newEnd(node), nodeIndex: nodeIndex,
		audit: socketAudit{answered: map[int]bool{}}, pending: map[int]pendingRequest{},
	}
	p.work.Go(s.client.write)
	p.work.Go(s.node.write)
	p.work.Go(func() { s.read("client", s.client, s.node, s.request) })
	p.work.Go(func() { s.read("node", s.node, s.client, s.fromNode) })
	return s
}

// read passes the frames of one end to handle, and its pings, pongs and close code to the other end.
func (s *socket) read(who string, from, to *end, handle func([]byte)) {
	locked := func(f func()) {
		s.p.mu.Lock()
		defer s.p.mu.Unlock()
		f()
	}
	control := func(opcode int) func(string) error {
		return func(data string) error {
			locked(func() {
				if !s.silent && !s.stalled && !s.unwelcome {
					to.send(opcode, []byte(data))
				}
			})
			return nil
		}
	}
	from.ws.SetPingHandler(control(websocket.PingMessage))
	from.ws.SetPongHandler(control(websocket.PongMessage))
	from.ws.SetCloseHandler(func(int, string) error { return nil }) // the reply is sent below, in order
	for {
		_, data, err := from.ws.ReadMessage()
		if err == nil {
			locked(func() { handle(data) })
			continue
		}
		locked(func() {
			code := websocket.CloseAbnormalClosure
			if closed, ok := errors.AsType[*websocket.CloseError](err); ok && closed.Code != code {
				code = closed.Code
				frame := websocket.FormatCloseMessage(code, closed.Text)
				from.send(websocket.CloseMessage, frame)
				if !s.silent {
					to.send(websocket.CloseMessage, frame)
				}
			}
			s.p.note("close", map[string]any{"by": who, "code": code})
			if from.hangUp(); !s.silent {
				to.hangUp()
			}
		})
		return
	}
}

// firstTTL finds a TTL however a client wraps its write.
var firstTTL = regexp.MustCompile(`"ttl_ms":(\d+)`)

// request handles a frame of the client.
func (s *socket) request(data []byte) {
	frame := parseObject(data)
	id, kind := frame.number("id"), kindOf(frame)
	entry := map[string]any{"kind": kind, "id": id, "repeat": s.p.audit.request(&s.audit, id, kind, data)}
	s.p.audit.checkFloors(frame, kind, entry)
	if kind == "hello" {
		resume := parseObject(frame["resume"])
		entry["client"], entry["node"] = frame["client"], s.nodeIndex
		entry["resume"], entry["rev"] = resume != nil, resume.has("rev")
	}
	if ttl := firstTTL.FindSubmatch(data); ttl != nil {
		entry["ttl_ms"] = json.RawMessage(ttl[1])
	}
	if !s.refusedAt.IsZero() {
		entry["after_refusal_ms"] = time.Since(s.refusedAt).Milliseconds()
	}
	s.p.note("request", entry)
	if s.silent || s.node.closed {
		return
	}
	f := s.p.nextFault(kind)
	s.pending[id] = pendingRequest{kind, f}
	if f.name == "withhold" {
		s.withheld = id
	}
	switch {
	case f.Refuse != "":
		s.refusedAt = time.Now()
		s.respond(id, f.refusal(id))
	case f.name == "silence":
		s.silent = true
	case f.name == "lose_and_cut":
		s.cut()
	case kind == "ping" && s.heldRequests != nil: // a hold should not look like a dead connection
		s.respond(id, fmt.Appendf(nil, `{"id":%d,"ok":{"rev":0,"now":%q}}`,
			id, time.Now().UTC().Format("2006-01-02T15:04:05.000Z")))
	case f.name == "hold" || s.heldRequests != nil:
		s.heldRequests = append(s.heldRequests, data)
	case f.name == "forget_rev":
		s.node.send(websocket.TextMessage, withoutRev(frame))
	default:
		s.mute = s.mute || f.name == "lose_response_and_cut" // the write's own event is lost, too
		s.node.send(websocket.TextMessage, data)
	}
}

func (s *socket) fromNode(data []byte) {
	if frame := parseObject(data); frame.has("id") {
		s.response(frame, data)
	} else {
		s.stream(frame, data)
	}
}

func (s *socket) response(frame object, data []byte) {
	id, ok := frame.number("id"), parseObject(frame["ok"])
	request := s.pending[id]
	if frame.has("waiting") {
		s.p.audit.floors.noteWait(id)
		s.deliver(data)
		s.p.note("waiting", map[string]any{})
		return
	}
	delete(s.pending, id)
	if request.kind == "hello" && ok.has("peer") {
		s.p.peer = ok.text("peer")
	}
	switch f := request.fault; {
	case f.name == "lose_response_and_cut":
		s.cut()
	case f.name == "hold_response":
		s.heldResponses = append(s.heldResponses, data)
	case f.name == "drop_value" && ok != nil:
		s.respond(id, withoutValues(frame))
	case f.Mask != "":
		s.unwelcome = s.unwelcome || request.kind == "hello"
		s.respond(id, f.refusal(id))
	case s.p.pingMs != 0 && ok.has("ping_ms"):
		ok["ping_ms"] = encode(s.p.pingMs)
		frame["ok"] = encode(ok)
		s.respond(id, encode(frame))
	default:
		s.respond(id, data)
	}
	entry := map[string]any{"kind": request.kind, "ok": ok != nil}
	if ok == nil {
		entry["code"] = parseObject(frame["error"])["code"]
	}
	s.p.note("response", entry)
}

// stream handles a frame that is not a response: events, a page of a snapshot, a reset or a bookmark.
func (s *socket) stream(frame object, data []byte) {
	if s.skipping = s.skipping && !frame.has("reset"); s.skipping {
		return
	}
	if frame.has("tally") && frame.number("for") == s.withheld {
		data = fmt.Appendf(nil, `{"tally":{"counts":null,"withheld":"min_changes"},"for":%d}`, s.withheld)
	}
	if s.p.garbled != "" && bytes.Contains(data, []byte(s.p.garbled)) {
		data = data[:len(data)/2]
	}
	isLastPage := frame.has("snapshot") && frame.has("rev")
	if isLastPage {
		switch s.p.nextFault("snapshot").name {
		case "first_page":
			var first []byte
			first, data = splitSnapshot(frame)
			s.deliver(first)
			s.holdsStream = true
		case "hold":
			s.holdsStream = true
		}
	}
	if s.holdsStream {
		s.heldStream = append(s.heldStream, data)
	} else {
		s.deliver(data)
	}
	if frame.has("snapshot") {
		s.p.note("page", map[string]any{"last": isLastPage})
	} else if frame.has("reset") {
		s.p.note("reset", map[string]any{})
	}
}

func (s *socket) respond(id int, data []byte) {
	s.audit.answered[id] = !s.silent && !s.mute
	s.deliver(data)
}

func (s *socket) deliver(data []byte) {
	if s.stalled {
		s.heldResponses = append(s.heldResponses, data)
	} else if !s.silent && !s.mute {
		s.client.send(websocket.TextMessage, data)
	}
}

// release forwards everything that is held.
func (s *socket) release() {
	for _, data := range s.heldRequests {
		s.node.send(websocket.TextMessage, data)
	}
	for _, data := range s.heldStream {
		s.deliver(data)
	}
	s.heldRequests, s.heldStream, s.holdsStream = nil, nil, false
	s.releaseResponses()
}

// releaseResponses forwards the responses that are held, and stops waiting to hold those that have not come yet.
func (s *socket) releaseResponses() {
	s.stalled = false
	for id, request := range s.pending {
		if request.fault.name == "hold_response" {
			s.pending[id] = pendingRequest{kind: request.kind}
		}
	}
	for _, data := range s.heldResponses {
		s.deliver(data)
	}
	s.heldResponses = nil
}

// cut ends both connections without a close frame, as a failing network does.
func (s *socket) cut() {
	s.client.hangUp()
	s.node.hangUp()
}
