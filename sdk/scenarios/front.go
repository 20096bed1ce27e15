//go:build unix

package scenarios

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

// requestKinds are what faults and journal entries call the requests of an HTTP client.
var requestKinds = []string{"write", "read", "acquire", "renew", "release", "watch", "batch", "renewals", "seals"}

// slowResponse is how long the fault "slow" holds a response.
const slowResponse = 4 * time.Second

// front is the proxy of an HTTP client. It is the client's only address, and keeps each connection at one node, as a TCP
// load balancer does.
type front struct {
	*proxy
	nodes    []string
	upstream *http.Transport
	links    []*link           // guarded by mu
	bodies   map[string]string // of the first request with each Idempotency-Key; guarded by mu
	late     *lateCopy         // guarded by mu
	names    map[string]bool   // of the sequences that the client has used; guarded by mu
	dropped  string            // the header that does not pass; guarded by mu
	lastAt   time.Time         // when the latest request arrived; guarded by mu
}

// link is one connection of the client. The proxy's mu guards its fields.
type link struct {
	conn           net.Conn
	number         int
	silent, cutOff bool
}

type linkKey struct{}

func startFront(nodes []string, roomID string, j *journal, roundTrip time.Duration) (*proxy, error) {
	p := &proxy{journal: j, roomID: roomID, faults: map[string][]fault{}, ended: make(chan struct{})}
	p.front = &front{
		proxy: p, nodes: nodes, upstream: &http.Transport{DisableKeepAlives: true},
		bodies: map[string]string{}, names: map[string]bool{}, lastAt: time.Now(),
	}
	l, err := new(net.ListenConfig).Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	if roundTrip > 0 {
		l = &distantListener{Listener: l, oneWay: roundTrip / 2, stopped: p.ended, work: &p.work}
	}
	server := &http.Server{Handler: p.front, ConnContext: p.front.accept}
	p.urls, p.servers = []string{"http://" + l.Addr().String()}, []*http.Server{server}
	p.work.Go(func() { _ = server.Serve(l) }) // it ends with stop
	return p, nil
}

func (f *front) accept(ctx context.Context, conn net.Conn) context.Context {
	f.mu.Lock()
	defer f.mu.Unlock()
	l := &link{conn: conn, number: len(f.links)}
	f.links = append(f.links, l)
	return context.WithValue(ctx, linkKey{}, l)
}

// linkActions apply to the connections that are open. New ones are healthy.
var linkActions = map[string]func(*link){
	"cut":     func(l *link) { l.conn.Close() },
	"silence": func(l *link) { l.silent = true },
	"cut_off": func(l *link) { l.cutOff = true },
}

func (f *front) apply(c command) error {
	if c.Do == "deliver" {
		return f.deliver()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch action := linkActions[c.Do]; {
	case slices.Contains(requestKinds, c.On):
		f.faults[c.On] = append(f.faults[c.On], c.Faults...)
	case c.Drop != nil:
		f.dropped = *c.Drop
	case c.Do == "down" || c.Do == "up":
		f.down = c.Do == "down"
	case action != nil:
		for _, l := range f.links {
			action(l)
		}
	default:
		return fmt.Errorf("an HTTP client's proxy takes faults on %q, and can do deliver, down, up or %q",
			requestKinds, slices.Sorted(maps.Keys(linkActions)))
	}
	return nil
}

var renewalPart = regexp.MustCompile(`"PUT",\s*"path":\s*"[^"]*/locks/`)

// sequenceKey matches a key of the rule H14, and captures its name.
var sequenceKey = regexp.MustCompile(`~([\w-]{16,64})~[1-9]\d*`)

// isOfThisRun reports whether a request names the run's room, or seals one of its sequences. A client of a finished run
// may still know this port.
func (f *front) isOfThisRun(r *http.Request, body []byte) bool {
	namesRoom := strings.Contains(r.RequestURI, f.roomID) || bytes.Contains(body, []byte(f.roomID))
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, key := range sequenceKey.FindAllStringSubmatch(r.Header.Get("Idempotency-Key")+string(body), -1) {
		if namesRoom {
			f.names[key[1]] = true
		} else if f.names[key[1]] {
			return true
		}
	}
	return namesRoom
}

func kindOfRequest(r *http.Request) string {
	ofLock := map[string]string{http.MethodPost: "acquire", http.MethodPut: "renew", http.MethodDelete: "release"}
	switch {
	case r.URL.Path == "/v1/batch":
		return "batch"
	case r.URL.Path == "/v1/renewals":
		return "renewals"
	case r.URL.Path == "/v1/seals":
		return "seals"
	case strings.HasSuffix(r.URL.Path, "/events"):
		return "watch"
	case r.Method == http.MethodGet:
		return "read"
	case strings.Contains(r.URL.Path, "/locks/"):
		return ofLock[r.Method]
	}
	return "write"
}

func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || !f.isOfThisRun(r, body) {
		panic(http.ErrAbortHandler)
	}
	l, kind, key := r.Context().Value(linkKey{}).(*link), kindOfRequest(r), r.Header.Get("Idempotency-Key")
	f.mu.Lock()
	if first, repeat := f.bodies[key]; key != "" && repeat && first != string(body) {
		f.audit.violations = append(f.audit.violations, fmt.Errorf("a repeat differs from its first copy (H1): %s", body))
	}
	f.bodies[key] = string(body)
	pause := time.Since(f.lastAt)
	f.lastAt = time.Now()
	r.Header.Del(f.dropped)
	f.mu.Unlock()
	singly := kind == "renew" || kind == "batch" && renewalPart.Match(body)
	f.note("request", map[string]any{
		"kind": kind, "key": key, "connection": l.number, "renews_singly": singly, "pause_ms": pause.Milliseconds(),
		"of_sequence": key != "" && sequenceKey.FindString(key) == key,
	})
	for node := l.number; f.respond(w, r, body, f.nodes[node%len(f.nodes)]); {
		node++
	}
}

