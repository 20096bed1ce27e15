package web

import (
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
)

// RouteBatch carries several requests. Each part passes through all the middleware and the handler of its own route: a
// read on a goroutine of its own, and a write in the batch's pipeline. Its memory comes from the batch, so that it never
// waits for any.
const RouteBatch = "/v1/batch"

const (
	maxParts = 256

	// The responses of a batch share partResponseBytes for each part, and at least limit.FreeBytes. Each part can count
	// on ownResponseBytes of that, so a small response always fits.
	partResponseBytes = 4 << 10
	ownResponseBytes  = 1 << 10

	// maxDecodedBytes bounds the memory of the commands in a batch.
	maxDecodedBytes = 2 * protocol.MaxBodyBytes
)

// errBatchMemory refuses a batch that would have to wait for memory. Its parts are small, so alone they need none.
var errBatchMemory = wire.Errorf(wire.LimitExceeded, "batch_bytes: this node has no memory for the batch at present; "+
	"send its requests alone").With("limit", "batch_bytes")

// isBatch reports whether the request is a whole batch, which never waits for memory.
func (in *Input) isBatch() bool { return in.c.FullPath() == RouteBatch }

// batch is what the parts share: the order of the writes, and the memory of the responses.
type batch struct {
	pipeline
	free      atomic.Int64 // bytes that are reserved, and that no part has taken yet
	overdraft atomic.Int64 // bytes of the node's budget that parts have taken beyond the reservation
}

// AuthenticateBatch refuses a batch without a valid token before its body is read.
func (s *Front) AuthenticateBatch(c *gin.Context) {
	who, err := s.svc.IdentifyBatch(c.Request.Context(), service.Bearer(c.Request.Header))
	if err != nil {
		c.Abort()
		s.Fail(c, err)
		return
	}
	setSender(c, who)
}

// Batch returns the handler of RouteBatch. routes serves the parts, and must begin with OnlyParts.
func (s *Front) Batch(routes http.Handler) Handler {
	return func(c *gin.Context, in *Input) error {
		in.Remote.Unmetered = true // the parts are charged for their responses
		b := new(batch)
		parts := b.parse(in)
		if err := in.Done(); err != nil {
			return err
		}
		reserved := max(limit.FreeBytes, partResponseBytes*len(parts))
		if !in.tryPlace(reserved) {
			return errBatchMemory
		}
		b.free.Store(int64(reserved - ownResponseBytes*len(parts)))

		began := time.Now()
		s.serveParts(routes, c.Request, b, parts)
		limit.StopwatchOf(c.Request.Context()).Waited(began) // each part has been charged for its work
		in.place += int(b.overdraft.Load())
		return s.answerBatch(c, parts)
	}
}

// serveParts returns when all parts have their responses.
func (s *Front) serveParts(routes http.Handler, r *http.Request, b *batch, parts []*part) {
	r = r.WithContext(service.WithSharedRead(r.Context()))
	var running sync.WaitGroup
	for _, p := range parts {
		serve := func() { s.servePart(routes, r, p) }
		if p.waitsForLeader() {
			running.Go(serve)
		} else {
			s.begin(p, serve)
		}
	}
	s.finish(r.Context(), &b.pipeline, &running)
	running.Wait()
}

// parse takes the parts from the body, and reserves the memory of their commands. Errors are left in the input.
func (b *batch) parse(in *Input) []*part {
	for name := range in.Request().Header {
		if partHeaders[name] == ofPart && name != "Content-Type" {
			in.Refuse(name, "must be in the headers of a part")
		}
	}
	body := in.Bytes()
	if in.Fault.Err != nil {
		return nil
	}
	requests, bad := decodeParts(body)
	if bad != nil {
		in.Fault.Err = bad
		return nil
	}
	parts, decoded := make([]*part, len(requests)), 0
	for i, r := range requests {
		parts[i] = &part{BatchRequest: r, batch: b, header: http.Header{}}
		size := len(r.Body)
		if r.Method == http.MethodPost || r.Method == http.MethodPatch {
			size = parsedBytes(r.Body)
		}
		if len(r.Body) > limit.FreeBytes || decoded+size > maxDecodedBytes {
			parts[i].refusal = ErrAlone
		} else {
			decoded += size
		}
	}
	in.Fault.Err = in.holdDecoded(2*len(body) + decoded)
	return parts
}

// answerBatch writes the responses in the order of the requests.
func (s *Front) answerBatch(c *gin.Context, parts []*part) error {
	size := 0
	for _, p := range parts {
		size += len(p.response)
	}
	buf := limit.TakeBuffer(size)
	body := append(*buf, `{"responses":[`...)
	for i, p := range parts {
		if i > 0 {
			body = append(body, ',')
		}
		body = p.appendResponse(body)
		p.response = nil
	}
	body = append(body, "]}"...)
	defer limit.GiveBuffer(buf, body)
	c.Header("Content-Length", strconv.Itoa(len(body)))
	return Answer(c, http.StatusOK, s.node.View().Rev(), body)
}
