// Package plainjson encodes everything that may contain users' values, in the client, the commands and the server.
//
// It encodes as encoding/json does, but adds no escapes for HTML or JavaScript. So a json.RawMessage loses only the
// whitespace between its tokens, and a string with <, & or U+2028 keeps its size. The result must never be put into a
// page as it is. The package starts no goroutines.
package plainjson

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
)

var (
	compact  = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.EscapeForJS(false))
	indented = json.JoinOptions(compact, jsontext.WithIndent("  "))
)

// Marshal returns the encoding of v.
func Marshal(v any) ([]byte, error) { return json.Marshal(v, compact) }

// WriteLine writes v and a line break with one call of w.Write.
func WriteLine(w io.Writer, v any) error { return write(w, v, compact) }

// WriteIndented is like WriteLine, but gives each item and field a line of its own.
func WriteIndented(w io.Writer, v any) error { return write(w, v, indented) }

func write(w io.Writer, v any, options json.Options) error {
	text, err := json.Marshal(v, options)
	if err != nil {
		return err
	}
	_, err = w.Write(append(text, '\n'))
	return err
}
