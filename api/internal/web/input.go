package web

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// Input is an HTTP request: the names in its path, its query, headers and body. Its methods take one part
// each, as those of object take members; done refuses query parameters that were not taken.
type Input struct {
	c       *gin.Context
	Remote  limit.Remote
	limits  *limit.Limits
	query   url.Values
	taken   []string // query parameters that were asked for
	headers []string // headers that were asked for
	Body    []byte
	reads   bool   // the route takes the body
	small   bool   // the body may have only limit.FreeBytes
	Held    int    // bytes that the body has of the server's budget
	place   int    // bytes that the response has of the budget of responses
	parsed  func() // ends the turn in which the body is parsed; nil: it has none
	Fault   *protocol.Fault
	names   [2][8]string // the first memory of taken and headers
}

func (s *Front) NewInput(c *gin.Context) *Input {
	in := &Input{c: c, Remote: s.limits.RemoteOf(c.Request), limits: s.limits, Fault: &protocol.Fault{}}
	in.taken, in.headers = in.names[0][:0], in.names[1][:0]
	var err error
	if in.query, err = url.ParseQuery(c.Request.URL.RawQuery); err != nil {
		in.Refuse("query", "%v", err)
	}
	in.requireGuards()
	return in
}

func (in *Input) Refuse(field, format string, args ...any) {
	if in.Fault.Err == nil {
		in.Fault.Err = protocol.BadRequest(field, format, args...)
	}
}

// Done returns the first error of the request. A condition that the route does not support is an error: the request
// must not run without it. A body that the route does not take, or a misspelt header, may have one, too. Handlers call
// done before they wait for anything, since it ends the turn of the body.
func (in *Input) Done() error {
	defer in.endTurn()
	for name, values := range in.c.Request.Header {
		switch {
		case !strings.HasPrefix(name, "Conclave-"):
		case !slices.Contains(ourHeaders, name):
			in.Refuse(name, "unknown header; there are %s. To write a locked key, send its fence as ?fence=", strings.Join(ourHeaders, ", "))
		case values[0] == "": // without its peer, the request would be that of a server
			in.Refuse(name, "must not be empty; leave it out")
		case name == HeaderAudit && protocol.BadKey(values[0]) != "":
			in.Refuse(name, "%s", protocol.BadKey(values[0]))
		}
	}
	if !slices.Contains(in.headers, wire.HeaderFences) {
		in.RefuseFences()
	}
	if in.writes() && !in.reads && len(in.peekBody()) > 0 {
		in.Refuse("body", "this request takes none; its parameters are in the query and in headers")
	}
	for _, name := range []string{"If-Match", "If-None-Match"} {
		if in.writes() && in.c.Request.Header.Values(name) != nil && !slices.Contains(in.headers, name) {
			in.Refuse(name, "is supported only by writes of a single key")
		}
	}
	for name := range in.query {
		if !slices.Contains(in.taken, name) {
			in.Refuse(name, "unknown query parameter; supported here: %s", cmp.Or(strings.Join(in.taken, ", "), "none"))
		}
	}
	if in.Fault.Err != nil {
		return in.Fault.Err
	}
	return nil
}

// writes reports whether the request may change something.
func (in *Input) writes() bool {
	return in.c.Request.Method != http.MethodGet && in.c.Request.Method != http.MethodHead
}

// Segment takes a name from the path. wrong returns what is wrong with it, or "".
func (in *Input) Segment(name string, wrong func(string) string) string {
	s, err := url.PathUnescape(in.c.Param(name))
	if err != nil {
		in.Refuse(name, "%v", err)
	} else if w := wrong(s); w != "" {
		in.Refuse(name, "%s", w)
	}
	return s
}

func (in *Input) Room() string { return in.Segment("room", protocol.BadKey) }

func (in *Input) Store() string { return in.Segment("store", protocol.BadStore) }

func (in *Input) Key() string { return in.Segment("key", protocol.BadKey) }

// Text takes a query parameter that may be sent once.
func (in *Input) Text(name string) (string, bool) {
	if !slices.Contains(in.taken, name) {
		in.taken = append(in.taken, name)
	}
	values, ok := in.query[name]
	if !ok {
		return "", false
	}
	if len(values) > 1 {
		in.Refuse(name, "must be sent only once")
	}
	return values[0], true
}

// List takes a query parameter that may be repeated.
func (in *Input) List(name string) []string {
	in.taken = append(in.taken, name)
	return in.query[name]
}

// Number takes an integer from min to max.
func (in *Input) Number(name string, min, max int64) (n int64, ok bool) {
	s, ok := in.Text(name)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < min || n > max || s != strconv.FormatInt(n, 10) { // ParseInt takes +5 and 007, too
		in.Refuse(name, "must be an integer from %d to %d", min, max)
	}
	return n, true
}

