package jsontext

import (
	"bytes"
	"math/bits"
	"slices"
)

// releasedEqual is how release 41fff5e compares values. Its logs must give the same results for ever.
func releasedEqual(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	if len(a) > len(b) {
		a, b = b, a
	}
	x, ok := parseJSON(a) // the shorter one; the other is read up to the first difference
	if !ok {
		return false
	}
	p := scanner{text: b}
	p.space()
	if !x.equal(0, &p) {
		return false
	}
	p.space()
	return p.at == len(b)
}

// jsonTree is a parsed value as a list of nodes: each array or object stands before its contents.
// It is one slice without pointers, because a text may have a node for every two bytes.
type jsonTree struct {
	text  []byte
	nodes []jsonNode
}

// jsonNode is a value in a tree. Its kind is the first byte of the value's text, '0' for numbers.
type jsonNode struct {
	kind     byte
	escaped  bool   // the name has escapes
	met      bool   // equalMembers has met the member
	from, to uint32 // the place of a scalar's text
	parts    uint32 // the number of items or members
	end      uint32 // the index after the last node of its contents
	nameFrom uint32 // the place of the quoted name, of a member
	nameTo   uint32
}

// name returns the quoted name of the member at index i.
func (x *jsonTree) name(i uint32) []byte { return x.text[x.nodes[i].nameFrom:x.nodes[i].nameTo] }

// hasName reports whether the member at index i has a name, which is quoted.
func (x *jsonTree) hasName(i uint32, quoted []byte, escaped bool) bool {
	if !escaped && !x.nodes[i].escaped {
		return bytes.Equal(x.name(i), quoted)
	}
	a, _ := String(x.name(i))
	b, _ := String(quoted)
	return a == b
}

// nameTable finds the members of an object by their names. Its slots have the indices of members, and 0 where they are
// free: at least half of them are.
type nameTable []uint32

// names returns a table of the n members that begin at index i. ok is false if two have the same name.
func (x *jsonTree) names(i, n uint32) (t nameTable, ok bool) {
	t = make(nameTable, 2<<bits.Len32(n))
	for ; n > 0; n-- {
		slot := x.slot(t, x.name(i), x.nodes[i].escaped)
		if *slot != 0 {
			return nil, false
		}
		*slot = i
		i = x.nodes[i].end
	}
	return t, true
}

// slot returns the slot of a name, or the free one where it belongs.
func (x *jsonTree) slot(t nameTable, quoted []byte, escaped bool) *uint32 {
	sum, _ := sumString(quoted, 0)
	for ; ; sum++ {
		slot := &t[sum%uint64(len(t))]
		if *slot == 0 || x.hasName(*slot, quoted, escaped) {
			return slot
		}
	}
}

// equal reads the next value of p and compares it with the node at index i.
func (x *jsonTree) equal(i uint32, p *scanner) bool {
	v := &x.nodes[i]
	switch v.kind {
	case '{':
		return x.equalMembers(i, p)
	case '[':
		if !p.takeByte('[') {
			return false
		}
		at := i + 1
		for n := 0; p.nextItem(n, ']'); n++ {
			if at == v.end || !x.equal(at, p) {
				return false
			}
			at = x.nodes[at].end
		}
		return !p.broken && at == v.end
	case '"':
		return equalStrings(x.text[v.from:v.to], p)
	case '0':
		return equalNumbers(x.text[v.from:v.to], p)
	}
	return p.take(string(x.text[v.from:v.to]))
}

// equalMembers is equal for an object.
func (x *jsonTree) equalMembers(i uint32, p *scanner) bool {
	if !p.takeByte('{') {
		return false
	}
	v, at, n := x.nodes[i], i+1, 0
	var names nameTable // made where the order first differs
	for ; p.nextItem(n, '}'); n++ {
		start := p.at
		if p.escaped = false; !p.skipString() {
			return false
		}
		quoted, escaped := p.text[start:p.at], p.escaped
		if !p.colon() || n == int(v.parts) {
			return false
		}
		if at == v.end || !x.hasName(at, quoted, escaped) {
			if v.parts <= fewNames {
				for at = i + 1; at < v.end && !x.hasName(at, quoted, escaped); at = x.nodes[at].end {
				}
			} else {
				if names == nil {
					names, _ = x.names(i+1, v.parts)
				}
				at = *x.slot(names, quoted, escaped)
			}
			if at == 0 || at == v.end {
				return false
			}
		}
		if x.nodes[at].met || !x.equal(at, p) {
			return false
		}
		x.nodes[at].met = true
		at = x.nodes[at].end
	}
	return !p.broken && n == int(v.parts)
}

