package jsontext

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"testing"
	"unicode/utf8"
)

// Compact accepts what encoding/json does, except bytes that are not UTF-8 and members that come twice.
func FuzzCompact(f *testing.F) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		text := spell(random, random, 3)
		f.Add([]byte(" " + text + "\r\n"))
		f.Add([]byte(text[:random.IntN(len(text))]))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var want bytes.Buffer
		_, unique := parseJSON(text)
		_, shallow := Depth(text)
		valid := json.Compact(&want, text) == nil && utf8.Valid(text) && unique && shallow
		got, err := Compact(text, maxDepth)
		if valid != (err == nil) || valid && (!bytes.Equal(got, want.Bytes()) || End(got, 0) != len(got)) {
			t.Fatalf("%q: got %q, %v, want %q, valid: %v", text, got, err, &want, valid)
		}
	})
}

func FuzzQuote(f *testing.F) {
	for _, s := range []string{"", "a\"\\/\n\x00", "ä😀\ud7ff", "\xff\xed", "\xed\xa0\x80"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		quoted, got, want := AppendString(nil, s), "", string([]rune(s))
		if err := json.Unmarshal(quoted, &got); err != nil || got != want {
			t.Fatalf("%s: encoding/json reads %q, %v, want %q", quoted, got, err, want)
		}
		if got, whole := Unquote(quoted); !whole || string(got) != want {
			t.Fatalf("%s: got %q, %v, want %q", quoted, got, whole, want)
		}
	})
}
