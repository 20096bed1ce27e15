//go:build unix

package scenarios

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

// proxy stands between one client and the cluster, with a port for each node. It relays WebSockets frame by frame,
// injects the faults that the scenario asks for, and records what it sees in the client's journal.
type proxy struct {
	journal *journal
	roomID  string // the random part of the room's name
	urls    []string
	servers []*http.Server
	work    sync.WaitGroup
	ended   chan struct{} // closed by stop
	uplink  thinLink
	front   *front // nil unless the client uses HTTP

	mu      sync.Mutex         // guards everything below, and the state of the sockets
	sockets []*socket          // in the order in which they were opened
	faults  map[string][]fault // by kind of frame; each frame takes the first one
	down    bool               // new connections fail
	silent  int                // the node whose new connections get no response, or nobody, or whoeverIsNext
	toHang  int                // how many of the next sockets get no response, whatever their node
	hanging int                // how many such connections the client has open
	pingMs  int                // replaces ping_ms in the responses to hellos, unless it is 0
	garbled string             // frames of the stream with this text become unreadable, unless it is ""
	stopped bool
	peer    string // from the last response to a hello
	audit   audit
	pace    pace
}

const nobody, whoeverIsNext = -1, -2

func startProxy(nodes []string, roomID string, j *journal, roundTrip time.Duration) (*proxy, error) {
	p := &proxy{journal: j, roomID: roomID, faults: map[string][]fault{}, silent: nobody, ended: make(chan struct{})}
	p.pace.roundTrip, p.pace.nodes = roundTrip, len(nodes)
	for i, node := range nodes {
		l, err := new(net.ListenConfig).Listen(context.Background(), "tcp", "127.0.0.1:0")
		if err != nil {
			p.stop()
			return nil, err
		}
		if roundTrip > 0 {
			l = &distantListener{Listener: l, oneWay: roundTrip / 2, stopped: p.ended, work: &p.work, thin: &p.uplink}
		}
		server := &http.Server{Handler: p.handler(i, node)}
		p.urls, p.servers = append(p.urls, "http://"+l.Addr().String()), append(p.servers, server)
		p.work.Go(func() { _ = server.Serve(l) }) // it ends with stop
	}
	return p, nil
}

func (p *proxy) handler(node int, address string) http.HandlerFunc {
	plain := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	plain.ErrorLog = log.New(io.Discard, "", 0) // scenarios kill nodes on purpose
	return func(w http.ResponseWriter, r *http.Request) {
		// A client of a finished run may still be reconnecting, to a port that this proxy has got since.
		if strings.HasPrefix(r.URL.Path, "/v1/rooms/") && !strings.Contains(r.URL.Path, p.roomID) {
			panic(http.ErrAbortHandler)
		}
		upgrade := websocket.IsWebSocketUpgrade(r)
		p.mu.Lock()
		if p.silent == whoeverIsNext && upgrade { // the Go client first asks any node for its version, over HTTP
			p.silent = node
		}
		down, silent, open := p.down, p.silent == node, p.openConnections()
		if upgrade && p.toHang > 0 {
			silent = true
			p.toHang--
		}
		if upgrade || down || open > 0 {
			attempt := map[string]any{"node": node, "open": open}
			p.pace.describe(attempt, node)
			p.note("attempt", attempt)
		}
		p.mu.Unlock()
		switch {
		case silent:
			p.hang(r, node)
		case down:
			panic(http.ErrAbortHandler) // closes the connection without a response
		case upgrade:
			p.relay(w, r, node, address)
		default:
			plain.ServeHTTP(w, r)
		}
	}
}

// openConnections counts the sockets and unanswered attempts that the client has not ended. The caller holds mu.
func (p *proxy) openConnections() int {
	open := p.hanging
	for _, s := range p.sockets {
		if !s.client.closed {
			open++
		}
	}
	return open
}

// hang gives a request no response, until the client gives it up.
func (p *proxy) hang(r *http.Request, node int) {
	p.mu.Lock()
	p.hanging++
	p.mu.Unlock()
	<-r.Context().Done()
	p.mu.Lock()
	p.hanging--
	p.mu.Unlock()
	p.note("given_up", map[string]any{"node": node})
}

