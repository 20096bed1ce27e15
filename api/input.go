package api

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

	"conclave/fsm"
)

// input is an HTTP request: the names in its path, its query, headers and body. Its methods take one part
// each, as those of object take members; done refuses query parameters that were not taken.
type input struct {
	c       *gin.Context
	remote  remote
	query   url.Values
	taken   []string // query parameters that were asked for
	headers []string // headers that were asked for
	body    []byte
	reads   bool   // the route takes the body
	held    int    // bytes that the body has of the server's budget
	parsed  func() // ends the turn in which the body is parsed; nil: it has none
	fault   *fault
}

func (s *Server) newInput(c *gin.Context) *input {
	in := &input{c: c, remote: s.remoteOf(c.Request), fault: &fault{}}
	var err error
	if in.query, err = url.ParseQuery(c.Request.URL.RawQuery); err != nil {
		in.refuse("query", "%v", err)
	}
	return in
}

func (in *input) refuse(field, format string, args ...any) {
	if in.fault.err == nil {
		in.fault.err = badRequest(field, format, args...)
	}
}

// done returns the first error of the request. A condition that the route does not support is an error: the request
// must not run without it. A body that the route does not take, or a misspelt header, may have one, too. Handlers call
// done before they wait for anything, since it ends the turn of the body.
func (in *input) done() error {
	defer in.endTurn()
	for name, values := range in.c.Request.Header {
		switch {
		case !strings.HasPrefix(name, "Conclave-"):
		case !slices.Contains(ourHeaders, name):
			in.refuse(name, "unknown header; there are %s. Send a fence as ?fence=", strings.Join(ourHeaders, ", "))
		case values[0] == "": // without its peer, the request would be that of a server
			in.refuse(name, "must not be empty; leave it out")
		case name == headerAudit && badKey(values[0]) != "":
			in.refuse(name, "%s", badKey(values[0]))
		}
	}
	if in.writes() && !in.reads && len(in.peekBody()) > 0 {
		in.refuse("body", "this request takes none; its parameters are in the query and in headers")
	}
	for _, name := range []string{"If-Match", "If-None-Match"} {
		if in.writes() && in.c.Request.Header.Get(name) != "" && !slices.Contains(in.headers, name) {
			in.refuse(name, "is supported only by writes of a single key")
		}
	}
	for name := range in.query {
		if !slices.Contains(in.taken, name) {
			in.refuse(name, "unknown query parameter; supported here: %s", cmp.Or(strings.Join(in.taken, ", "), "none"))
		}
	}
	if in.fault.err != nil {
		return in.fault.err
	}
	return nil
}

// writes reports whether the request may change something.
func (in *input) writes() bool {
	return in.c.Request.Method != http.MethodGet && in.c.Request.Method != http.MethodHead
}

// segment takes a name from the path. wrong returns what is wrong with it, or "".
func (in *input) segment(name string, wrong func(string) string) string {
	s, err := url.PathUnescape(in.c.Param(name))
	if err != nil {
		in.refuse(name, "%v", err)
	} else if w := wrong(s); w != "" {
		in.refuse(name, "%s", w)
	}
	return s
}

func (in *input) room() string  { return in.segment("room", badKey) }
func (in *input) store() string { return in.segment("store", badStore) }
func (in *input) key() string   { return in.segment("key", badKey) }

// text takes a query parameter that may be sent once.
func (in *input) text(name string) (string, bool) {
	in.taken = append(in.taken, name)
	values, ok := in.query[name]
	if !ok {
		return "", false
	}
	if len(values) > 1 {
		in.refuse(name, "must be sent only once")
	}
	return values[0], true
}

// list takes a query parameter that may be repeated.
func (in *input) list(name string) []string {
	in.taken = append(in.taken, name)
	return in.query[name]
}

// number takes an integer from min to max.
func (in *input) number(name string, min, max int64) (n int64, ok bool) {
	s, ok := in.text(name)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < min || n > max || s != strconv.FormatInt(n, 10) { // ParseInt takes +5 and 007, too
		in.refuse(name, "must be an integer from %d to %d", min, max)
	}
	return n, true
}

