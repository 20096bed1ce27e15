package wire

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
)

var errDelta = errors.New("the delta does not match the value")

// ApplyDelta returns the value that the Delta of a put event makes of the key's previous value (docs/api.md, "Deltas").
// The result has the same digits, escapes and order of fields as the value on the servers.
func ApplyDelta(old, delta json.RawMessage) (json.RawMessage, error) {
	value, err := applyDelta(old, delta)
	if err == nil && value == nil {
		return nil, errDelta // only a field can be removed
	}
	return value, err
}

// applyDelta returns nil for a delta that removes a field. old is nil for a field that is new.
func applyDelta(old, delta json.RawMessage) (json.RawMessage, error) {
	changes, err := splitJSON(delta)
	switch {
	case err != nil:
		return nil, err
	case delta[0] == '[' && len(changes) == 0:
		return nil, nil
	case delta[0] == '[' && len(changes) == 1:
		return changes[0].value, nil
	}
	parts, err := splitJSON(old)
	switch {
	case err != nil:
	case delta[0] == '{':
		parts, err = editParts(parts, changes, old[0] == '{')
	case old[0] == '[':
		parts, err = rebuildItems(parts, changes)
	default:
		err = errDelta
	}
	if err != nil {
		return nil, err
	}
	return joinJSON(old, parts), nil
}

// jsonPart is a field of an object or an item of an array.
type jsonPart struct {
	name   string // without its quotes; the index of an item
	quoted []byte // the name as it is written, nil for an item
	value  json.RawMessage
}

// splitJSON splits an object or an array, one level deep.
func splitJSON(text []byte) (parts []jsonPart, err error) {
	if len(text) == 0 || text[0] != '{' && text[0] != '[' {
		return nil, errDelta
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	for _, err = dec.Token(); err == nil && dec.More(); {
		p := jsonPart{name: strconv.Itoa(len(parts))}
		if text[0] == '{' {
			from := dec.InputOffset()
			if _, err = dec.Token(); err != nil {
				break
			}
			// A server spells the name of an existing field as the value does.
			p.quoted = bytes.TrimLeft(text[from:dec.InputOffset()], ", \t\r\n")
			p.name = string(p.quoted[1 : len(p.quoted)-1])
		}
		err = dec.Decode(&p.value)
		parts = append(parts, p)
	}
	if err != nil {
		return nil, fmt.Errorf("apply delta: %w", err)
	}
	return parts, nil
}

// joinJSON joins parts with the brackets of the text like. It leaves out those that were removed.
func joinJSON(like []byte, parts []jsonPart) json.RawMessage {
	b := append(make([]byte, 0, len(like)+64), like[0])
	for _, p := range parts {
		if p.value == nil {
			continue
		}
		if len(b) > 1 {
			b = append(b, ',')
		}
		if p.quoted != nil {
			b = append(append(b, p.quoted...), ':')
		}
		b = append(b, p.value...)
	}
	return append(b, like[len(like)-1])
}

func editParts(parts, changes []jsonPart, isObject bool) (_ []jsonPart, err error) {
	index := make(map[string]int, len(parts))
	for i, p := range parts {
		index[p.name] = i
	}
	for _, change := range changes {
		i, exists := index[change.name]
		if !exists {
			i, parts = len(parts), append(parts, jsonPart{quoted: change.quoted})
		}
		if parts[i].value, err = applyDelta(parts[i].value, change.value); err != nil {
			return nil, err
		}
		if !isObject && (!exists || parts[i].value == nil) {
			return nil, errDelta
		}
	}
	return parts, nil
}

func rebuildItems(old, triples []jsonPart) (items []jsonPart, _ error) {
	for ; len(triples) >= 3; triples = triples[3:] {
		from, badFrom := strconv.Atoi(string(triples[0].value))
		to, badTo := strconv.Atoi(string(triples[1].value))
		added, err := splitJSON(triples[2].value)
		if errors.Join(badFrom, badTo, err) != nil || triples[2].value[0] != '[' || from < 0 || from > to || to > len(old) {
			return nil, errDelta
		}
		items = append(append(items, old[from:to]...), added...)
	}
	if len(triples) > 0 {
		return nil, errDelta
	}
	return items, nil
}
