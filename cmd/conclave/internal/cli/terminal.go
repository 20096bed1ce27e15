package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"

	"conclave/client/wire"

	"github.com/mattn/go-isatty"
)

// Names and values come from strangers. All output for people that can have them goes through the functions of this
// file, so that it cannot control a terminal or look like a line of this program. JSON does so only on a
// terminal.

// controls reports whether a character moves the cursor, begins a command of the terminal, or changes the direction of
// writing.
func controls(r rune) bool {
	return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control)
}

// Printable writes such characters as JSON does, so a JSON text keeps its meaning.
func Printable(text string) string {
	var b strings.Builder
	for _, r := range text { // a byte that is not UTF-8 becomes U+FFFD
		if controls(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// PrintLine writes exactly one line.
func PrintLine(w io.Writer, format string, args ...any) {
	fmt.Fprintln(w, Printable(fmt.Sprintf(format, args...)))
}

// PrintLines writes a text whose line breaks and tabs are this program's own.
func PrintLines(w io.Writer, text string) {
	for line := range strings.Lines(text) {
		var cells []any
		for part := range strings.SplitSeq(strings.TrimRight(line, "\r\n"), "\t") {
			cells = append(cells, part)
		}
		Row(w, cells...)
	}
}

// ForJSON returns a writer for lines of JSON, which escapes the characters that would control a terminal.
func ForJSON(w io.Writer) io.Writer {
	if IsTerminal(w) {
		return printableLines{w}
	}
	return w
}

// printableLines takes whole lines.
type printableLines struct{ io.Writer }

func (p printableLines) Write(lines []byte) (int, error) {
	PrintLines(p.Writer, string(lines))
	return len(lines), nil
}

// Row writes one line of an aligned table.
func Row(w io.Writer, cells ...any) {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = Printable(fmt.Sprint(cell))
	}
	fmt.Fprintln(w, strings.Join(texts, "\t"))
}

// Cell returns a name for a table: "-" if it is empty, and with one U+FFFD for each control character.
func Cell(text string) string {
	if text == "" {
		return "-"
	}
	return strings.Map(func(r rune) rune {
		if controls(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// OneLine returns a JSON value without the line breaks and tabs between its parts.
func OneLine(value json.RawMessage) string {
	var compact bytes.Buffer
	if bytes.ContainsAny(value, "\r\n\t") && json.Compact(&compact, value) == nil {
		return compact.String()
	}
	return string(value)
}

// IsTerminal reports whether w is a terminal. Other devices, such as /dev/null, are not.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}

// CommandName returns the command that starts this program.
func CommandName() string {
	if strings.Contains(os.Args[0], "go-build") {
		return "go run ./cmd/conclave"
	}
	return os.Args[0]
}

// MemberRole names what a member of the cluster is.
func MemberRole(m wire.Member) string {
	switch {
	case m.Leader:
		return "leader"
	case m.Voter:
		return "voter"
	}
	return "non-voter"
}