// counter takes a revision, version or fence, 0 if it is absent.
func (in *Input) counter(name string) (uint64, bool) {
	n, ok := in.Number(name, 0, protocol.MaxNumber-1)
	return uint64(n), ok
}

// Fence takes a fence, 0 if it is absent. A write with one needs the owner of the lock: ?owner=, or a peer.
func (in *Input) Fence() uint64 {
	n, given := in.Number("fence", 1, protocol.MaxNumber-1)
	if given && in.writes() && !in.query.Has("owner") && !in.query.Has("break") &&
		in.c.Request.Header.Get(protocol.HeaderPeer) == "" {
		in.Refuse("owner", "is missing; a fence counts only for the owner of the lock")
	}
	return uint64(n)
}

// Fences takes the fences of locked keys, as a JSON object: {key: fence}.
func (in *Input) Fences() []fsm.KeyFence {
	text, ok := in.Text("fences")
	if !ok {
		return nil
	}
	o, err := protocol.ParseObject([]byte(text), "fences")
	if err != nil {
		if in.Fault.Err == nil {
			in.Fault.Err = err
		}
		return nil
	}
	o.Path, o.Fault = "fences.", in.Fault
	return o.AsFences()
}

// Flag takes a boolean. A parameter without a value is true.
func (in *Input) Flag(name string) bool { return in.FlagOr(name, false) }

// FlagOr is flag with another default.
func (in *Input) FlagOr(name string, absent bool) bool {
	s, ok := in.Text(name)
	switch {
	case !ok:
		return absent
	case s == "false" || s == "0":
		return false
	case s == "" || s == "true" || s == "1":
		return true
	}
	in.Refuse(name, "must be true or false")
	return false
}

// Owner takes the name under which a caller that is not a peer owns locks.
func (in *Input) Owner() string {
	s, ok := in.Text("owner")
	if ok {
		if w := protocol.BadKey(s); w != "" {
			in.Refuse("owner", "%s", w)
		}
	}
	return s
}

// Header takes a header that may be sent once.
func (in *Input) Header(name string) (string, bool) {
	in.headers = append(in.headers, name)
	values := in.c.Request.Header.Values(name)
	if len(values) == 0 {
		return "", false
	}
	if len(values) > 1 {
		in.Refuse(name, "must be sent only once")
	}
	return values[0], true
}

// Session takes the id of the session that the request is meant for, "" for any.
func (in *Input) Session() string {
	s, ok := in.Header(protocol.HeaderSession)
	if ok && protocol.BadID(s) {
		in.Refuse(protocol.HeaderSession, "is not the id of a session")
	}
	return s
}

// ClaimedCaller is the caller that the request claims to have, which decides about its form. Server.caller
// checks the claim. owner is the name under which it owns locks.
func (in *Input) ClaimedCaller(owner string) fsm.Caller {
	if peer, _ := in.Header(protocol.HeaderPeer); peer != "" {
		return fsm.Caller{Kind: fsm.CallerPeer, Peer: peer}
	}
	return fsm.Caller{Owner: owner}
}

// Conditions takes the conditions of a write: If-Match, If-None-Match and if_version. All of them must
// hold.
func (in *Input) Conditions() *fsm.If {
	var cond fsm.If
	given := false
	if tag, ok := in.Header("If-Match"); ok {
		given = true
		if tag == "*" {
			cond.Exists = true
		} else {
			cond.Rev = in.EntityTag("If-Match", tag)
		}
	}
	if tag, ok := in.Header("If-None-Match"); ok {
		given, cond.Absent = true, true
		if tag != "*" {
			in.Refuse("If-None-Match", `must be "*" for a write: only if the key is absent`)
		}
	}
	if n, ok := in.counter("if_version"); ok {
		given, cond.Version = true, &n
	}
	if !given {
		return nil
	}
	return &cond
}

// ConfigIndex takes the configuration index for which a change of membership is meant, 0 for any.
func (in *Input) ConfigIndex() uint64 {
	tag, ok := in.Header("If-Match")
	if !ok || tag == "*" {
		return 0
	}
	if n := in.EntityTag("If-Match", tag); n != nil {
		return *n
	}
	return 0
}

// EntityTag parses one entity tag, which is a revision in quotation marks. A weak one counts too, unlike in RFC 9110: a
// proxy that compresses makes tags weak, and after 412 its clients would read and try again for ever.
func (in *Input) EntityTag(name, tag string) *uint64 {
	inside, quoted := strings.CutPrefix(strings.TrimPrefix(tag, "W/"), `"`)
	inside, closed := strings.CutSuffix(inside, `"`)
	for _, coding := range []string{"-gzip", "-br", "-zstd"} { // other proxies add what they compress with
		inside = strings.TrimSuffix(inside, coding)
	}
	n, err := strconv.ParseUint(inside, 10, 64)
	if !quoted || !closed || err != nil || n >= protocol.MaxNumber || n == 0 {
		in.Refuse(name, `must be one revision in quotation marks, like "12"`)
		return nil
	}
	return &n
}