// relay connects to the node, accepts the client's WebSocket, and starts the goroutines of both ends.
func (p *proxy) relay(w http.ResponseWriter, r *http.Request, node int, address string) {
	header := http.Header{"Authorization": r.Header["Authorization"], "User-Agent": r.Header["User-Agent"]}
	toNode, res, err := new(websocket.Dialer).DialContext(r.Context(), "ws://"+address+r.RequestURI, header)
	if err != nil {
		if res == nil {
			panic(http.ErrAbortHandler)
		}
		defer res.Body.Close()
		w.Header().Set("Content-Type", res.Header.Get("Content-Type"))
		w.WriteHeader(res.StatusCode)
		_, _ = io.Copy(w, res.Body) // the client may be gone
		return
	}
	toClient, err := (&websocket.Upgrader{CheckOrigin: func(*http.Request) bool { return true }}).Upgrade(w, r, nil)
	if err != nil {
		toNode.Close()
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped || p.down {
		toNode.Close()
		toClient.Close()
		return
	}
	p.sockets = append(p.sockets, openSocket(p, node, toClient, toNode))
}

func (p *proxy) note(event string, fields map[string]any) {
	fields["event"] = event
	p.journal.add(parseObject(encode(fields)))
}

// command is the arguments of a proxy step.
type command struct {
	On     string  // a kind of frame
	Faults []fault // for the next frames of that kind
	Do     string  // a key of socketActions, "down" or "up"
	Close  int     // closes the client's socket with this code
	Inject *string // sends this text frame to the client
	Garble string
	Drop   *string // an HTTP client's proxy no longer passes this header; "" passes all again
	Hang   int     // so many of the next sockets never open
	PingMs int     `json:"ping_ms"`
	Uplink int     `json:"uplink_kbps"`
}

// socketActions apply to all sockets that are open.
var socketActions = map[string]func(*socket){
	"cut":               (*socket).cut,
	"down":              (*socket).cut,
	"up":                func(*socket) {},
	"silence":           func(s *socket) { s.silent = true },
	"silence_node":      func(s *socket) { s.silent = true },
	"stall":             func(s *socket) { s.stalled = true },
	"cut_node_side":     func(s *socket) { s.silent = true; s.node.hangUp() },
	"skip_to_reset":     func(s *socket) { s.skipping, s.heldStream, s.holdsStream = true, nil, false },
	"release":           (*socket).release,
	"release_responses": (*socket).releaseResponses,
	"refuse_new":        func(*socket) {},
}

func (p *proxy) apply(c command) error {
	if p.front != nil {
		return p.front.apply(c)
	}
	action := socketActions[c.Do]
	switch {
	case c.On != "":
		if !slices.Contains(frameKinds, c.On) || len(c.Faults) == 0 {
			return fmt.Errorf("\"on\" takes one of %q, and needs \"faults\"", frameKinds)
		}
		action = func(*socket) {}
	case c.Uplink != 0:
		p.uplink.limit(c.Uplink)
		action = func(*socket) {}
	case c.PingMs != 0 || c.Hang != 0 || c.Garble != "":
		action = func(*socket) {}
	case c.Close != 0:
		action = func(s *socket) {
			s.client.send(websocket.CloseMessage, websocket.FormatCloseMessage(c.Close, ""))
			s.silent = true // the client hangs up when it has read the code
			s.node.hangUp()
		}
	case c.Inject != nil:
		action = func(s *socket) { s.client.send(websocket.TextMessage, []byte(*c.Inject)) }
	case action == nil:
		return fmt.Errorf("the proxy cannot do %q", c.Do)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults[c.On] = append(p.faults[c.On], c.Faults...)
	p.garbled = cmp.Or(c.Garble, p.garbled)
	p.toHang += c.Hang
	p.pingMs = cmp.Or(c.PingMs, p.pingMs)
	p.down = c.Do == "down" || c.Do == "refuse_new" || p.down && c.Do != "up"
	if c.Do == "silence_node" {
		if p.silent = whoeverIsNext; len(p.sockets) > 0 {
			p.silent = p.sockets[len(p.sockets)-1].nodeIndex
		}
	}
	if len(p.sockets) > 0 && (c.Close != 0 || c.Do == "cut" || c.Do == "down" || c.Do == "silence_node") {
		p.pace.broke(p.sockets[len(p.sockets)-1].nodeIndex)
	}
	for _, s := range p.sockets {
		action(s)
	}
	return nil
}

func (p *proxy) setFaults(kind string, faults []fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults[kind] = faults
}

// nextFault returns the fault for a frame of this kind. The caller holds mu.
func (p *proxy) nextFault(kind string) fault {
	if len(p.faults[kind]) == 0 {
		return fault{}
	}
	f := p.faults[kind][0]
	p.faults[kind] = p.faults[kind][1:]
	return f
}

// current returns the client's peer, and the node of its newest socket.
func (p *proxy) current() (peer string, node int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.sockets) > 0 {
		node = p.sockets[len(p.sockets)-1].nodeIndex
	}
	return cmp.Or(p.peer, "nobody"), node
}

// verdict returns the violations of the protocol, and reports faults that never met a frame: a scenario whose fault
// did not happen has tested nothing.
func (p *proxy) verdict() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	errs := slices.Clone(p.audit.violations)
	for kind, faults := range p.faults {
		if len(faults) > 0 {
			errs = append(errs, fmt.Errorf("%d faults on %q were never used", len(faults), kind))
		}
	}
	return errors.Join(errs...)
}

func (p *proxy) stop() {
	for _, server := range p.servers {
		server.Close()
	}
	p.mu.Lock()
	p.stopped = true
	for _, s := range p.sockets {
		s.cut()
		s.client.ws.Close() // a writer may be blocked
		s.node.ws.Close()
	}
	p.mu.Unlock()
	close(p.ended)
	p.work.Wait()
}
