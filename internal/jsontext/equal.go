package jsontext

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// maxDepth bounds the nesting that Equal follows; the api admits less.
const maxDepth = 512

// Equal reports whether two JSON texts have the same value. Numbers are compared as exact decimals (1.0, 1 and
// 10e-1 are equal; a large exponent costs no memory), strings by their characters, objects without regard to the order
// of members. Texts that are not JSON, have a member twice, or are nested deeper than maxDepth, are equal only if
// their bytes are. It reads each text once.
//
// Replicas must agree on the answer: a change of it is a new rule.
func Equal(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	v := valueIDs{key: make([]byte, 0, len(a)+len(b)+8)}
	if !v.whole(a) {
		return false
	}
	n := len(v.key)
	return v.whole(b) && bytes.Equal(v.key[:n], v.key[n:])
}

// valueIDs gives equal values the same id, and all others different ones. The id of a value is the number of its key:
// a text that is the same for all ways to write the value. No key is the beginning of another one.
//
//	null, true, false   n, t, f
//	string              " and its length, then its characters
//	number              see number
//	array               [ and the keys of its items, then ]
//	object              { and the number of members, then the ids of their names and values, sorted
//
// An object's key has ids, so that sorting does not copy what is nested in it once for each level. Hashes in place of
// keys would take quadratic time when they collide. Keys last for one transaction at most: stored with an entry, they
// could be larger than the entry.
type valueIDs struct {
	keys    textTable
	key     []byte   // the keys that are being written, the innermost last
	members []uint64 // of the objects that are being read: the id of the name above that of the value
}

// whole appends the key of a text that is one value.
func (v *valueIDs) whole(text []byte) bool {
	p := scanner{text: text}
	p.space()
	ok := v.value(&p, 0)
	p.space()
	return ok && p.at == len(text)
}

// item reads an item of an array and returns its id. An item without a key is equal only to the same bytes.
func (v *valueIDs) item(p *scanner) (id uint32, ok bool) {
	from := p.at
	v.key, v.members = v.key[:0], v.members[:0]
	if id, ok = v.id(p, 2); ok { // 2, because value follows one level more than skip
		return id, true
	}
	if p.at = from; !p.skip(1) {
		return 0, false
	}
	v.key = append(append(v.key[:0], '!'), p.text[from:p.at]...)
	return v.keys.number(v.key), true
}

// id reads a value and returns its id.
func (v *valueIDs) id(p *scanner, depth int) (id uint32, ok bool) {
	from := len(v.key)
	if !v.value(p, depth) {
		return 0, false
	}
	id, v.key = v.keys.number(v.key[from:]), v.key[:from]
	return id, true
}

// value reads a value and appends its key. depth is the number of arrays and objects around it.
func (v *valueIDs) value(p *scanner, depth int) (ok bool) {
	if depth > maxDepth {
		return false
	}
	switch c := p.peek(); c {
	case '"':
		p.at++
		from := len(v.key)
		if v.key, ok = p.appendChars(append(v.key, c, 0, 0, 0, 0)); ok {
			binary.LittleEndian.PutUint32(v.key[from+1:], uint32(len(v.key)-from))
		}
		return ok
	case '[':
		p.at++
		v.key = append(v.key, c)
		for n := 0; p.nextItem(n, ']'); n++ {
			if !v.value(p, depth+1) {
				return false
			}
		}
		v.key = append(v.key, ']')
		return !p.broken
	case '{':
		return v.object(p, depth+1)
	case 't', 'f', 'n':
		v.key = append(v.key, c)
		return p.skip(depth)
	}
	return v.number(p)
}

func (v *valueIDs) object(p *scanner, depth int) bool {
	p.at++
	from := len(v.members)
	for n := 0; p.nextItem(n, '}'); n++ {
		if p.peek() != '"' {
			return false
		}
		name, ok := v.id(p, depth)
		if !ok || !p.colon() {
			return false
		}
		value, ok := v.id(p, depth)
		if !ok {
			return false
		}
		v.members = append(v.members, uint64(name)<<32|uint64(value))
	}
	members := v.members[from:]
	slices.Sort(members)
	v.key = binary.AppendUvarint(append(v.key, '{'), uint64(len(members)))
	for i, m := range members {
		if i > 0 && m>>32 == members[i-1]>>32 {
			return false
		}
		v.key = binary.LittleEndian.AppendUint64(v.key, m)
	}
	v.members = v.members[:from]
	return !p.broken
}

// number appends the key of a number: the digit for 0 to 9, otherwise its sign, exponent and digits, and a semicolon.
func (v *valueIDs) number(p *scanner) bool {
	from := p.at
	if c := p.peek(); c-'0' <= 9 { // no text has more values for its size than a list of single digits
		if p.at++; !inNumber(p.peek()) {
			v.key = append(v.key, c)
			return true
		}
		p.at = from
	}
	n, ok := p.scanNumber()
	whole, fraction := n.whole.Of(p.text), n.fraction.Of(p.text)
	switch {
	case n.zero():
		v.key = append(v.key, '0')
	case n.huge: // too large to calculate with: it is equal only to the same text
		v.key = append(append(append(v.key, 'e'), p.text[from:p.at]...), ';')
	case !n.neg && n.exp == 1 && len(whole)+len(fraction) == 1:
		v.key = append(append(v.key, whole...), fraction...)
	default:
		sign := byte('+')
		if n.neg {
			sign = '-'
		}
		v.key = binary.AppendVarint(append(v.key, sign), n.exp)
		v.key = append(append(append(v.key, whole...), fraction...), ';')
	}
	return ok
}
