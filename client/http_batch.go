package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"conclave/client/wire"
	"conclave/internal/jsontext"
)

// Calls that are ready at the same moment share one request to POST /v1/batch. The first of them yields the processor
// once, and then sends what has gathered. If a batch of the same kind is in flight, it waits briefly for that one's
// response: a few full batches cost the nodes much less than many small ones.

const (
	maxParts = 256
	// maxPartBytes keeps large values out of batches, where they would delay the other parts.
	maxPartBytes = 4 << 10
	// maxBatchBytes is below the size of a body that proxies accept by default.
	maxBatchBytes = 256 << 10
	// longestGathering bounds the wait for a batch in flight, which a distant client would otherwise feel.
	longestGathering = 3 * time.Millisecond
)

// batchKind separates calls that different faults can hold up. The zero value is for calls that go alone.
type batchKind uint8

const (
	staleReads batchKind = iota + 1
	reads
	writes
	renewals
	releases
)

// readKind lets a list go alone, because it may be large, and also a read that may wait for a revision.
func readKind(c *call, route string) batchKind {
	switch {
	case strings.Count(route, "/") == 1 || c.query.Has("min_rev"):
		return 0
	case c.query.Get("consistency") == "stale":
		return staleReads
	}
	return reads
}

// batchKey is what the parts of a batch have in common.
type batchKey struct {
	server serverURL
	token  string
	kind   batchKind
}

// batches has the batches that are gathering parts. The zero value is ready for use.
type batches struct {
	calls atomic.Int32 // the attempts in progress that may be batched

	mu        sync.Mutex
	gathering map[batchKey]*batch
	newest    map[batchKey]*batch // the last one that was sealed, until it is done
	pauses    batchPauses
	lastBytes int // about the size of the last batch, which the next one probably has too
}

// batch is one request with several parts. Only batches.join changes body and parts, until batches.seal is called.
type batch struct {
	body  []byte
	parts int

	waiting atomic.Int32 // the calls that still want their responses
	ctx     context.Context
	hangUp  func()
	sent    atomic.Bool // the request has had a connection

	done      chan struct{} // closed when the fields below are set
	err       error
	responses []partResponse // nil if the parts must go alone
}

// partResponse is a wire.BatchResponse with only the headers that calls need.
type partResponse struct {
	Status  int `json:"status"`
	Headers struct {
		Rev     string `json:"Conclave-Rev"`
		Session string `json:"Conclave-Session"`
	} `json:"headers"`
	Body json.RawMessage `json:"body"`
}

// sendBatched sends a call together with others and returns its part of the response, or else returns the result of
// alone. It adds to unanswered if the call has gone out in a batch that the server may have run, and has no response.
func (h *HTTP) sendBatched(
	ctx context.Context, c *call, key batchKey, alone func() (*http.Response, error), unanswered *atomic.Int32,
) (*partResponse, *http.Response, error) {
	single := func() (*partResponse, *http.Response, error) {
		resp, err := alone()
		return nil, resp, err
	}
	if c.kind == 0 || c.failures > 0 || len(c.body) > maxPartBytes || ctx.Err() != nil {
		return single()
	}
	defer h.batches.calls.Add(-1)
	if h.batches.calls.Add(1) == 1 {
		return single()
	}
	b, index := h.batches.join(key, c)
	if b == nil {
		return single()
	}
	if index == 0 {
		h.batches.gather(key)
		if h.batches.seal(key, b) == 1 {
			defer h.batches.finish(key, b)
			return single()
		}
		go h.sendBatch(b, key)
	}
	if err := b.await(ctx, c); err != nil {
		if b.sent.Load() {
			unanswered.Add(1)
		}
		return nil, nil, err
	}
	if b.responses == nil || mustGoAlone(&b.responses[index]) {
		return single()
	}
	return &b.responses[index], nil, nil
}

// join adds a call to the batch that is gathering, or begins one. It returns nil during a pause.
func (s *batches) join(key batchKey, c *call) (b *batch, index int) {
	buffer := scratchBuffers.Get().(*bytes.Buffer)
	defer scratchBuffers.Put(buffer)
	buffer.Reset()
	buffer.Grow(2 * maxPartBytes)
	part := appendPart(buffer.AvailableBuffer(), c)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pauses.applies(key) {
		return nil, 0
	}
	if s.gathering == nil {
		s.gathering, s.newest = map[batchKey]*batch{}, map[batchKey]*batch{}
	}
	b = s.gathering[key]
	if b == nil || b.parts == maxParts || len(b.body)+len(part) > maxBatchBytes {
		b = &batch{body: append(make([]byte, 0, s.lastBytes), `{"requests":[`...), done: make(chan struct{})}
		b.ctx, b.hangUp = context.WithCancel(context.Background())
		s.gathering[key] = b
	} else {
		b.body = append(b.body, ',')
	}
	b.body = append(b.body, part...)
	b.parts++
	b.waiting.Add(1)
	return b, b.parts - 1
}

