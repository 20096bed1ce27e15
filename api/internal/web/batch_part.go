package web

import (
	"io"
	"net/http"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/cluster"
)

// partRoutes are the routes that a batch may carry.
var partRoutes = map[string]bool{
	"/v1/rooms/:room/stores/:store":           true,
	"/v1/rooms/:room/stores/:store/keys/:key": true,
	"/v1/rooms/:room/txn":                     true,
	"/v1/rooms/:room/locks":                   true,
	"/v1/rooms/:room/locks/:store/:key":       true,
}

// headerSource says whether a part has a header of its own, or gets that of the batch.
type headerSource int

const (
	ofPart headerSource = 1 << iota
	ofBatch
)

// partHeaders are the headers that a part can have. It must not choose its address. Its token, whether its own or that of
// the batch, is verified as for any request.
var partHeaders = map[string]headerSource{
	"Content-Type": ofPart, "If-Match": ofPart, "If-None-Match": ofPart, "Idempotency-Key": ofPart, headerFloor: ofPart,
	protocol.HeaderSession: ofPart, protocol.HeaderPeer: ofPart, protocol.HeaderPeerKey: ofPart, HeaderAudit: ofPart,
	wire.HeaderFences: ofPart,
	"X-Request-Id":    ofPart | ofBatch, "Traceparent": ofPart | ofBatch, "Tracestate": ofPart | ofBatch,
	service.HeaderToken: ofPart | ofBatch,
	"X-Forwarded-For":   ofBatch, "Forwarded": ofBatch,
}

// responseHeaders are the headers that say something about one part, with their keys in an http.Header.
var responseHeaders = []struct{ name, key string }{
	{HeaderRev, HeaderRev},
	{protocol.HeaderSession, protocol.HeaderSession},
	{"ETag", "Etag"},
	{"Retry-After", "Retry-After"},
	{headerRequest, "X-Request-Id"},
}

// ErrAlone refuses a part for which its batch has no memory left.
var ErrAlone = wire.Errorf(wire.LimitExceeded, "batch_bytes: this request or its response does not fit into the "+
	"batch; send it alone").With("limit", "batch_bytes")

// part is one request of a batch. It is the Body of its http.Request, and its own http.ResponseWriter.
type part struct {
	wire.BatchRequest
	batch   *batch
	refusal *wire.Error // it is not served
	taken   int         // bytes that its response has of the batch's

	runner     *runner  // nil unless it is in the pipeline
	otherRooms []string // that its command may write
	isDecoded  bool     // otherRooms is known
	call       cluster.Call

	status   int
	header   http.Header
	response []byte
}

// partOf returns the part that a request is, nil if it has come alone.
func partOf(r *http.Request) *part {
	p, _ := r.Body.(*part)
	return p
}

// InBatch reports whether the request is a part of a batch, which must not wait.
func (in *Input) InBatch() bool { return partOf(in.Request()) != nil }

// waitsForLeader reports whether the part is a read or a renewal, which wait for the leader without a command.
func (p *part) waitsForLeader() bool {
	segments := strings.SplitN(p.Path, "/", 6)
	renews := p.Method == http.MethodPut && len(segments) == 6 && segments[4] == "locks"
	return renews || p.Method == http.MethodGet
}

// servePart runs a part as a request on the connection of its batch.
func (s *Front) servePart(routes http.Handler, batch *http.Request, p *part) {
	limit.GrowStack(0)
	r := batch.WithContext(batch.Context())
	r.Method, r.RequestURI, r.Header = p.Method, p.Path, make(http.Header, len(p.Headers)+2)
	r.Body, r.ContentLength = p, int64(len(p.Body))
	for name, values := range batch.Header {
		if partHeaders[name]&ofBatch != 0 {
			r.Header[name] = values
		}
	}
	for given, value := range p.Headers {
		name := http.CanonicalHeaderKey(given)
		if partHeaders[name]&ofPart == 0 || strings.ContainsAny(value, "\r\n\x00") {
			p.refusal = protocol.BadRequest("headers", "a part cannot have the header %.64q, or not with this value", given)
		}
		r.Header[name] = []string{textproto.TrimString(value)} // as net/http does for a retry that comes alone
	}
	var err error
	r.URL, err = url.ParseRequestURI(p.Path)
	if err != nil || p.Path[0] != '/' || len(p.Path) > limit.FreeBytes {
		r.URL, p.refusal = &url.URL{Path: "/"}, protocol.BadRequest("path", "must be a percent-encoded path with its query")
	}
	routes.ServeHTTP(p, r)
}

// OnlyParts is the middleware that refuses what a batch may not carry.
func (s *Front) OnlyParts(c *gin.Context) {
	refusal := partOf(c.Request).refusal
	if refusal == nil && (!partRoutes[c.FullPath()] || c.Request.Method == http.MethodHead) {
		refusal = protocol.BadRequest("path", "a batch carries only requests for keys, stores, transactions and locks")
	}
	if refusal != nil {
		c.Abort()
		s.Fail(c, refusal)
	}
}

// tryPlace takes memory for a response of so many bytes from the batch.
func (p *part) tryPlace(bytes int) bool {
	more := int64(bytes - ownResponseBytes - p.taken)
	for more > 0 {
		free := p.batch.free.Load()
		if free < more {
			return false
		}
		if p.batch.free.CompareAndSwap(free, free-more) {
			p.taken += int(more)
			break
		}
	}
	return true
}

// placeWrite is Input.placeWrite for a part whose response does not fit into the batch. A write that has been applied
// cannot be told to come alone, because a repeat may lack the value. Its result takes free memory of the node.
func (p *part) placeWrite(in *Input, result int) *wire.Error {
	if result == 0 || !in.limits.Answers.TryTake(in.Remote.Addr, result) {
		return ErrAlone
	}
	p.batch.overdraft.Add(int64(result))
	return nil
}

// Read and Close make the part a Body. Input.readBody takes its bytes without them.
func (p *part) Read([]byte) (int, error) { return 0, io.EOF }
func (p *part) Close() error             { return nil }

func (p *part) Header() http.Header    { return p.header }
func (p *part) WriteHeader(status int) { p.status = status }

func (p *part) Write(b []byte) (int, error) {
	p.response = append(p.response, b...)
	return len(b), nil
}

// appendResponse appends the response as a wire.BatchResponse. The body of each route in partRoutes is JSON.
func (p *part) appendResponse(b []byte) []byte {
	b = strconv.AppendInt(append(b, `{"status":`...), int64(p.status), 10)
	b = append(b, `,"headers":{`...)
	for _, h := range responseHeaders {
		if values := p.header[h.key]; len(values) > 0 {
			if b[len(b)-1] != '{' {
				b = append(b, ',')
			}
			b = protocol.AppendString(append(protocol.AppendString(b, h.name), ':'), values[0])
		}
	}
	b = append(b, '}')
	if len(p.response) > 0 {
		b = append(append(b, `,"body":`...), p.response...)
	}
	return append(b, '}')
}
