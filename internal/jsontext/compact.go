package jsontext

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf8"
)

// encoding/json accepts duplicate members and bytes that are not UTF-8, which the protocol refuses. It would also need
// three passes over each value: to check, to decode and to compact. Compact needs one.

// listedNames is the number of members up to which an object's names are compared one by one.
const listedNames = 16

// Compact checks that data is one JSON text (RFC 8259) in valid UTF-8, without duplicate members (names are compared
// unescaped) and nested at most depth deep. It returns the text without white space; all other bytes stay as they are.
// Without white space to drop the result aliases data, which must not change afterwards.
func Compact(data []byte, depth int) ([]byte, error) {
	var names [listedNames][]byte // on the stack; enough for most texts
	c := compactor{scanner: scanner{text: data}, limit: depth}
	c.drop()
	err := c.value(1, names[:0])
	end := c.at
	if err == nil {
		if c.space(); c.at < len(data) {
			err = errors.New("more data after the end")
		}
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("malformed JSON at byte %d: %w", c.at, err)
	case c.out == nil:
		return data[c.mark:end:end], nil
	}
	return append(c.out, data[c.mark:end]...), nil
}

// First returns the value with which data begins, or nil unless that is valid and compact.
func First(data []byte) []byte {
	const depth = 256
	var names [listedNames][]byte
	c := compactor{scanner: scanner{text: data}, limit: depth}
	if c.value(1, names[:0]) != nil || c.out != nil {
		return nil
	}
	return data[:c.at]
}

// compactor reads one JSON text. text[mark:at] is read but not copied yet.
type compactor struct {
	scanner
	limit int // of the depth
	mark  int
	out   []byte    // nil until the first white space inside the text
	names textTable // of all large objects, each after the place of its object
	key   []byte    // for names
}

// drop skips white space and leaves it out of the output.
func (c *compactor) drop() {
	start := c.at
	if c.space(); c.at == start {
		return
	}
	if c.mark < start { // false before the first byte of the text
		if c.out == nil {
			c.out = make([]byte, 0, len(c.text)-c.mark)
		}
		c.out = append(c.out, c.text[c.mark:start]...)
	}
	c.mark = c.at
}

// value reads any value. depth is 1 plus the number of arrays and objects around it. names has the member names of the
// object around it. It is an argument and not a field, so that it stays on the stack.
func (c *compactor) value(depth int, names [][]byte) error {
	switch b := c.peek(); {
	case b == '"':
		return c.quoted()
	case (b == '{' || b == '[') && depth > c.limit:
		return fmt.Errorf("nested deeper than %d", c.limit)
	case b == '{' || b == '[':
		return c.parts(depth, names[len(names):])
	case b == '-' || b-'0' <= 9:
		if !c.skipNumber() {
			return errors.New("a number has a leading zero, or lacks digits")
		}
	case b == 't' || b == 'f' || b == 'n':
		if !c.skip(0) {
			return errors.New("not a value")
		}
	case c.at >= len(c.text):
		return errors.New("it ends too early")
	default:
		return fmt.Errorf("unexpected %q", b)
	}
	return nil
}

// parts reads an array or an object.
func (c *compactor) parts(depth int, names [][]byte) (err error) {
	start, last := c.at, c.peek()+2 // see skip
	c.at++
	if c.drop(); c.takeByte(last) {
		return nil
	}
	for {
		if last == '}' {
			if names, err = c.name(start, names); err != nil {
				return err
			}
		}
		if err := c.value(depth+1, names); err != nil {
			return err
		}
		if c.drop(); c.takeByte(last) {
			return nil
		}
		if !c.takeByte(',') {
			return fmt.Errorf("an %s needs a comma or its end", Type(c.text[start:]))
		}
		c.drop()
	}
}

// name reads the name and the colon of a member. object is where its object begins, and names has its first names.
func (c *compactor) name(object int, names [][]byte) ([][]byte, error) {
	start := c.at
	if c.peek() != '"' {
		return nil, errors.New("an object needs a member name")
	}
	if err := c.quoted(); err != nil {
		return nil, err
	}
	name, _ := Unquote(c.text[start:c.at])
	double := false
	if len(names) == listedNames {
		double = c.seen(object, name)
	} else {
		for _, n := range names {
			double = double || bytes.Equal(n, name)
		}
		if names = append(names, name); len(names) == listedNames {
			for _, n := range names {
				c.seen(object, n)
			}
		}
	}
	if double {
		return nil, fmt.Errorf("duplicate member %q", name)
	}
	if c.drop(); !c.takeByte(':') {
		return nil, errors.New("a member name needs a colon")
	}
	c.drop()
	return names, nil
}

// seen notes a name of a large object, and reports whether it has done so before.
func (c *compactor) seen(object int, name []byte) bool {
	c.key = append(binary.AppendUvarint(c.key[:0], uint64(object)), name...)
	known := c.names.len()
	return int(c.names.number(c.key)) < known
}

// quoted reads a string. Half a surrogate pair is allowed: JavaScript makes one when it cuts a text inside a character,
// and values are stored as they were sent.
func (c *compactor) quoted() error {
	for c.at++; ; {
		end := passPlain(c.text, c.at)
		if plain := c.text[c.at:end]; !utf8.Valid(plain) {
			c.at += validPrefix(plain)
			return errors.New("not UTF-8")
		}
		switch c.at = end; {
		case c.takeByte('"'):
			return nil
		case c.at == len(c.text):
			return errors.New("a string without its end")
		case !c.takeByte('\\'):
			return errors.New("a control character in a string")
		}
		var spare [utf8.UTFMax]byte
		if _, ok := c.escape(spare[:0]); !ok {
			c.at = end + 1
			return errors.New("an unknown escape in a string")
		}
	}
}

// validPrefix returns how many bytes at the start of a text are UTF-8.
func validPrefix(text []byte) (n int) {
	for {
		r, size := utf8.DecodeRune(text[n:])
		if r == utf8.RuneError && size <= 1 {
			return n
		}
		n += size
	}
}

// End returns the index after the value that starts at i in a result of Compact. It does not check the text
// again, so it is several times faster.
func End(b []byte, i int) int {
	depth := 0
	for ; i < len(b); i++ {
		switch b[i] {
		case '"':
			i = closingQuote(b, i)
		case '{', '[':
			depth++
		case '}', ']':
			if depth == 0 {
				return i
			}
			depth--
		case ',', ':':
			if depth == 0 {
				return i
			}
		}
	}
	return i
}

// closingQuote returns where the valid string that starts at i ends.
func closingQuote(b []byte, i int) int {
	if next := i + 1 + bytes.IndexByte(b[i+1:], '"'); next > i && b[next-1] != '\\' {
		return next
	}
	for i++; b[i] != '"'; i++ {
		if b[i] == '\\' {
			i++
		}
	}
	return i
}
