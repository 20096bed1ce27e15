package stack

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

// proxyAddr is the only address that the backends of a storm know.
const proxyAddr = "127.0.0.1:8000"

// proxy is a load balancer with the faults of real ones. It keeps each connection at the node that it has chosen first.
type proxy struct {
	nodes    int
	port     *memnet.Listener
	upstream *http.Transport
	running  *sync.WaitGroup
	delays   bool // while it is faulty, it also delivers requests after it has hung up

	mu       sync.Mutex // guards all below
	rng      *rand.Rand
	faulty   bool            // it loses responses, repeats requests, and responds with its own pages
	always   string          // the fault of every request, if there is one
	repeated map[string]bool // the bodies of the requests that it has sent to a second node
	parts    int             // how many requests have come in batches
	renewals int             // how many requests have renewed many locks
}

// longestDelay bounds how late the proxy delivers a request.
const longestDelay = 3 * time.Second

type nodeKey struct{}

func (s *Stack) startProxy(rng *rand.Rand) *proxy {
	port, err := s.Clients.Listen(proxyAddr)
	if err != nil {
		s.t.Fatal(err)
	}
	port.Delay(s.opts.Latency)
	p := &proxy{nodes: len(s.Servers()), port: port, upstream: s.Clients.Transport(), rng: rng, repeated: map[string]bool{}}
	p.running = &s.running
	p.upstream.DisableKeepAlives = true // otherwise net/http repeats requests too
	server := &http.Server{Handler: p, ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
		p.mu.Lock()
		defer p.mu.Unlock()
		return context.WithValue(ctx, nodeKey{}, p.rng.IntN(p.nodes))
	}}
	s.running.Go(func() { _ = server.Serve(port) }) // it ends only with Close
	s.t.Cleanup(func() { server.Close() })
	return p
}

func (p *proxy) set(faulty bool, always string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faulty, p.always = faulty, always
}

// outage applies a fault to the requests under way, and then refuses all connections for a time.
func (p *proxy) outage(fault string, d time.Duration) {
	p.set(false, fault)
	time.Sleep(300 * time.Millisecond)
	p.port.Refuse(true)
	p.set(false, "")
	time.Sleep(d)
	p.port.Refuse(false)
}

// nextFault returns what happens to a request, "" if nothing does.
func (p *proxy) nextFault(body []byte) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	fault := p.always
	if p.faulty && p.rng.IntN(8) == 0 {
		fault = oneOf(p.rng, "lose", "lose", "repeat", "repeat", "repeat", "404", "429", "502", "silence")
	}
	if p.faulty && p.delays && p.rng.IntN(12) == 0 {
		fault = "late"
	}
	var batch wire.Batch
	_ = json.Unmarshal(body, &batch) // any other request has no parts
	p.parts += len(batch.Requests)
	if bytes.HasPrefix(body, []byte(`{"locks":`)) {
		p.renewals++
	}
	if fault == "repeat" || fault == "hide" {
		p.repeated[string(body)] = true
		for _, part := range batch.Requests {
			p.repeated[string(part.Body)] = true
		}
	}
	return fault
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	node, fault := r.Context().Value(nodeKey{}).(int), p.nextFault(body)
	if status := map[string]int{"404": http.StatusNotFound, "429": http.StatusTooManyRequests}[fault]; status != 0 {
		http.Error(w, "the proxy's own page", status)
		return
	}
	if fault == "late" {
		p.forwardLate(r, body, node)
		panic(http.ErrAbortHandler)
	}
	res := p.forward(r, body, node)
	if fault == "repeat" {
		res = p.forward(r, body, (node+1)%p.nodes)
	}
	switch {
	case fault == "lose":
		panic(http.ErrAbortHandler)
	case fault == "hide": // it has repeated the request at a node without a leader
		http.Error(w, `{"code":"unavailable","retry":"safe"}`, http.StatusServiceUnavailable)
	case fault == "silence":
		<-r.Context().Done()
	case fault == "502" || res == nil:
		http.Error(w, "the proxy has no response", http.StatusBadGateway)
	default:
		maps.Copy(w.Header(), res.header)
		w.Header().Del("Connection")
		w.WriteHeader(res.status)
		_, _ = w.Write(res.body) // the client may be gone
	}
}

// forwardLate sends a request after a random time, by which its client may have repeated it, or gone on.
func (p *proxy) forwardLate(r *http.Request, body []byte, node int) {
	p.mu.Lock()
	delay := upTo(p.rng, longestDelay)
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), delay+time.Second)
	late := r.Clone(ctx)
	p.running.Go(func() {
		defer cancel()
		time.Sleep(delay)
		p.forward(late, body, node)
	})
}

type response struct {
	status int
	header http.Header
	body   []byte
}

// forward returns a node's response, nil if there is none.
func (p *proxy) forward(r *http.Request, body []byte, node int) *response {
	target := "http://" + Addr(node) + r.RequestURI
	out, _ := http.NewRequestWithContext(r.Context(), r.Method, target, bytes.NewReader(body)) // it was parsed before
	out.Header = r.Header.Clone()
	res, err := p.upstream.RoundTrip(out)
	if err != nil {
		return nil
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	if err != nil {
		return nil
	}
	return &response{res.StatusCode, res.Header, answer}
}
