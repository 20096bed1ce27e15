package fsm

import (
	"slices"
	"strconv"
	"strings"

	"conclave/internal/jsontext"
)

// part is a value within a document. It is text until split divides it into parts.
type part struct {
	text   []byte
	kind   byte // '[' or '{' once open
	parts  []partRef
	made   []*part // see partRef
	name   string  // of a member, decoded
	quoted []byte  // the name as text; nil if the part is no member
	size   int     // of its text, if it were written
}

// partRef is an item or member of an open part. A text may have one for every two bytes, so it is only a place in that
// text until a step needs it.
type partRef struct {
	from, to uint32 // of the item, or of the member with its name
	name     uint32 // the length of the quoted name
	made     uint32 // its index in part.made plus 1, once it is a part
}

// split opens a part. It returns false if that is neither an array nor an object.
func (p *part) split() bool {
	ok := jsontext.EachPart(p.text, func(name, value jsontext.Span, escaped bool) {
		s := partRef{from: uint32(value.From), to: uint32(value.To)}
		switch {
		case name.Empty():
		case escaped || value.From != name.To+1: // it cannot be found, or written, as it stands
			s = p.adopt(newPart(name.Of(p.text), value.Of(p.text)))
		default:
			s.from, s.name = uint32(name.From), uint32(name.To-name.From)
		}
		if len(p.parts) == cap(p.parts) { // append grows long lists in small steps
			p.parts = slices.Grow(p.parts, 8+2*len(p.parts))
		}
		p.parts = append(p.parts, s)
	})
	if ok {
		p.kind = p.text[0]
	}
	return ok
}

func newPart(quoted, text []byte) *part {
	name, _ := jsontext.String(quoted)
	return &part{text: text, size: len(text), name: name, quoted: quoted}
}

// adopt returns a partRef for a child.
func (p *part) adopt(child *part) partRef {
	p.made = append(p.made, child)
	return partRef{made: uint32(len(p.made))}
}

// child returns an item or member of an open part.
func (p *part) child(i int) *part {
	s := &p.parts[i]
	switch text := p.text[s.from:s.to]; {
	case s.made != 0:
	case p.kind == '[':
		*s = p.adopt(newPart(nil, text))
	default:
		*s = p.adopt(newPart(text[:s.name], text[s.name+1:]))
	}
	return p.made[s.made-1]
}

// width returns how many bytes a part takes in its container, without a comma.
func (p *part) width() int {
	if p.quoted != nil {
		return p.size + len(p.quoted) + 1
	}
	return p.size
}

// index finds a token in an open part. In an array it also finds the place after the last item, which "-"
// names too. ok is false if there is no such member or item.
func (p *part) index(token string) (int, bool) {
	if p.kind == '{' {
		i := slices.IndexFunc(p.parts, func(s partRef) bool {
			if s.made != 0 {
				return p.made[s.made-1].name == token
			}
			return string(p.text[s.from+1:s.from+s.name-1]) == token
		})
		return i, i >= 0
	}
	if token == "-" {
		return len(p.parts), true
	}
	if token == "" || token[0] == '0' && len(token) > 1 || strings.Trim(token, "0123456789") != "" {
		return 0, false
	}
	i, err := strconv.Atoi(token)
	return i, err == nil && i <= len(p.parts)
}

// appendTo appends the text of a part to b.
func (p *part) appendTo(b []byte) []byte {
	if p.kind == 0 {
		return append(b, p.text...)
	}
	b = append(b, p.kind)
	for i, s := range p.parts {
		if i > 0 {
			b = append(b, ',')
		}
		if s.made == 0 {
			b = append(b, p.text[s.from:s.to]...)
			continue
		}
		child := p.made[s.made-1]
		if child.quoted != nil {
			b = jsontext.AppendName(b, child.quoted)
		}
		b = child.appendTo(b)
	}
	return append(b, p.kind+2) // in ASCII, ']' is '[' + 2 and '}' is '{' + 2
}
