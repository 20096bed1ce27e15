package jsontext

import (
	"bytes"
	"unicode/utf8"
)

// String decodes a text that is one string.
func String(text []byte) (string, bool) {
	p := scanner{text: text}
	s, ok := p.string()
	return s, ok && p.at == len(text)
}

// Unquote decodes a string that Compact has checked. The result aliases quoted if there are no escapes. whole is false
// if it has half a surrogate pair, which is encoded like a character, so that different names stay different.
func Unquote(quoted []byte) (text []byte, whole bool) {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1], true
	}
	p := scanner{text: quoted, at: 1}
	text, _ = p.appendChars(make([]byte, 0, len(quoted)))
	return text, utf8.Valid(text)
}

// AppendString appends a quoted string. Bytes that are not UTF-8 become U+FFFD.
func AppendString(b []byte, s string) []byte {
	if !utf8.ValidString(s) {
		s = string([]rune(s))
	}
	return appendQuoted(b, s)
}

// QuoteName is the inverse of String: it keeps halves of surrogate pairs.
func QuoteName(name string) []byte { return appendQuoted(make([]byte, 0, len(name)+2), name) }

// appendQuoted escapes quotation marks, backslashes, control characters and halves of surrogate pairs.
func appendQuoted(b []byte, s string) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	start := 0
	for i := 0; i < len(s); i++ {
		r := int(s[i])
		if r >= ' ' && r != '"' && r != '\\' && (r != 0xED || i+2 >= len(s) || s[i+1] < 0xA0) {
			continue
		}
		b = append(append(b, s[start:i]...), '\\')
		if r == 0xED {
			r = 0xD000 | int(s[i+1]&0x3F)<<6 | int(s[i+2]&0x3F)
			i += 2
		}
		if start = i + 1; r == '"' || r == '\\' {
			b = append(b, byte(r))
		} else {
			b = append(b, 'u', hex[r>>12], hex[r>>8&15], hex[r>>4&15], hex[r&15])
		}
	}
	return append(append(b, s[start:]...), '"')
}