// counter takes a revision, version or fence, 0 if it is absent.
func (in *input) counter(name string) (uint64, bool) {
	n, ok := in.number(name, 0, maxNumber-1)
	return uint64(n), ok
}

// fence takes a fence, 0 if it is absent. A write with one needs the owner of the lock: ?owner=, or a peer.
func (in *input) fence() uint64 {
	n, given := in.number("fence", 1, maxNumber-1)
	if given && in.writes() && !in.query.Has("owner") && !in.query.Has("break") &&
		in.c.Request.Header.Get(headerPeer) == "" {
		in.refuse("owner", "is missing; a fence counts only for the owner of the lock")
	}
	return uint64(n)
}

// fences takes the fences of locked keys, as a JSON object: {key: fence}.
func (in *input) fences() []fsm.KeyFence {
	text, ok := in.text("fences")
	if !ok {
		return nil
	}
	o, err := parseObject([]byte(text), "fences")
	if err != nil {
		if in.fault.err == nil {
			in.fault.err = err
		}
		return nil
	}
	o.path, o.fault = "fences.", in.fault
	return o.asFences()
}

// flag takes a boolean. A parameter without a value is true.
func (in *input) flag(name string) bool { return in.flagOr(name, false) }

// flagOr is flag with another default.
func (in *input) flagOr(name string, absent bool) bool {
	s, ok := in.text(name)
	switch {
	case !ok:
		return absent
	case s == "false" || s == "0":
		return false
	case s == "" || s == "true" || s == "1":
		return true
	}
	in.refuse(name, "must be true or false")
	return false
}

// owner takes the name under which a caller that is not a peer owns locks.
func (in *input) owner() string {
	s, ok := in.text("owner")
	if ok {
		if w := badKey(s); w != "" {
			in.refuse("owner", "%s", w)
		}
	}
	return s
}

// header takes a header that may be sent once.
func (in *input) header(name string) (string, bool) {
	in.headers = append(in.headers, name)
	values := in.c.Request.Header.Values(name)
	if len(values) == 0 {
		return "", false
	}
	if len(values) > 1 {
		in.refuse(name, "must be sent only once")
	}
	return values[0], true
}

// session takes the id of the session that the request is meant for, "" for any.
func (in *input) session() string {
	s, ok := in.header(headerSession)
	if ok && badID(s) {
		in.refuse(headerSession, "is not the id of a session")
	}
	return s
}

// claimedCaller is the caller that the request claims to have, which decides about its form. Server.caller
// checks the claim. owner is the name under which it owns locks.
func (in *input) claimedCaller(owner string) fsm.Caller {
	if peer, _ := in.header(headerPeer); peer != "" {
		return fsm.Caller{Kind: fsm.CallerPeer, Peer: peer}
	}
	return fsm.Caller{Owner: owner}
}

