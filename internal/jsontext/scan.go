package jsontext

import (
	"strings"
	"unicode/utf8"
)

// scanner reads a JSON text from the byte at which it is. Its methods return false where the
// text is not JSON.
type scanner struct {
	text    []byte
	source  string // a copy of the text, of which strings are parts; "" if each string is a copy
	at      int
	deepest int  // the deepest nesting that skip has passed
	broken  bool // see nextItem
	escaped bool // skipString has passed an escape
}

// cut returns a part of the text as a string.
func (p *scanner) cut(from, to int) string {
	if p.source != "" {
		return p.source[from:to]
	}
	return string(p.text[from:to])
}

// peek returns the next byte, 0 at the end.
func (p *scanner) peek() byte {
	if p.at < len(p.text) {
		return p.text[p.at]
	}
	return 0
}

// space skips white space: JSON has four kinds.
func (p *scanner) space() {
	for c := p.peek(); c == ' ' || c == '\t' || c == '\n' || c == '\r'; c = p.peek() {
		p.at++
	}
}

// takeByte passes the next byte if it is c.
func (p *scanner) takeByte(c byte) bool {
	if p.at < len(p.text) && p.text[p.at] == c {
		p.at++
		return true
	}
	return false
}

// take passes s if the text continues with it.
func (p *scanner) take(s string) bool {
	if len(p.text)-p.at < len(s) || string(p.text[p.at:p.at+len(s)]) != s {
		return false
	}
	p.at += len(s)
	return true
}

// nextItem goes to item n of an array, or member n of an object; last is the byte that closes it.
// It returns false after the end. Where neither a comma nor the end follows an item, it returns
// false and sets broken.
func (p *scanner) nextItem(n int, last byte) bool {
	c := p.peek()
	if c <= ' ' {
		p.space()
		c = p.peek()
	}
	switch {
	case c == last:
		p.at++
		return false
	case n == 0:
		return true
	case c == ',':
		p.at++
		if p.peek() <= ' ' {
			p.space()
		}
		return true // an item must follow: the caller finds out if it does not
	}
	p.broken = true
	return false
}

// colon passes the colon between a member's name and its value, and the white space around it.
func (p *scanner) colon() bool {
	if p.peek() <= ' ' {
		p.space()
	}
	ok := p.takeByte(':')
	if p.peek() <= ' ' {
		p.space()
	}
	return ok
}

// skip passes a value. depth is the number of arrays and objects around it.
func (p *scanner) skip(depth int) bool {
	switch c := p.peek(); c {
	case '{', '[':
		if depth++; depth > maxDepth {
			return false
		}
		p.deepest = max(p.deepest, depth)
		p.at++
		for n := 0; p.nextItem(n, c+2); n++ { // the code of ] is that of [ plus 2; the same holds for braces
			if c == '{' && !(p.skipString() && p.colon()) || !p.skip(depth) {
				return false
			}
		}
		return !p.broken
	case '"':
		return p.skipString()
	case 't':
		return p.take("true")
	case 'f':
		return p.take("false")
	case 'n':
		return p.take("null")
	}
	return p.skipNumber()
}

func (p *scanner) skipString() bool {
	if !p.takeByte('"') {
		return false
	}
	// Short strings take less time byte by byte, because the processor guesses where they end.
	for i, c := range p.text[p.at:min(p.at+16, len(p.text))] {
		if c == '"' {
			p.at += i + 1
			return true
		}
		if c == '\\' || c < ' ' {
			break
		}
	}
	for {
		p.at = passPlain(p.text, p.at)
		switch c := p.peek(); {
		case c == '"':
			p.at++
			return true
		case c < ' ':
			return false
		}
		p.at++
		p.escaped = true
		var spare [utf8.UTFMax]byte
		if _, ok := p.escape(spare[:0]); !ok {
			return false
		}
	}
}

func (p *scanner) skipNumber() bool {
	// Most numbers are integers.
	text, end := p.text, p.at
	for end < len(text) && text[end]-'0' <= 9 {
		end++
	}
	if n := end - p.at; (n == 1 || n > 1 && text[p.at] != '0') && (end == len(text) || !inNumber(text[end])) {
		p.at = end
		return true
	}
	_, ok := p.numberParts()
	return ok
}

// inNumber reports whether a byte can continue a number.
func inNumber(c byte) bool { return c-'0' <= 9 || c == '.' || c|0x20 == 'e' }

// string decodes a string. UTF-8 has no form for half of a surrogate pair: such a half is decoded
// to the three bytes that it would have.
func (p *scanner) string() (string, bool) {
	if !p.takeByte('"') {
		return "", false
	}
	start := p.at
	p.at = passPlain(p.text, start)
	if p.peek() == '"' {
		p.at++
		return p.cut(start, p.at-1), true
	}
	p.at = start
	out, ok := p.appendChars(nil)
	return string(out), ok
}

// appendChars decodes the rest of a string, after its first quotation mark, and appends it to out.
func (p *scanner) appendChars(out []byte) (_ []byte, ok bool) {
	for {
		if start := p.at; p.peek() != '\\' {
			p.at = passPlain(p.text, start)
			out = append(out, p.text[start:p.at]...)
		}
		if p.takeByte('"') {
			return out, true
		}
		if !p.takeByte('\\') {
			return nil, false
		}
		if out, ok = p.escape(out); !ok {
			return nil, false
		}
	}
}

// escape decodes the rest of an escape, after the backslash, and appends it to out. A surrogate
// pair of two \u escapes is one character.
func (p *scanner) escape(out []byte) ([]byte, bool) {
	c := p.peek()
	p.at++
	if c == 'u' {
		r, ok := p.hex4()
		if !ok {
			return nil, false
		}
		if r >= 0xD800 && r < 0xDC00 && p.take(`\u`) {
			low, ok := p.hex4()
			if !ok {
				return nil, false
			}
			if low >= 0xDC00 && low < 0xE000 {
				return utf8.AppendRune(out, (r-0xD800)<<10+(low-0xDC00)+0x10000), true
			}
			p.at -= len(`\uXXXX`) // another character
		}
		if r >= 0xD800 && r < 0xE000 {
			return append(out, 0xE0|byte(r>>12), 0x80|byte(r>>6)&0xBF, 0x80|byte(r)&0xBF), true
		}
		return utf8.AppendRune(out, r), true
	}
	at := strings.IndexByte(`"\/bfnrt`, c)
	if c == 0 || at < 0 {
		return nil, false
	}
	return append(out, "\"\\/\b\f\n\r\t"[at]), true
}

func (p *scanner) hex4() (rune, bool) {
	if p.at+4 > len(p.text) {
		return 0, false
	}
	n := rune(0)
	for _, c := range p.text[p.at : p.at+4] {
		switch {
		case c >= '0' && c <= '9':
			c -= '0'
		case c|0x20 >= 'a' && c|0x20 <= 'f':
			c = c | 0x20 - 'a' + 10
		default:
			return 0, false
		}
		n = n<<4 | rune(c)
	}
	p.at += 4
	return n, true
}
