// Package usertext reads what people type and save: text files, variables, YAML, paths and URLs. What editors and
// shells add does not change the result. What cannot be read for certain is refused with its cause, never guessed.
//
// The program, the keys file and the certificates use it. The state machine must not, because these rules may change.
// It has no goroutines.
package usertext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxBytes bounds a text. The largest value of a room fits, also in UTF-16 and with indentation.
const maxBytes = 8 << 20

// Mark is the byte-order mark in UTF-8.
const Mark = "\ufeff"

// ReadFile returns the text of a file, as Decode does. Its errors name the file.
func ReadFile(path string) ([]byte, error) {
	raw, err := ReadRaw(path)
	if err != nil {
		return nil, err
	}
	text, err := Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// ReadPEM is ReadFile for keys and certificates. Their blocks are ASCII, so the comments between them may have any
// encoding. Indentation does not count, nor do the marks of files that were joined.
func ReadPEM(path string) ([]byte, error) {
	raw, err := ReadRaw(path)
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(raw, []byte{0x30, 0x82}) {
		return nil, fmt.Errorf("%s is binary (DER or PKCS #12): convert it to PEM with openssl", path)
	}
	if !bytes.Contains(raw, []byte("-----BEGIN")) {
		if raw, err = Decode(raw); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	var text []byte
	for line := range strings.Lines(lineEnds.Replace(string(raw))) {
		text = append(append(text, Trim(line)...), '\n')
	}
	return text, nil
}

// ReadRaw returns the bytes of a file that need not be text, such as a secret. Its errors name the file.
func ReadRaw(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		if why := CheckPath(path); why != nil && errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%w; %w", err, why)
		}
		return nil, err
	}
	defer file.Close()
	raw, err := readAll(file)
	if errors.Is(err, errTooLong) {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return raw, err
}

// Read returns the text of a stream, as Decode does.
func Read(from io.Reader) ([]byte, error) {
	raw, err := readAll(from)
	if err != nil {
		return nil, err
	}
	return Decode(raw)
}

var errTooLong = fmt.Errorf("the text has more than %d MiB", maxBytes>>20)

func readAll(from io.Reader) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(from, maxBytes+1))
	if len(raw) > maxBytes {
		return nil, errTooLong
	}
	return raw, err
}

// Decode returns a text in UTF-8, without a byte-order mark. It takes UTF-8, and UTF-16 that has a mark. Its errors
// repeat nothing of the text.
func Decode(raw []byte) ([]byte, error) {
	if kind := Packing(raw); kind != "" {
		return nil, fmt.Errorf("this is %s, not text", kind)
	}
	text, _, err := transform.Bytes(textunicode.BOMOverride(encoding.UTF8Validator), raw)
	if err != nil || isReplaced(raw, text) || bytes.IndexByte(text, 0) >= 0 {
		return nil, errors.New("this is not text in UTF-8, or in UTF-16 with a byte-order mark: save it as UTF-8")
	}
	return bytes.TrimLeft(text, Mark), nil
}

// isReplaced reports whether the decoder that a mark has selected has put U+FFFD in place of what it could not read.
// Then the text does not give the same bytes again.
func isReplaced(raw, text []byte) bool {
	order := textunicode.LittleEndian
	switch {
	case bytes.HasPrefix(raw, []byte{0xfe, 0xff}):
		order = textunicode.BigEndian
	case !bytes.HasPrefix(raw, []byte{0xff, 0xfe}):
		return !utf8.Valid(raw)
	}
	again, err := textunicode.UTF16(order, textunicode.IgnoreBOM).NewEncoder().Bytes(text)
	return err != nil || !bytes.Equal(again, raw[2:])
}

// Packing names the kind of archive that begins with these bytes, "" if there is none. 512 bytes are enough.
func Packing(head []byte) string {
	for _, kind := range []struct {
		at          int
		magic, name string
	}{
		{0, "\x1f\x8b", "a gzip file"},
		{0, "\x28\xb5\x2f\xfd", "a zstd file"},
		{0, "\xfd7zXZ\x00", "an xz file"},
		{0, "7z\xbc\xaf", "a 7z archive"},
		{0, "PK\x03\x04", "a zip archive"},
		{4, "1AY&SY", "a bzip2 file"},
		{257, "ustar\x00", "a tar archive"},
		{257, "ustar  \x00", "a tar archive"},
	} {
		if len(head) > kind.at && bytes.HasPrefix(head[kind.at:], []byte(kind.magic)) {
			return kind.name
		}
	}
	return ""
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Trim removes what nobody sees around a value: spaces, line breaks, and characters without width.
func Trim(value string) string { return strings.TrimFunc(value, invisible) }

func invisible(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' }

// Unquote is Trim, and also removes one pair of quotes: Docker passes on those of an env file, and cmd.exe those of
// echo.
func Unquote(value string) string {
	value = Trim(value)
	for _, pair := range [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}, {"„", "“"}} {
		inside, opened := strings.CutPrefix(value, pair[0])
		inside, closed := strings.CutSuffix(inside, pair[1])
		if opened && closed && !strings.Contains(inside, pair[1]) {
			return Trim(inside)
		}
	}
	return value
}
