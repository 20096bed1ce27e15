package access

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The bounds of a policy as a text.
const (
	maxDocument = 64 << 10
	maxDepth    = 16 // allows five levels of fields in a value
)

// node is a JSON value. Its type is that of token: nil, bool, json.Number, string, or json.Delim '{' or '['.
type node struct {
	token   any
	items   []node
	members []member // in the order of the text; names are unique
}

type member struct {
	name  string
	value node
}

// readDocument parses a JSON text. encoding/json would take the last of two members of the same name without a word,
// so that a policy could hide what it says.
func readDocument(text []byte) (node, error) {
	if len(text) > maxDocument {
		return node{}, fmt.Errorf("policy: %d bytes, more than %d", len(text), maxDocument)
	}
	if !utf8.Valid(text) {
		return node{}, errors.New("policy: want UTF-8")
	}
	var whole json.RawMessage
	if err := json.Unmarshal(text, &whole); err != nil {
		line := 1
		var at *json.SyntaxError
		if errors.As(err, &at) {
			line += bytes.Count(text[:min(int(at.Offset), len(text))], []byte("\n"))
		}
		return node{}, fmt.Errorf("policy: not JSON, at line %d: %w", line, err)
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	return readNode(dec, "", 0)
}

// readNode reads the next value of a text that is JSON. path is where it stands.
func readNode(dec *json.Decoder, path string, depth int) (n node, err error) {
	if n.token, err = dec.Token(); err != nil {
		return n, err
	}
	if text, ok := n.token.(string); ok && strings.IndexFunc(text, unicode.IsControl) >= 0 {
		return n, errorAt(path, "has control characters")
	}
	open, ok := n.token.(json.Delim)
	if !ok {
		return n, nil
	}
	if depth == maxDepth {
		return n, errorAt(path, "is nested too deep")
	}
	seen := map[string]bool{}
	for dec.More() {
		if open == '[' {
			item, err := readNode(dec, fmt.Sprintf("%s[%d]", path, len(n.items)), depth+1)
			if err != nil {
				return n, err
			}
			n.items = append(n.items, item)
			continue
		}
		token, err := dec.Token()
		if err != nil {
			return n, err
		}
		name := token.(string) // the decoder takes nothing else here
		switch at := join(path, name); {
		case strings.IndexFunc(name, unicode.IsControl) >= 0:
			return n, errorAt(at, "has control characters")
		case seen[name]:
			return n, errorAt(at, "is there twice")
		}
		seen[name] = true
		value, err := readNode(dec, join(path, name), depth+1)
		if err != nil {
			return n, err
		}
		n.members = append(n.members, member{name, value})
	}
	_, err = dec.Token() // the end of the object or array
	return n, err
}

// append writes the node without white space, with members sorted by name. Replicas compare this text, so it must
// never depend on the version of a library.
func (n node) append(b []byte) []byte {
	switch token := n.token.(type) {
	case string:
		return appendQuoted(b, token)
	case json.Number:
		return append(b, token...)
	case bool:
		return fmt.Appendf(b, "%t", token)
	case json.Delim:
		if token == '[' {
			b = append(b, '[')
			for i, item := range n.items {
				if i > 0 {
					b = append(b, ',')
				}
				b = item.append(b)
			}
			return append(b, ']')
		}
		b = append(b, '{')
		sorted := slices.SortedFunc(slices.Values(n.members),
			func(x, y member) int { return strings.Compare(x.name, y.name) })
		for i, m := range sorted {
			if i > 0 {
				b = append(b, ',')
			}
			b = append(appendQuoted(b, m.name), ':')
			b = m.value.append(b)
		}
		return append(b, '}')
	}
	return append(b, "null"...)
}

// appendQuoted writes a JSON string.
func appendQuoted(b []byte, text string) []byte {
	b = append(b, '"')
	for i := range len(text) {
		switch c := text[i]; {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c < 0x20:
			b = fmt.Appendf(b, `\u%04x`, c)
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}

func quote(text string) string { return string(appendQuoted(nil, text)) }

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}
