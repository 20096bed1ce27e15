package api

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"conclave/client/wire"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// Limits that keep the schema checks out of the way of load tests.
const (
	maxCheckedFrames = 40      // per socket and direction
	maxCheckedBytes  = 4 << 10 // per frame
	maxCheckedKind   = 40      // per verb or kind of frame, in each test
)

// trafficCheck validates the frames of one test socket against openapi.yaml. Every frame of the server must match.
// A request must match if the server has accepted it.
type trafficCheck struct {
	mu       sync.Mutex
	requests map[uint64]string // by id; "" if the id was used twice, which makes its responses ambiguous
	received int
}

func (tc *trafficCheck) noteRequest(text string) {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	var r struct{ ID uint64 }
	if len(tc.requests) >= maxCheckedFrames || len(text) > maxCheckedBytes || json.Unmarshal([]byte(text), &r) != nil {
		tc.received = maxCheckedFrames // this request may have reused an id
		return
	}
	if tc.requests == nil {
		tc.requests = map[uint64]string{}
	}
	if _, reused := tc.requests[r.ID]; reused {
		text = ""
	}
	tc.requests[r.ID] = text
}

func (tc *trafficCheck) checkFrame(t testing.TB, f wsFrame) {
	t.Helper()
	tc.mu.Lock()
	tc.received++
	request, enough := tc.requests[f.ID], tc.received > maxCheckedFrames
	tc.mu.Unlock()
	if _, benchmark := t.(*testing.B); benchmark || enough || len(f.raw) > maxCheckedBytes {
		return
	}
	c, err := theContract()
	if err != nil {
		t.Errorf("openapi.yaml: %v", err)
		return
	}
	kind := fmt.Sprint("socket ", verbOf(request), f.OK != nil, f.Snapshot != nil, f.Ephemeral != nil, f.Reset)
	if f.Error != nil {
		kind += string(f.Error.Code)
	}
	if len(f.Events) > 0 {
		kind += f.Events[0].Type + f.Events[0].State
	}
	if c.count(t, kind) > maxCheckedKind {
		return
	}
	if err := c.checkSocket(request, f.raw); err != nil {
		t.Errorf("%s, in response to %q: %v", f.raw, request, err)
	}
}

func verbOf(request string) string {
	var r struct{ Do string }
	_ = json.Unmarshal([]byte(request), &r) // a malformed request has no verb
	return r.Do
}

// checkSocket validates a frame of the server, and the request that it responds to, if request is not empty.
func (c *contract) checkSocket(request, frame string) error {
	if err := c.fits(frame, "components", "schemas", "SocketFrame"); err != nil {
		return err
	}
	var f struct{ OK, Waiting json.RawMessage }
	if err := json.Unmarshal([]byte(frame), &f); err != nil || request == "" || f.OK == nil && f.Waiting == nil {
		return err
	}
	verb := verbOf(request)
	if f.OK != nil {
		if err := c.fits(string(f.OK), "components", "schemas", "SocketResults", "properties", verb); err != nil {
			return err
		}
	}
	var w wire.Welcome
	if verb == "hello" && json.Unmarshal(f.OK, &w) == nil && len(w.Ignored) > 0 {
		return nil // the server has said that the request has unknown fields
	}
	return c.fits(request, "components", "schemas", "SocketRequest")
}

// alternatives follows references, oneOf and anyOf, and returns the schemas at their ends.
func (c *contract) alternatives(schema map[string]any) (all []map[string]any) {
	if ref, ok := schema["$ref"].(string); ok {
		return c.alternatives(under(c.doc, strings.Split(strings.TrimPrefix(ref, "#/"), "/")...))
	}
	oneOf, _ := schema["oneOf"].([]any)
	anyOf, _ := schema["anyOf"].([]any)
	if schema["type"] != nil || len(oneOf)+len(anyOf) == 0 {
		return []map[string]any{schema}
	}
	for _, alternative := range slices.Concat(oneOf, anyOf) {
		all = append(all, c.alternatives(under(alternative))...)
	}
	return all
}

func (c *contract) named(name string) map[string]any {
	return under(c.doc, "components", "schemas", name)
}

// requestSchemas returns the schemas of the socket's requests by verb. Only delete has more than one.
func (c *contract) requestSchemas() map[string][]map[string]any {
	byVerb := map[string][]map[string]any{}
	for _, schema := range c.alternatives(c.named("SocketRequest")) {
		verb := fmt.Sprint(under(schema, "properties", "do")["const"])
		byVerb[verb] = append(byVerb[verb], schema)
	}
	return byVerb
}

