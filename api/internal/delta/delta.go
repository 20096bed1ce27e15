// Package delta computes the difference between two JSON values, in the format of docs/large-rooms.md, "Deltas".
//
// It guarantees that applying a delta to the old text gives the new text, byte for byte. It never edits an object or
// array that directly holds a number which a float64 would round, so clients that parse numbers to floats need no
// special care. Its work is linear in the size of the values, and it gives up before that exceeds what the write
// itself has cost. Package watch calls it. It owns no goroutines.
package delta

import (
	"bytes"
	"slices"
	"strconv"

	"conclave/internal/jsontext"
)

// maxDepth is how many levels a delta descends. Each level reads its part of the text again.
const maxDepth = 8

// exactDigits is how many decimal digits a float64 always keeps.
const exactDigits = 15

// What the steps of a comparison cost, in bytes of reading. It may cost workPerByte for each byte of both values, and
// leastWork. That is about what a cluster spends on the write itself.
const (
	partWork    = 8   // listing a field or an item
	indexWork   = 128 // putting an item into a map, or looking it up there
	numberWork  = 256 // finding out whether a float64 has a number exactly
	workPerByte = 6
	leastWork   = 16 << 10
)

// Between returns the delta that turns one compact JSON value into another. It returns nil if that would not be much
// shorter than the new value, or would take too long to find.
func Between(old, value []byte) []byte {
	c := comparison{left: leastWork + workPerByte*(len(old)+len(value))}
	if d := c.edit(old, value, maxDepth); c.left >= 0 && len(d) <= len(value)*3/4 {
		return d
	}
	return nil
}

// comparison is the search for one delta. Once left is negative, its results mean nothing.
type comparison struct{ left int }

// spend reports whether the work may be done.
func (c *comparison) spend(work int) bool {
	c.left -= work
	return c.left >= 0
}

// parts are the fields of an object, or the items of an array, which have no names. They have no pointers, which the
// garbage collector would have to follow.
type parts struct {
	text []byte
	list []part
}

type part struct{ nameFrom, nameTo, from, to int32 }

func (p parts) name(i int) []byte  { return p.text[p.list[i].nameFrom:p.list[i].nameTo] }
func (p parts) value(i int) []byte { return p.text[p.list[i].from:p.list[i].to] }

// edit returns a delta that keeps some of an object or array, or nil if there is none.
func (c *comparison) edit(old, value []byte, depth int) []byte {
	if depth == 0 || old[0] != value[0] || old[0] != '{' && old[0] != '[' {
		return nil
	}
	if isShortAppend(old, value) {
		return c.appended(old, value)
	}
	before, ok := c.editableParts(old)
	if !ok {
		return nil
	}
	after, ok := c.editableParts(value)
	switch {
	case !ok:
		return nil
	case value[0] == '{':
		return c.editFields(before, after, depth)
	}
	d := c.rebuildArray(before, after)
	if len(before.list) == len(after.list) && c.left >= 0 {
		// If this runs out of work, d is still right.
		attempt := *c
		if inPlace := attempt.editItems(before, after, depth, len(d)); inPlace != nil && attempt.left >= 0 {
			d = inPlace
		}
		c.left = max(attempt.left, 0)
	}
	return d
}

// isShortAppend reports whether value is the array old with a few more items. Many might repeat a range of the old ones.
func isShortAppend(old, value []byte) bool {
	end, more := len(old)-1, len(value)-len(old)
	return old[0] == '[' && more > 0 && more <= len(old)/4 && value[end] == ',' && bytes.Equal(old[:end], value[:end])
}

// appended returns the delta of such an array. An append costs a node little, so this lists no items.
func (c *comparison) appended(old, value []byte) []byte {
	if !c.spend(len(value)) {
		return nil
	}
	kept, plain := countPlainItems(old)
	items := append([]byte{'['}, value[len(old):]...)
	if !plain && !c.eachExact(old, func(_, _ jsontext.Span) { kept++ }) || !c.eachExact(items, func(_, _ jsontext.Span) {}) {
		return nil
	}
	return slices.Concat([]byte("[0,"+strconv.Itoa(kept)+","), items, []byte("]"))
}

// countPlainItems counts the items of a non-empty array, if all are short numbers without an exponent.
func countPlainItems(array []byte) (n int, ok bool) {
	from := 0
	for i, b := range array[1 : len(array)-1] {
		if b == ',' {
			n, from = n+1, i+1
		} else if b < '-' || b > '9' || i-from >= exactDigits {
			return 0, false
		}
	}
	return n + 1, true
}

// editableParts splits an object or array. ok is false if a part is a number that a float64 would round.
func (c *comparison) editableParts(text []byte) (_ parts, ok bool) {
	if !c.spend(len(text)) {
		return parts{}, false
	}
	const usualPart = 16 // bytes
	list := make([]part, 0, min(bytes.Count(text, []byte(","))+1, len(text)/usualPart+8))
	ok = c.eachExact(text, func(name, value jsontext.Span) {
		if len(list) == cap(list) { // append grows long lists in small steps
			list = slices.Grow(list, 3*len(list))
		}
		list = append(list, part{int32(name.From), int32(name.To), int32(value.From), int32(value.To)})
	})
	return parts{text, list}, ok
}

