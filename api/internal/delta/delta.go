// Package delta computes the difference between two JSON values, in the format of docs/api.md, "Deltas".
//
// It guarantees that applying a delta to the old text gives the new text, byte for byte. It never edits an object or
// array that directly holds a number which a float64 would round, so clients that parse numbers to floats need no
// special care. Its work is linear in the size of the values. Package watch calls it. It owns no goroutines.
package delta

import (
	"bytes"
	"strconv"

	"conclave/fsm/jsontext"
)

// maxDepth is how many levels a delta descends. Each level reads its part of the text again.
const maxDepth = 8

// Between returns the delta that turns one compact JSON value into another, or nil if it would not be much shorter
// than the new value.
func Between(old, value []byte) []byte {
	if d := edit(old, value, maxDepth); len(d) <= len(value)*3/4 {
		return d
	}
	return nil
}

// part is a field of an object, or an item of an array, which has no name.
type part struct{ name, value []byte }

// edit returns a delta that keeps some of an object or array, or nil if there is none.
func edit(old, value []byte, depth int) []byte {
	if depth == 0 || old[0] != value[0] {
		return nil
	}
	before, ok := editableParts(old)
	if !ok {
		return nil
	}
	after, ok := editableParts(value)
	switch {
	case !ok:
		return nil
	case value[0] == '{':
		return editFields(before, after, depth)
	}
	d := rebuildArray(before, after)
	if len(before) == len(after) {
		if inPlace := editItems(before, after, depth); len(inPlace) < len(d) {
			return inPlace
		}
	}
	return d
}

// editableParts splits an object or array. ok is false for other values, and if a part is a number that a float64
// would round.
func editableParts(text []byte) (parts []part, ok bool) {
	exact := true
	ok = jsontext.EachPart(text, func(name, value jsontext.Span, _ bool) {
		parts = append(parts, part{name.Of(text), value.Of(text)})
		exact = exact && !wouldRound(value.Of(text))
	})
	return parts, ok && exact
}

func wouldRound(value []byte) bool {
	if jsontext.Type(value) != "number" || len(value) <= 15 && !bytes.ContainsAny(value, "eE") {
		return false
	}
	const longestFloat = 32 // longer numbers are exact only by padding, and are slow to parse
	if len(value) > longestFloat {
		return true
	}
	f, err := strconv.ParseFloat(string(value), 64)
	return err != nil || !jsontext.Equal(value, strconv.AppendFloat(nil, f, 'g', -1, 64))
}

// appendChange appends the shorter of an edit and a replacement.
func appendChange(b, old, value []byte, depth int) []byte {
	if d := edit(old, value, depth-1); d != nil && len(d) < len(value) {
		return append(b, d...)
	}
	return appendReplacement(b, value)
}

func appendReplacement(b, value []byte) []byte { return append(append(append(b, '['), value...), ']') }

// appendName begins the next field of the object in b.
func appendName(b, quoted []byte) []byte {
	if len(b) > 1 {
		b = append(b, ',')
	}
	return jsontext.AppendName(b, quoted)
}

// editFields returns the delta of an object. It returns nil if a field has moved or its name is spelt differently,
// because a delta can only remove fields, change them in place and append new ones.
func editFields(before, after []part, depth int) []byte {
	b := []byte{'{'}
	removed := map[string]bool{}
	for _, old := range before {
		if len(after) == 0 || !bytes.Equal(old.name, after[0].name) {
			removed[unquoted(old.name)] = true
			b = append(appendName(b, old.name), "[]"...)
			continue
		}
		if value := after[0].value; !bytes.Equal(old.value, value) {
			b = appendChange(appendName(b, old.name), old.value, value, depth)
		}
		after = after[1:]
	}
	for _, added := range after {
		if removed[unquoted(added.name)] {
			return nil
		}
		b = appendReplacement(appendName(b, added.name), added.value)
	}
	return append(b, '}')
}

func unquoted(name []byte) string {
	text, _ := jsontext.Unquote(name)
	return string(text)
}

// editItems returns the delta that changes the items of an array in place. Both arrays have the same length.
func editItems(before, after []part, depth int) []byte {
	b := []byte{'{'}
	for i, old := range before {
		if !bytes.Equal(old.value, after[i].value) {
			b = appendChange(appendName(b, []byte(`"`+strconv.Itoa(i)+`"`)), old.value, after[i].value, depth)
		}
	}
	return append(b, '}')
}

// rebuildArray returns the delta that makes an array of ranges of the old one, and of new items between them.
func rebuildArray(before, after []part) []byte {
	index := make(map[string]int, len(before))
	for i := len(before) - 1; i >= 0; i-- {
		index[string(before[i].value)] = i
	}
	b := []byte{'['}
	for from := 0; ; b = append(b, ',') {
		if len(after) > 0 && (from == len(before) || !bytes.Equal(before[from].value, after[0].value)) {
			from = index[string(after[0].value)] // 0 for a new item, which gives an empty range
		}
		to := from
		for to < len(before) && len(after) > 0 && bytes.Equal(before[to].value, after[0].value) {
			to, after = to+1, after[1:]
		}
		b = append(strconv.AppendInt(b, int64(from), 10), ',')
		b = append(strconv.AppendInt(b, int64(to), 10), ',', '[')
		for n := 0; len(after) > 0; n, after = n+1, after[1:] {
			if _, known := index[string(after[0].value)]; known {
				break
			}
			if n > 0 {
				b = append(b, ',')
			}
			b = append(b, after[0].value...)
		}
		if b, from = append(b, ']'), to; len(after) == 0 {
			return append(b, ']')
		}
	}
}