// gather gives other calls time to join the batch that the caller has begun.
func (s *batches) gather(key batchKey) {
	s.mu.Lock()
	ahead := s.newest[key]
	s.mu.Unlock()
	if ahead != nil && key.kind != renewals && key.kind != releases {
		timer := time.NewTimer(longestGathering)
		defer timer.Stop()
		select {
		case <-ahead.done:
		case <-timer.C:
		}
	}
	runtime.Gosched()
}

// seal lets no further call join a batch, and returns the number of its parts.
func (s *batches) seal(key batchKey, b *batch) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gathering[key] == b {
		delete(s.gathering, key)
	}
	s.newest[key], s.lastBytes = b, len(b.body)+len(b.body)/8
	return b.parts
}

// finish publishes the outcome of a sealed batch.
func (s *batches) finish(key batchKey, b *batch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest[key] == b {
		delete(s.newest, key)
	}
	close(b.done)
}

// noteResult begins a pause after a batch that has failed, and forgets the failures after one that has not.
func (s *batches) noteResult(key batchKey, failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if failed {
		s.pauses.begin(key)
	} else {
		s.pauses.reset(key)
	}
}

// await waits for the batch's response. The last call to give up ends the request.
func (b *batch) await(ctx context.Context, c *call) error {
	defer func() {
		if b.waiting.Add(-1) == 0 {
			b.hangUp()
		}
	}()
	select {
	case <-b.done:
		return b.err
	case <-ctx.Done():
	}
	if !b.sent.Load() { // withdraw the call; the others then go alone
		b.hangUp()
		<-b.done
	} else {
		c.leftBatch = b.done
	}
	return ctx.Err()
}

// sendBatch follows the rule H8 of writing-a-client.md. It ends when the response has been read, or all calls have
// given up.
func (h *HTTP) sendBatch(b *batch, key batchKey) {
	defer h.batches.finish(key, b)
	resp, err := h.postBatch(b, key)
	var body []byte
	if err == nil {
		defer resp.Body.Close()
		body, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	}
	if err != nil {
		if b.ctx.Err() == nil || b.sent.Load() { // otherwise a call has withdrawn the batch
			b.err = err
			h.batches.noteResult(key, true)
		}
		return
	}
	all := struct {
		Responses []partResponse `json:"responses"`
	}{make([]partResponse, 0, b.parts)}
	switch status := resp.StatusCode; {
	case status == http.StatusOK && json.Unmarshal(body, &all) == nil && len(all.Responses) == b.parts:
		b.responses = all.Responses
		h.batches.noteResult(key, false)
		return
	case status < 300:
		b.err = foreignResponse(headOf(resp), body)
	case status == http.StatusTooManyRequests || status >= 500:
		b.responses = make([]partResponse, b.parts) // each part would have got the same
		for i := range b.responses {
			b.responses[i] = partResponse{Status: status, Body: body}
		}
	case lacksBatchMemory(body) || errors.Is(problemError(body), ErrUnauthenticated):
		return // the route works, so only these parts go alone
	}
	h.batches.noteResult(key, true)
}

func (h *HTTP) postBatch(b *batch, key batchKey) (*http.Response, error) {
	c := newCall(http.MethodPost, "/v1/batch", nil)
	c.body = append(b.body, "]}"...)
	c.header.Set("Content-Type", "application/json")
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { b.sent.Store(true) }}
	return h.send(httptrace.WithClientTrace(b.ctx, trace), c, key.server, key.token)
}

// appendPart appends a call as a wire.BatchRequest.
func appendPart(b []byte, c *call) []byte {
	b = jsontext.AppendString(append(b, `{"method":`...), c.method)
	b = jsontext.AppendString(append(b, `,"path":`...), c.target())
	b = append(b, `,"headers":{`...)
	for name, values := range c.header {
		if b[len(b)-1] != '{' {
			b = append(b, ',')
		}
		b = jsontext.AppendString(append(jsontext.AppendString(b, name), ':'), values[0])
	}
	b = append(b, '}')
	if len(c.body) > 0 {
		b = append(append(b, `,"body":`...), c.body...)
	}
	return append(b, '}')
}

// mustGoAlone reports whether the server has refused a part only because it is in a batch.
func mustGoAlone(r *partResponse) bool { return r.Status >= 400 && lacksBatchMemory(r.Body) }

func lacksBatchMemory(problem []byte) bool {
	var p wire.Problem
	return json.Unmarshal(problem, &p) == nil && p.Details["limit"] == "batch_bytes"
}