// eachExact calls f for the parts of an object or array. It returns false at a number that a float64 would round.
func (c *comparison) eachExact(text []byte, f func(name, value jsontext.Span)) bool {
	exact := true
	ok := jsontext.EachPart(text, func(name, value jsontext.Span, _ bool) {
		if exact = exact && c.spend(partWork) && !c.wouldRound(value.Of(text)); exact {
			f(name, value)
		}
	})
	return ok && exact
}

func (c *comparison) wouldRound(value []byte) bool {
	isExponent := func(b byte) bool { return b > '9' }
	if jsontext.Type(value) != "number" || len(value) <= exactDigits && !slices.ContainsFunc(value, isExponent) {
		return false
	}
	const longestFloat = 32 // longer numbers are exact only by padding, and are slow to parse
	if len(value) > longestFloat || !c.spend(numberWork) {
		return true
	}
	f, err := strconv.ParseFloat(string(value), 64)
	return err != nil || !jsontext.Equal(value, strconv.AppendFloat(nil, f, 'g', -1, 64))
}

// appendChange appends the shorter of an edit and a replacement.
func (c *comparison) appendChange(b, old, value []byte, depth int) []byte {
	if d := c.edit(old, value, depth-1); d != nil && len(d) < len(value) {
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
func (c *comparison) editFields(before, after parts, depth int) []byte {
	b, next := []byte{'{'}, 0
	removed := map[string]bool{}
	for i := range before.list {
		name := before.name(i)
		if next == len(after.list) || !bytes.Equal(name, after.name(next)) {
			if !c.spend(indexWork) {
				return nil
			}
			removed[unquoted(name)] = true
			b = append(appendName(b, name), "[]"...)
			continue
		}
		if !bytes.Equal(before.value(i), after.value(next)) {
			b = c.appendChange(appendName(b, name), before.value(i), after.value(next), depth)
		}
		next++
	}
	for ; next < len(after.list); next++ {
		if len(removed) > 0 && (!c.spend(indexWork) || removed[unquoted(after.name(next))]) {
			return nil
		}
		b = appendReplacement(appendName(b, after.name(next)), after.value(next))
	}
	return append(b, '}')
}

func unquoted(name []byte) string {
	text, _ := jsontext.Unquote(name)
	return string(text)
}

// editItems returns the delta that changes the items of an array in place, or nil if it would not have fewer than most
// bytes. Both arrays have the same length.
func (c *comparison) editItems(before, after parts, depth, most int) []byte {
	b := []byte{'{'}
	for i := 0; i < len(before.list) && len(b) < most; i++ {
		if !bytes.Equal(before.value(i), after.value(i)) {
			b = c.appendChange(appendName(b, []byte(`"`+strconv.Itoa(i)+`"`)), before.value(i), after.value(i), depth)
		}
	}
	if len(b)+1 >= most {
		return nil
	}
	return append(b, '}')
}

// rebuildArray returns the delta that makes an array of ranges of the old one, and of new items between them.
func (c *comparison) rebuildArray(before, after parts) []byte {
	old, next, end := finder{items: before, c: c}, 0, len(after.list)
	continues := func(at int) bool {
		return at < len(before.list) && next < end && bytes.Equal(before.value(at), after.value(next))
	}
	b := []byte{'['}
	for from := 0; c.left >= 0; b = append(b, ',') {
		if next < end && !continues(from) {
			from = max(old.find(after.value(next)), 0) // 0 for a new item, which gives an empty range
		}
		to := from
		for continues(to) {
			to, next = to+1, next+1
		}
		b = append(strconv.AppendInt(b, int64(from), 10), ',')
		b = append(strconv.AppendInt(b, int64(to), 10), ',', '[')
		for n := 0; next < end && old.find(after.value(next)) < 0; n, next = n+1, next+1 {
			if n > 0 {
				b = append(b, ',')
			}
			b = append(b, after.value(next)...)
		}
		if b, from = append(b, ']'), to; next == end {
			return append(b, ']')
		}
	}
	return nil
}

// finder finds the first item with a text. Most writes change a few items, for which searching is cheaper than a map.
type finder struct {
	items    parts
	c        *comparison
	searches int
	index    map[string]int
}

// find returns -1 if there is no such item, or no work left to find it.
func (f *finder) find(value []byte) int {
	const mostSearches = 8
	n := len(f.items.list)
	if f.searches++; f.searches <= mostSearches {
		for i := range n {
			if bytes.Equal(f.items.value(i), value) {
				return i
			}
		}
		return -1
	}
	if f.index == nil && f.c.spend(n*indexWork) {
		text := string(f.items.text)
		f.index = make(map[string]int, n)
		for i, p := range slices.Backward(f.items.list) {
			f.index[text[p.from:p.to]] = i
		}
	}
	if i, ok := f.index[string(value)]; f.c.spend(indexWork) && ok {
		return i
	}
	return -1
}