// MediaType is the type of the body, "" if the header is malformed. No type counts as JSON, and so does
// the type that curl -d sends by default.
func (in *Input) MediaType() string {
	text, _ := in.Header("Content-Type")
	kind, _, err := mime.ParseMediaType(text)
	switch {
	case text == "" || kind == "application/x-www-form-urlencoded":
		return "application/json"
	case err != nil:
		return ""
	}
	return kind
}

// Bytes takes the body, without the byte-order mark of a file that was sent as it is.
func (in *Input) Bytes() []byte {
	in.reads = true
	body := in.peekBody()
	if len(body) > len("\ufeff") { // a mark alone must not count as an empty object
		body = bytes.TrimPrefix(body, []byte("\ufeff"))
	}
	return body
}

// SmallBytes is like Bytes, but refuses a body that would need a place in the budget, so it never waits.
func (in *Input) SmallBytes() []byte {
	in.small = true
	return in.Bytes()
}

// peekBody returns the body without taking it. It is read once.
func (in *Input) peekBody() []byte {
	if in.Body == nil && in.Fault.Err == nil {
		if coding, _ := in.Header("Content-Encoding"); coding != "" && coding != "identity" {
			in.Refuse("Content-Encoding", "compressed bodies are not supported; leave this header out")
			return nil
		}
		body, err := in.readBody()
		if err != nil {
			in.Fault.Err = protocol.WireError(err)
		}
		in.Body, in.parsed = body, in.limits.ParseTurn(len(body), limit.StopwatchOf(in.Request().Context()))
	}
	return in.Body
}

// Value takes the body as one JSON value. The value aliases the body, so it is not copied.
func (in *Input) Value() []byte {
	body := in.Bytes()
	if in.Fault.Err != nil {
		return nil
	}
	value, err := protocol.CompactJSON(body, "value")
	if err != nil {
		in.Fault.Err = err
	}
	return value
}

// Object takes the body as a JSON object. Without a body the object is empty, so requests with only
// optional members need none. The errors of both are kept together, so one done returns the first of them.
func (in *Input) Object() *protocol.Object {
	body := in.Bytes()
	o := &protocol.Object{Fault: in.Fault}
	if in.Fault.Err != nil || len(body) == 0 {
		return o
	}
	parsed, err := protocol.ParseObject(body, "body")
	if err == nil {
		err = in.holdDecoded(len(body) + parsed.DecodedBytes())
	}
	if err != nil {
		in.Fault.Err = err
		return o
	}
	parsed.Fault = in.Fault
	return parsed
}

// maxIdempotencyKey bounds Idempotency-Key, in bytes.
const maxIdempotencyKey = 128

// headerFloor does not begin with Conclave-, because earlier versions refuse unknown headers that do.
const headerFloor = "Idempotency-Floor"

// identify takes the Idempotency-Key, which identifies the command. The hash tells whether a request with
// the same key is a repeat.
func (in *Input) identify(cmd *fsm.Command) {
	key, ok := in.Header("Idempotency-Key")
	if text, given := in.Header(headerFloor); given {
		var err error
		if cmd.Floor, err = strconv.ParseUint(text, 10, 64); err != nil || !fsm.IsFloorOf(cmd.Floor, key) {
			in.Refuse(headerFloor, "must be a number up to that of the Idempotency-Key, "+
				"which is a random name of at least 16 characters, a dot and 16 digits")
		}
	}
	if !ok {
		return
	}
	if key == "" || len(key) > maxIdempotencyKey {
		in.Refuse("Idempotency-Key", "must have 1 to %d characters", maxIdempotencyKey)
	}
	r := in.c.Request
	parts := []string{
		r.Method, r.URL.EscapedPath(), r.URL.RawQuery, string(in.peekBody()),
		r.Header.Get("If-Match"), r.Header.Get("If-None-Match"), r.Header.Get(protocol.HeaderSession),
		r.Header.Get(protocol.HeaderPeer),
	}
	if r.Method == http.MethodPatch {
		parts = append(parts, in.MediaType()) // the meaning of the body depends on its type
	}
	if len(cmd.Fences) > 0 { // only then, so that other requests keep their hash across an upgrade
		parts = append(parts, r.Header.Get(wire.HeaderFences))
	}
	h := sha256.New()
	for _, part := range parts {
		// Without the lengths, other parts could join to the same bytes.
		h.Write(strconv.AppendInt(nil, int64(len(part)), 10))
		h.Write([]byte{':'})
		h.Write([]byte(part))
	}
	cmd.Idem, cmd.Hash = key, h.Sum(nil)
}

// Request is net/http's request, which unlike gin's context may be used after the handler has returned.
func (in *Input) Request() *http.Request { return in.c.Request }