// equalStrings reads a string and compares it with a quoted one.
func equalStrings(quoted []byte, p *scanner) bool {
	if bytes.HasPrefix(p.text[p.at:], quoted) {
		p.at += len(quoted)
		return true
	}
	start := p.at
	p.escaped = false
	if !p.skipString() || !p.escaped && bytes.IndexByte(quoted, '\\') < 0 {
		return false
	}
	a, _ := String(quoted)
	b, _ := String(p.text[start:p.at])
	return a == b
}

// equalNumbers reads a number and compares it with another one.
func equalNumbers(number []byte, p *scanner) bool {
	start := p.at
	if rest := p.text[start:]; bytes.HasPrefix(rest, number) && (len(rest) == len(number) || !inNumber(rest[len(number)])) {
		p.at += len(number)
		return true
	}
	x, xExp, xEnd := shortDecimal(number, 0)
	y, yExp, yEnd := shortDecimal(p.text, start)
	if xEnd > 0 && yEnd > 0 {
		p.at = yEnd
		return x == y && xExp == yExp
	}
	other := scanner{text: number}
	a, _ := other.scanNumber()
	b, ok := p.scanNumber()
	switch {
	case !ok:
		return false
	case a.zero() || b.zero():
		return a.zero() && b.zero()
	case a.huge || b.huge: // too large to calculate with: it is equal only to the same text
		return bytes.Equal(number, p.text[start:p.at])
	case a.neg != b.neg || a.exp != b.exp:
		return false
	}
	return bytes.Equal(a.digits(number), b.digits(p.text))
}

// digits returns the digits before and after the point.
func (n *scannedNumber) digits(text []byte) []byte {
	switch {
	case n.fraction.Empty():
		return n.whole.Of(text)
	case n.whole.Empty():
		return n.fraction.Of(text)
	}
	return slices.Concat(n.whole.Of(text), n.fraction.Of(text))
}

// parseJSON parses a whole text. It refuses objects with duplicate names: JSON does not say what
// they mean.
func parseJSON(text []byte) (*jsonTree, bool) {
	// The number of nodes, or more if strings contain commas or brackets.
	parts := 1 + bytes.Count(text, []byte{','}) + bytes.Count(text, []byte{'['}) + bytes.Count(text, []byte{'{'})
	p := treeParser{scanner{text: text}, jsonTree{text: text, nodes: make([]jsonNode, 0, min(parts, 1+len(text)/2))}}
	p.space()
	ok := p.value(jsonNode{}, 0)
	p.space()
	return &p.tree, ok && p.at == len(text)
}

// treeParser builds a tree from a text.
type treeParser struct {
	scanner
	tree jsonTree
}

// value parses any value. v has the name of a member. depth is the number of arrays and objects
// around it.
func (p *treeParser) value(v jsonNode, depth int) bool {
	if depth > maxDepth {
		return false
	}
	v.kind, v.from = p.peek(), uint32(p.at)
	at := uint32(len(p.tree.nodes))
	switch v.kind {
	case '[', '{':
		p.tree.nodes = append(p.tree.nodes, v)
		return p.parts(at, depth+1)
	case '"', 't', 'f', 'n':
	default:
		v.kind = '0'
	}
	ok := p.skip(depth)
	v.to, v.end = uint32(p.at), at+1
	p.tree.nodes = append(p.tree.nodes, v)
	return ok
}

// parts parses the contents of the array or object at an index of the tree.
func (p *treeParser) parts(i uint32, depth int) bool {
	c := p.peek()
	p.at++
	last, sorted, n := uint32(0), true, uint32(0)
	for ; p.nextItem(int(n), c+2); n++ { // see scanner.skip
		v, at := jsonNode{}, uint32(len(p.tree.nodes))
		if c == '{' {
			v.nameFrom = uint32(p.at)
			if p.escaped = false; !p.skipString() {
				return false
			}
			v.nameTo, v.escaped = uint32(p.at), p.escaped
			if !p.colon() {
				return false
			}
		}
		if !p.value(v, depth) {
			return false
		}
		if c == '{' {
			sorted = sorted && !v.escaped && (n == 0 || bytes.Compare(p.tree.name(last), p.tree.name(at)) < 0)
			last = at
		}
	}
	v := &p.tree.nodes[i]
	v.parts, v.end = n, uint32(len(p.tree.nodes))
	return !p.broken && (sorted || !p.tree.hasDuplicate(i))
}

// hasDuplicate reports whether two members of the object at index i have the same name.
func (x *jsonTree) hasDuplicate(i uint32) bool {
	v := x.nodes[i]
	if v.parts > fewNames {
		_, ok := x.names(i+1, v.parts)
		return !ok
	}
	for i++; i < v.end; i = x.nodes[i].end {
		for j := x.nodes[i].end; j < v.end; j = x.nodes[j].end {
			if x.hasName(i, x.name(j), x.nodes[j].escaped) {
				return true
			}
		}
	}
	return false
}
