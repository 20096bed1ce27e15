//go:build unix

package scenarios

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"conclave/internal/jsontext"
)

// object is a JSON object whose fields stay undecoded, so that large numbers and lone surrogates survive.
type object map[string]json.RawMessage

// parseObject returns nil if data is not an object.
func parseObject(data []byte) object {
	var o object
	if json.Unmarshal(data, &o) != nil {
		return nil
	}
	return o
}

// text returns a field that is a string, and "" for any other.
func (o object) text(name string) (s string) {
	_ = json.Unmarshal(o[name], &s)
	return s
}

// number returns a field that is an integer, and 0 for any other.
func (o object) number(name string) (n int) {
	_ = json.Unmarshal(o[name], &n)
	return n
}

func (o object) has(name string) bool { return o[name] != nil }

// encode is for values that the runner has built or decoded, which always have an encoding.
func encode(v any) json.RawMessage {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return data
}

// matches reports whether got, which is nil for an absent field, matches a pattern. An object matches if the fields
// of the pattern do, and an array if it has the same length and its items do. A field named "value" is user data and
// must be equal as a whole. "$absent" matches an absent field, and {"$min": 1, "$max": 2} a range of integers.
// {"$end": TEXT} matches a string that ends with TEXT.
func matches(pattern, got json.RawMessage) bool {
	if string(pattern) == `"$absent"` || got == nil {
		return string(pattern) == `"$absent"` && got == nil
	}
	if fields := parseObject(pattern); fields.has("$min") || fields.has("$max") {
		var n int
		return json.Unmarshal(got, &n) == nil &&
			n >= fields.number("$min") && (!fields.has("$max") || n <= fields.number("$max"))
	} else if fields.has("$end") {
		var text, end string
		return json.Unmarshal(got, &text) == nil && json.Unmarshal(fields["$end"], &end) == nil && strings.HasSuffix(text, end)
	} else if fields != nil {
		return matchesFields(fields, parseObject(got))
	}
	if patterns, ok := jsontext.SplitArray(pattern); ok {
		items, ok := jsontext.SplitArray(got)
		return ok && slices.EqualFunc(patterns, items, func(p, item []byte) bool { return matches(p, item) })
	}
	return jsontext.Equal(pattern, got)
}

func matchesFields(pattern, got object) bool {
	for name, want := range pattern {
		if name == "value" && got.has(name) {
			if !jsontext.Equal(want, got[name]) {
				return false
			}
		} else if !matches(want, got[name]) {
			return false
		}
	}
	return got != nil
}

// outcome is the result of a driver's call or of an HTTP request. Exactly one field is set.
type outcome struct {
	OK    object `json:"ok,omitzero"`
	Error object `json:"error,omitzero"`
}

// expected checks an outcome against the "expect" of a step: "ok" (the default), "error", "any", or a pattern. A
// pattern with "code", "retry" or "unknown" describes an error, and any other a success.
func (o outcome) expected(expect json.RawMessage) error {
	var met bool
	switch pattern := parseObject(expect); {
	case expect == nil || string(expect) == `"ok"`:
		met = o.OK != nil
	case string(expect) == `"error"`:
		met = o.Error != nil
	case string(expect) == `"any"`:
		met = true
	case pattern.has("code") || pattern.has("retry") || pattern.has("unknown"):
		met = matchesFields(pattern, o.Error)
	case pattern != nil:
		met = matchesFields(pattern, o.OK)
	}
	if !met {
		return fmt.Errorf("got %.600s", encode(o))
	}
	return nil
}
