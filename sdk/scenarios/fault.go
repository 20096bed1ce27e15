//go:build unix

package scenarios

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
)

// frameKinds are what faults and journal entries call frames. All except "snapshot" are requests.
var frameKinds = []string{
	"hello", "write", "ephemeral", "acquire", "release", "validate", "cancel", "leave", "ping", "tally", "snapshot",
	"messages",
}

var writeVerbs = []string{"put", "delete", "update", "append", "remove", "add", "patch", "merge", "replace", "send"}

// kindOf classifies a request by its effect, because clients differ in whether they wrap operations in a txn.
func kindOf(request object) string {
	do := request.text("do")
	if do == "txn" {
		var ops []object
		_ = json.Unmarshal(request["then"], &ops) // the node refuses a malformed one
		if len(ops) > 0 && !slices.ContainsFunc(ops, func(op object) bool { return op.text("do") != "release" }) {
			return "release"
		}
		return "write"
	}
	switch {
	case string(request["ephemeral"]) == "true":
		return "ephemeral"
	case do == "writes" || slices.Contains(writeVerbs, do):
		return "write"
	}
	return do
}

var faultNames = []string{
	"pass", "silence", "lose_and_cut", "lose_response_and_cut", "hold", "hold_response", "forget_rev", "first_page",
	"drop_value", "withhold", "repeat_elsewhere", "bad_gateway", "slow", "keep_and_cut",
}

// fault is what the proxy does to one frame. In a scenario it is one of faultNames, or an object.
type fault struct {
	name string

	Refuse  string // responds with this error code, and does not forward the request
	Mask    string // forwards the request, and replaces its response with this error code
	Page    int    // responds to an HTTP request with a page of its own that has this status
	Retry   string // default: that of the code
	Details object
}

func (f *fault) UnmarshalJSON(data []byte) error {
	if !bytes.HasPrefix(data, []byte(`"`)) {
		type fields fault // without this method
		return decodeStrictly(data, (*fields)(f))
	}
	if json.Unmarshal(data, &f.name) != nil || !slices.Contains(faultNames, f.name) {
		return fmt.Errorf("%s is none of the faults %q", data, faultNames)
	}
	return nil
}

// refusal returns the error response of Refuse or Mask.
func (f *fault) refusal(id int) []byte {
	code := cmp.Or(f.Refuse, f.Mask)
	usual := map[string]string{"unavailable": "safe", "rate_limited": "safe", "unknown_outcome": "unknown"}
	e := map[string]any{"code": code, "message": "refused by the proxy", "retry": cmp.Or(f.Retry, usual[code], "never")}
	if f.Details != nil {
		e["details"] = f.Details
	}
	return encode(map[string]any{"id": id, "error": e})
}

// withoutRev removes the revision from a hello, so that the node sends a snapshot in place of the missed events.
func withoutRev(hello object) []byte {
	if resume := parseObject(hello["resume"]); resume != nil {
		delete(resume, "rev")
		hello["resume"] = encode(resume)
	}
	return encode(hello)
}

// withoutValues removes the computed values from a response, as a node does when it replays one for an entry that has
// changed since.
func withoutValues(frame object) []byte {
	ok := parseObject(frame["ok"])
	delete(ok, "value")
	var results []object
	if json.Unmarshal(ok["results"], &results) == nil {
		for _, result := range results {
			delete(result, "value")
		}
		ok["results"] = encode(results)
	}
	frame["ok"] = encode(ok)
	return encode(frame)
}

// splitSnapshot turns the last page of a snapshot into a page that has its content, and an empty last page.
func splitSnapshot(frame object) (first, last []byte) {
	content, rev := frame["snapshot"], frame["rev"]
	empty := parseObject([]byte(`{"stores":{},"peers":[],"locks":[]}`))
	empty["session"] = parseObject(content)["session"]
	frame["more"] = encode(true)
	delete(frame, "rev")
	first = encode(frame)
	frame["snapshot"], frame["more"], frame["rev"] = encode(empty), encode(false), rev
	return first, encode(frame)
}
