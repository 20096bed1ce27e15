package jsontext

import (
	"bytes"
	"slices"
)

// A text is split one level deep. The parts that do not change are copied as they are.

// Span is a part of a text.
type Span struct{ From, To int }

// Empty reports whether the part has no bytes.
func (s Span) Empty() bool { return s.From == s.To }

// Of returns the part of a text. Appending to it does not change the text.
func (s Span) Of(text []byte) []byte { return text[s.From:s.To:s.To] }

// Member is a member of an object.
type Member struct {
	Name   string // decoded
	Quoted []byte // the name as written
	Value  []byte
}

// Type returns the protocol's name for the type of a value, "" if the text is no value. It
// looks at the first byte only.
func Type(text []byte) string {
	if len(text) == 0 {
		return ""
	}
	switch c := text[0]; {
	case c == '[':
		return "array"
	case c == '{':
		return "object"
	case c == '"':
		return "string"
	case c == '-' || c >= '0' && c <= '9':
		return "number"
	case c == 't' || c == 'f':
		return "boolean"
	case c == 'n':
		return "null"
	}
	return ""
}

// Depth returns how deep arrays and objects are nested in a text; ok is false if it is not
// JSON. It does not look for duplicate names.
func Depth(text []byte) (depth int, ok bool) {
	p := scanner{text: text}
	if p.space(); !p.skip(0) {
		return 0, false
	}
	p.space()
	return p.deepest, p.at == len(text)
}

// SplitArray returns the texts of an array's items.
func SplitArray(text []byte) (items [][]byte, ok bool) {
	p := scanner{text: text}
	items = make([][]byte, 0, min(1+bytes.Count(text, []byte{','}), len(text)/2))
	ok = p.eachItem(func(item Span) { items = append(items, item.Of(text)) })
	return items, ok
}

// EachPart calls f for each member of an object, with the places of its quoted name and of its value, or for each item
// of an array, with an empty name. escaped says whether the name has escapes. It returns false for all other texts.
func EachPart(text []byte, f func(name, value Span, escaped bool)) bool {
	p := scanner{text: text}
	if p.peek() == '{' {
		return p.eachMember(func(name, value Span) { f(name, value, p.escaped) })
	}
	return p.peek() == '[' && p.eachItem(func(item Span) { f(Span{}, item, false) })
}

// eachItem is eachMember for an array.
func (p *scanner) eachItem(f func(item Span)) bool {
	if p.space(); !p.takeByte('[') {
		return false
	}
	for n := 0; p.nextItem(n, ']'); n++ {
		from := p.at
		if !p.skip(1) {
			return false
		}
		f(Span{from, p.at})
	}
	p.space()
	return !p.broken && p.at == len(p.text)
}

// SplitObject returns an object's members in their order. ok is false if two have the same name:
// JSON does not say what that means.
func SplitObject(text []byte) (members []Member, ok bool) {
	// All names are parts of one copy of the text, so that a member costs no allocation.
	p := scanner{text: text, source: string(text)}
	ok = p.eachMember(func(name, value Span) {
		m := Member{Quoted: name.Of(text), Value: value.Of(text)}
		at := scanner{text: text, source: p.source, at: name.From}
		m.Name, _ = at.string()
		if len(members) == cap(members) { // append grows long lists in small steps
			members = slices.Grow(members, 4+2*len(members))
		}
		members = append(members, m)
	})
	return members, ok && !hasDuplicate(members)
}

// eachMember calls f for each member of an object, with the places of its quoted name and of its
// value; p.escaped says whether the name has escapes. It returns false if the text is no object;
// f has then been called for the members before the fault.
func (p *scanner) eachMember(f func(name, value Span)) bool {
	if p.space(); !p.takeByte('{') {
		return false
	}
	for n := 0; p.nextItem(n, '}'); n++ {
		name := Span{From: p.at}
		if p.escaped = false; !p.skipString() {
			return false
		}
		name.To = p.at
		escaped := p.escaped
		if !p.colon() {
			return false
		}
		value := Span{From: p.at}
		if !p.skip(1) {
			return false
		}
		value.To = p.at
		p.escaped = escaped
		f(name, value)
	}
	p.space()
	return !p.broken && p.at == len(p.text)
}

// EditMembers appends the members of a stored object to b, which holds an opening brace. For a
// member that is among the given ones it calls change with the index of the given one, and appends
// the value that change returns; if that is nil, it leaves the member out. It copies all others. It
// returns false if the text is no object. Stored values have no white space between their tokens.
func EditMembers(b, object []byte, given *MemberIndex, change func(at int, value []byte) []byte) ([]byte, bool) {
	p := scanner{text: object}
	var run Span // neighbours that do not change: they are copied together
	flush := func() {
		if !run.Empty() {
			b = append(appendComma(b), run.Of(object)...)
			run = Span{}
		}
	}
	ok := p.eachMember(func(name, value Span) {
		at := given.findQuoted(name.Of(object), p.escaped)
		if at < 0 {
			if run.Empty() {
				run.From = name.From
			}
			run.To = value.To
			return
		}
		flush()
		if v := change(at, value.Of(object)); v != nil {
			b = AppendMember(b, name.Of(object), v)
		}
	})
	flush()
	return b, ok
}

// AppendMember appends a member to an object that is not closed yet.
func AppendMember(b, quoted, value []byte) []byte {
	return append(AppendName(appendComma(b), quoted), value...)
}

// appendComma appends a comma, unless b is only the opening brace.
func appendComma(b []byte) []byte {
	if len(b) > 1 {
		b = append(b, ',')
	}
	return b
}

// fewNames is the number of names up to which comparing one by one is faster than a map.
const fewNames = 8

// hasDuplicate reports whether two members have the same name.
func hasDuplicate(members []Member) bool {
	if len(members) > fewNames {
		x := IndexOf(members)
		return len(x.many) < len(members)
	}
	for i := range members {
		if x := (MemberIndex{few: members[:i]}); x.find([]byte(members[i].Name)) >= 0 {
			return true
		}
	}
	return false
}

// MemberIndex finds members by their names.
type MemberIndex struct {
	few  []Member
	many map[string]int // nil for few
}

// IndexOf returns an index of members.
func IndexOf(members []Member) MemberIndex {
	if len(members) <= fewNames {
		return MemberIndex{few: members}
	}
	many := make(map[string]int, len(members))
	for i := range members {
		many[members[i].Name] = i
	}
	return MemberIndex{many: many}
}

// find returns the index of the member with a name, -1 if there is none.
func (x *MemberIndex) find(name []byte) int {
	if x.many != nil {
		if i, ok := x.many[string(name)]; ok {
			return i
		}
		return -1
	}
	for i := range x.few {
		if x.few[i].Name == string(name) {
			return i
		}
	}
	return -1
}

// findQuoted is find for a quoted name, which may have escapes.
func (x *MemberIndex) findQuoted(quoted []byte, escaped bool) int {
	if !escaped {
		return x.find(quoted[1 : len(quoted)-1])
	}
	name, _ := String(quoted)
	return x.find([]byte(name))
}

// JoinArray is the inverse of SplitArray.
func JoinArray(items [][]byte) []byte {
	return append(append([]byte{'['}, bytes.Join(items, []byte{','})...), ']')
}

// AppendName appends a quoted name and its colon.
func AppendName(b, quoted []byte) []byte { return append(append(b, quoted...), ':') }