// conditions takes the conditions of a write: If-Match, If-None-Match and if_version. All of them must
// hold.
func (in *input) conditions() *fsm.If {
	var cond fsm.If
	given := false
	if tag, ok := in.header("If-Match"); ok {
		given = true
		if tag == "*" {
			cond.Exists = true
		} else {
			cond.Rev = in.entityTag("If-Match", tag)
		}
	}
	if tag, ok := in.header("If-None-Match"); ok {
		given, cond.Absent = true, true
		if tag != "*" {
			in.refuse("If-None-Match", `must be "*" for a write: only if the key is absent`)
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

// configIndex takes the configuration index for which a change of membership is meant, 0 for any.
func (in *input) configIndex() uint64 {
	tag, ok := in.header("If-Match")
	if !ok || tag == "*" {
		return 0
	}
	if n := in.entityTag("If-Match", tag); n != nil {
		return *n
	}
	return 0
}

// entityTag parses one entity tag, which is a revision in quotation marks. A weak one counts too, unlike in RFC 9110: a
// proxy that compresses makes tags weak, and after 412 its clients would read and try again for ever.
func (in *input) entityTag(name, tag string) *uint64 {
	inside, quoted := strings.CutPrefix(strings.TrimPrefix(tag, "W/"), `"`)
	inside, closed := strings.CutSuffix(inside, `"`)
	for _, coding := range []string{"-gzip", "-br", "-zstd"} { // other proxies add what they compress with
		inside = strings.TrimSuffix(inside, coding)
	}
	n, err := strconv.ParseUint(inside, 10, 64)
	if !quoted || !closed || err != nil || n >= maxNumber || n == 0 {
		in.refuse(name, `must be one revision in quotation marks, like "12"`)
		return nil
	}
	return &n
}

// mediaType is the type of the body, "" if the header is malformed. No type counts as JSON, and so does
// the type that curl -d sends by default.
func (in *input) mediaType() string {
	text, _ := in.header("Content-Type")
	kind, _, err := mime.ParseMediaType(text)
	switch {
	case text == "" || kind == "application/x-www-form-urlencoded":
		return "application/json"
	case err != nil:
		return ""
	}
	return kind
}

// bytes takes the body, without the byte-order mark of a file that was sent as it is.
func (in *input) bytes() []byte {
	in.reads = true
	body := in.peekBody()
	if bytes.HasPrefix(body, []byte("\xff\xfe")) || bytes.HasPrefix(body, []byte("\xfe\xff")) {
		in.refuse("body", "is in UTF-16; send it as UTF-8")
	}
	if len(body) > len("\ufeff") { // a mark alone must not count as an empty object
		body = bytes.TrimPrefix(body, []byte("\ufeff"))
	}
	return body
}

// peekBody returns the body without taking it. It is read once.
func (in *input) peekBody() []byte {
	if in.body == nil && in.fault.err == nil {
		if coding, _ := in.header("Content-Encoding"); coding != "" && coding != "identity" {
			in.refuse("Content-Encoding", "compressed bodies are not supported; leave this header out")
			return nil
		}
		body, err := in.readBody()
		if err != nil {
			in.fault.err = wireError(err)
		}
		in.body, in.parsed = body, in.remote.server.parseTurn(len(body))
	}
	return in.body
}

// value takes the body as one JSON value. The value aliases the body, so it is not copied.
func (in *input) value() []byte {
	body := in.bytes()
	if in.fault.err != nil {
		return nil
	}
	value, err := compactJSON(body, "value")
	if err != nil {
		in.fault.err = err
	}
	return value
}

// object takes the body as a JSON object. Without a body the object is empty, so requests with only
// optional members need none. The errors of both are kept together, so one done returns the first of them.
func (in *input) object() *object {
	body := in.bytes()
	o := &object{fault: in.fault}
	if in.fault.err != nil || len(body) == 0 {
		return o
	}
	parsed, err := parseObject(body, "body")
	if err != nil {
		in.fault.err = err
		return o
	}
	parsed.fault = in.fault
	return parsed
}

// maxIdempotencyKey bounds Idempotency-Key, in bytes.
const maxIdempotencyKey = 128

// identify takes the Idempotency-Key, which identifies the command. The hash tells whether a request with
// the same key is a repeat.
func (in *input) identify(cmd *fsm.Command) {
	key, ok := in.header("Idempotency-Key")
	if !ok {
		return
	}
	if key == "" || len(key) > maxIdempotencyKey {
		in.refuse("Idempotency-Key", "must have 1 to %d characters", maxIdempotencyKey)
	}
	r := in.c.Request
	parts := []string{
		r.Method, r.URL.EscapedPath(), r.URL.RawQuery, string(in.peekBody()),
		r.Header.Get("If-Match"), r.Header.Get("If-None-Match"), r.Header.Get(headerSession), r.Header.Get(headerPeer),
	}
	if r.Method == http.MethodPatch {
		parts = append(parts, in.mediaType()) // the meaning of the body depends on its type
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

// request is net/http's request, which unlike gin's context may be used after the handler has returned.
func (in *input) request() *http.Request { return in.c.Request }
