package wire

import (
	"bytes"
	"encoding/json"
	"errors"
	"strconv"
)

var errDelta = errors.New("the delta does not match the value")

// ApplyDelta returns the value that the Delta of a put event makes of the key's previous value (docs/large-rooms.md, "Deltas").
// Both are compact JSON, as the servers send it. The result has the same digits, escapes and order of fields as the
// value on the servers.
func ApplyDelta(old, delta json.RawMessage) (json.RawMessage, error) {
	if json.Valid(delta) {
		if value, ok := appendApplied(make([]byte, 0, len(old)+len(delta)), old, delta); ok {
			return value, nil
		}
	}
	return nil, errDelta
}

// appendApplied appends the new value. old is empty for a new field.
func appendApplied(b, old, delta []byte) (_ []byte, ok bool) {
	var changes []jsonPart
	if !eachPart(delta, func(p jsonPart) { changes = append(changes, p) }) {
		return nil, false
	}
	switch {
	case delta[0] == '[' && len(changes) == 1:
		return append(b, changes[0].value...), true
	case len(old) == 0:
		return nil, false
	case delta[0] == '{':
		return appendEdited(b, old, changes)
	}
	return appendRebuilt(b, old, changes)
}

// appendEdited appends an object or array with some of its parts changed.
func appendEdited(b, old []byte, changes []jsonPart) ([]byte, bool) {
	// Most deltas add one field. A search for its name is many times faster than splitting the object.
	if len(changes) == 1 && len(old) > len("{}") && old[0] == '{' && !bytes.Contains(old, changes[0].name) {
		b = append(append(append(append(b, old[:len(old)-1]...), ','), changes[0].name...), ':')
		b, ok := appendApplied(b, nil, changes[0].value)
		return append(b, '}'), ok
	}
	unused := make(map[string][]byte, len(changes)) // a server spells the name of a field as the value does
	for _, c := range changes {
		unused[string(c.name)] = c.value
	}
	b = append(b, old[0])
	isObject, first, ok := old[0] == '{', len(b), true
	add := func(p jsonPart, change []byte) {
		if !ok || isObject && string(change) == "[]" {
			return
		}
		if len(b) > first {
			b = append(b, ',')
		}
		if isObject {
			b = append(append(b, p.name...), ':')
		}
		if change == nil {
			b = append(b, p.value...)
		} else {
			b, ok = appendApplied(b, p.value, change)
		}
	}
	var index []byte
	n := 0
	split := eachPart(old, func(p jsonPart) {
		if !isObject {
			index = append(strconv.AppendInt(append(index[:0], '"'), int64(n), 10), '"')
			p.name, n = index, n+1
		}
		change := unused[string(p.name)]
		if change != nil {
			delete(unused, string(p.name))
		}
		add(p, change)
	})
	for _, c := range changes {
		if unused[string(c.name)] != nil {
			add(jsonPart{name: c.name}, c.value)
		}
	}
	return append(b, old[len(old)-1]), ok && split && (isObject || len(unused) == 0)
}

// appendRebuilt appends an array of ranges of the old one and new items.
func appendRebuilt(b, old []byte, triples []jsonPart) ([]byte, bool) {
	var before, after [][]byte
	if old[0] != '[' || len(triples) == 0 || len(triples)%3 != 0 ||
		!eachPart(old, func(p jsonPart) { before = append(before, p.value) }) {
		return nil, false
	}
	for ; len(triples) > 0; triples = triples[3:] {
		from, badFrom := strconv.Atoi(string(triples[0].value))
		to, badTo := strconv.Atoi(string(triples[1].value))
		added := triples[2].value
		if badFrom != nil || badTo != nil || from < 0 || from > to || to > len(before) || added[0] != '[' {
			return nil, false
		}
		if after = append(after, before[from:to]...); len(added) > len("[]") {
			after = append(after, added[1:len(added)-1])
		}
	}
	return append(append(append(b, '['), bytes.Join(after, []byte(","))...), ']'), true
}

// jsonPart is a field of an object, with its quoted name, or an item of an array.
type jsonPart struct{ name, value []byte }

// eachPart calls f for the parts of a compact object or array, and returns false for any other text. A watcher does
// this for every change of a large value, and encoding/json would take ten times as long.
func eachPart(text []byte, f func(jsonPart)) bool {
	if len(text) < 2 || text[0] != '{' && text[0] != '[' {
		return false
	}
	var name []byte
	from, depth := 1, 0
	for i := 1; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case c == '{' || c == '[':
			depth++
		case depth > 0 && (c == '}' || c == ']'):
			depth--
		case depth == 0 && c == ':':
			name, from = text[from:i], i+1
		case depth == 0 && (c == ',' || i == len(text)-1):
			if i > from {
				f(jsonPart{name, text[from:i]})
			}
			from = i + 1
		}
	}
	return from == len(text)
}