func mustContract(t *testing.T) *contract {
	t.Helper()
	c, err := theContract()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// socketVerbs returns the verbs after hello. A test of package socket shows that SocketResults has exactly the server's.
func socketVerbs(t *testing.T) map[string]any {
	verbs := maps.Clone(under(mustContract(t).named("SocketResults"), "properties"))
	delete(verbs, "hello")
	return verbs
}

func TestOpenAPI_describesEveryVerb(t *testing.T) {
	tier.LongWithRace(t)
	want := slices.Sorted(slices.Values(append(slices.Collect(maps.Keys(socketVerbs(t))), "hello")))
	if d := cmp.Diff(want, slices.Sorted(maps.Keys(mustContract(t).requestSchemas()))); d != "" {
		t.Errorf("SocketRequest (-server +schema):\n%s", d)
	}
}

// smallestRequests has the required fields of each verb. A verb has several entries if its fields exclude each other.
var smallestRequests = map[string][]string{
	"get": {`"key":"k"`}, "put": {`"key":"k","value":1`}, "update": {`"key":"k","value":1`},
	"append": {`"key":"k","values":[]`}, "remove": {`"key":"k","values":[]`}, "add": {`"key":"k","by":1`},
	"patch": {`"key":"k","merge":1`, `"key":"k","ops":[]`}, "delete": {`"key":"k"`, `"prefix":"k"`},
	"merge": {`"set":{}`}, "replace": {`"data":{}`}, "txn": {`"then":[]`}, "send": {`"topic":"t","data":1`},
	"watch": {`"watch":[{}]`}, "unwatch": {`"watch":1`}, "tally": {`"prefix":"k"`},
	"cancel": {`"request":1`}, "acquire": {`"key":"k"`}, "messages": {`"topic":"t"`},
	"renew": {`"key":"k","fence":1`}, "release": {`"key":"k","fence":1`}, "validate": {`"key":"k","fence":1`},
	"locks": {``, `"key":"k"`}, "set_self": {`"name":"n"`}, "remove_peer": {`"peer":"p9","bar":true`},
	"auth": {`"token":"t"`}, "list": {``}, "peers": {``}, "leave": {``}, "ping": {``},
	"writes":   {`"writes":[{"do":"delete","key":"k"}]`},
	"set_role": {`"peer":"p9","role":"host"`}, "end": {``}, "delete_message": {`"topic":"t","message":"m1"`},
}

// When the server refuses an unknown field, it lists the fields that the verb has. They must be those of the schema.
func TestOpenAPI_describesEveryFieldOfARequest(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testOpenAPI_describesEveryFieldOfARequest)
}

func testOpenAPI_describesEveryFieldOfARequest(t *testing.T) {
	c := mustContract(t)
	client := newSocketServer(t, unhurried()).join("studio", "")
	for verb := range socketVerbs(t) {
		supported, described := map[string]bool{"id": true, "do": true}, map[string]bool{}
		for _, schema := range c.requestSchemas()[verb] {
			for name := range under(schema, "properties") {
				described[name] = true
			}
		}
		for _, fields := range smallestRequests[verb] {
			if described["session"] { // few clients need this field, so the server lists it only if it was sent
				fields = fmt.Sprintf(`"session":%q`, client.hello.Session) + comma(fields)
			}
			refusal := client.fails(wire.BadRequest, verb, `"unknown":1,"floor":1`+comma(fields))
			_, list, _ := strings.Cut(refusal.Message, "supported here: ")
			for name := range strings.SplitSeq(list, ", ") {
				supported[name] = true
			}
		}
		if d := cmp.Diff(supported, described); d != "" {
			t.Errorf("the fields of %s (-server +schema):\n%s", verb, d)
		}
	}
}

// TestSocket_SpeaksTheSamplesOfCloses compares closes.json with the constants of client/wire.
func TestOpenAPI_listsTheCloseCodes(t *testing.T) {
	tier.LongWithRace(t)
	c := mustContract(t)
	want, got := map[string]any{"1000": "left"}, map[string]any{}
	for _, sample := range readSamples[closing](t, sampleDir+"/closes.json") {
		want[fmt.Sprint(sample.Code)] = sample.Name
	}
	for _, schema := range c.alternatives(c.named("CloseCode")) {
		got[fmt.Sprint(schema["const"])] = schema["title"]
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("close codes (-server +schema):\n%s", d)
	}
}

func TestOpenAPI_findsFramesThatAreNotDescribed(t *testing.T) {
	tier.LongWithRace(t)
	c := mustContract(t)
	const put, written = `{"id":2,"do":"put","key":"k","value":1}`, `{"id":2,"ok":{"version":1,"rev":3}}`
	for _, tc := range []struct {
		what, request, frame string
		valid                bool
	}{
		{"a write", put, written, true},
		{"a refusal", `{"id":2}`, `{"id":2,"error":{"code":"locked","message":"","retry":"never"}}`, true},
		{"an unknown field of a request", `{"id":2,"do":"put","key":"k","value":1,"more":1}`, written, false},
		{"a request without a required field", `{"id":2,"do":"put","key":"k"}`, written, false},
		{"an unknown verb", `{"id":2,"do":"store","key":"k","value":1}`, written, false},
		{"the result of another verb", put, `{"id":2,"ok":{"existed":true,"rev":3}}`, false},
		{"an unknown field of a result", put, `{"id":2,"ok":{"version":1,"rev":3,"more":1}}`, false},
		{"an unknown error code", put, `{"id":2,"error":{"code":"busy","message":"","retry":"never"}}`, false},
		{"an unknown kind of frame", "", `{"notice":1}`, false},
	} {
		if err := c.checkSocket(tc.request, tc.frame); (err == nil) != tc.valid {
			t.Errorf("%s: got %v", tc.what, err)
		}
	}
}