// faultFor returns what happens to the next request of a kind on a connection.
func (f *front) faultFor(l *link, kind string) fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case l.silent:
		return fault{name: "silence"}
	case l.cutOff, f.down && len(f.faults[kind]) == 0:
		return fault{Refuse: "unavailable"}
	}
	return f.nextFault(kind)
}

// respond applies the next fault to a request. It reports whether the request goes on to another node.
func (f *front) respond(w http.ResponseWriter, r *http.Request, body []byte, node string) (again bool) {
	l := r.Context().Value(linkKey{}).(*link)
	x := f.faultFor(l, kindOfRequest(r))
	switch {
	case x.name == "lose_and_cut":
		panic(http.ErrAbortHandler)
	case x.name == "keep_and_cut":
		f.keep(r, body, node)
		panic(http.ErrAbortHandler)
	case x.name == "silence":
		<-r.Context().Done()
	case x.Refuse != "":
		refuseAsNode(w, x)
	case x.Page != 0:
		w.Header().Set("Content-Type", "application/json")
		if x.Page/100 == 3 {
			w.Header().Set("Location", "/moved"+r.RequestURI)
		}
		w.WriteHeader(x.Page)
		fmt.Fprint(w, `{"code":"from the proxy","status":"ok"}`)
	default:
		return f.forward(w, r, body, node, x)
	}
	return false
}

func (f *front) forward(w http.ResponseWriter, r *http.Request, body []byte, node string, x fault) (again bool) {
	target := "http://" + node + strings.TrimPrefix(r.RequestURI, "/moved")
	out, _ := http.NewRequestWithContext(r.Context(), r.Method, target, bytes.NewReader(body)) // it was parsed before
	out.Header = r.Header.Clone()
	res, err := f.upstream.RoundTrip(out)
	if err != nil {
		http.Error(w, "the proxy has no response", http.StatusBadGateway)
		return false
	}
	defer res.Body.Close()
	if x.name == "slow" {
		select {
		case <-time.After(slowResponse):
		case <-r.Context().Done():
		}
	}
	f.mu.Lock()
	silent := r.Context().Value(linkKey{}).(*link).silent
	f.mu.Unlock()
	switch {
	case silent || x.name == "hold_response":
		<-r.Context().Done()
	case x.name == "repeat_elsewhere":
		return true
	case x.name == "lose_response_and_cut":
		panic(http.ErrAbortHandler)
	case x.name == "bad_gateway":
		http.Error(w, "the proxy has lost the response", http.StatusBadGateway)
	case x.Mask != "":
		refuseAsNode(w, x)
	default:
		maps.Copy(w.Header(), res.Header)
		w.Header().Del("Connection")
		w.WriteHeader(res.StatusCode)
		_, _ = io.Copy(flushing{w}, res.Body) // either end may hang up
	}
	return false
}

func refuseAsNode(w http.ResponseWriter, x fault) {
	problem := parseObject(parseObject(x.refusal(0))["error"])
	problem["detail"] = problem["message"]
	statuses := map[string]int{"unavailable": 503, "rate_limited": 429, "unknown_outcome": 504}
	w.WriteHeader(cmp.Or(statuses[problem.text("code")], http.StatusBadRequest))
	_, _ = w.Write(encode(problem)) // the client may be gone
}

// flushing passes on the events of a watch as they come.
type flushing struct{ http.ResponseWriter }

func (w flushing) Write(p []byte) (int, error) {
	n, err := w.ResponseWriter.Write(p)
	return n, cmp.Or(err, http.NewResponseController(w.ResponseWriter).Flush())
}
