package protocol

import (
	"crypto/rand"
	"encoding/base32"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// All names are checked here, before they are used in state, URLs, logs and terminals.

// DefaultStore is the store of a request that names none.
const DefaultStore = "default"

// The bounds of names (docs/api.md, "Names and values"), in bytes.
const (
	MaxStoreBytes = 64
	MaxKeyBytes   = 256
)

// storePunctuation is what stores may have besides letters and digits.
const storePunctuation = "._~-"

// BadStore and BadKey say what is wrong with a name, "" if it is valid. Rooms are named like keys.
func BadStore(s string) string {
	switch {
	case s == "" || len(s) > MaxStoreBytes:
		return "must have 1 to " + strconv.Itoa(MaxStoreBytes) + " characters"
	case s == "." || s == "..":
		return `must not be "." or ".."`
	}
	for i := 0; i < len(s); i++ {
		c := s[i]
		alphanumeric := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !alphanumeric && strings.IndexByte(storePunctuation, c) < 0 {
			return "may only have letters, digits and " + storePunctuation
		}
	}
	return ""
}

func BadKey(s string) string {
	switch {
	case s == "" || len(s) > MaxKeyBytes:
		return "must have 1 to " + strconv.Itoa(MaxKeyBytes) + " bytes"
	case s == "." || s == "..":
		return `must not be "." or ".."`
	case !utf8.ValidString(s):
		return "must be UTF-8"
	case strings.IndexByte(s, '*') >= 0:
		return `must not have a "*"`
	case strings.IndexFunc(s, unicode.IsControl) >= 0:
		return "must not have control characters"
	}
	return ""
}

// RandomName makes a prefix with 128 random bits, so nobody can guess the name.
func RandomName(prefix string) string {
	var b [16]byte
	rand.Read(b[:]) // never returns an error
	return prefix + ShortName(b[:])
}

var nameEncoding = base32.NewEncoding("0123456789abcdefghijklmnopqrstuv").WithPadding(base32.NoPadding)

func ShortName(b []byte) string { return nameEncoding.EncodeToString(b) }
