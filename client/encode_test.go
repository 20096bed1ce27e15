package client

import (
	"bytes"
	"testing"
	"time"
)

// FuzzMarshalOp: a put has the bytes that the standard library makes, with each option.
func FuzzMarshalOp(f *testing.F) {
	for _, s := range []string{"", "plain <&> ~", `"`, `\`, "\n", "\x7f", "ä", "\u2028", "\xff"} {
		f.Add("votes", "k", s)
		f.Add("", s, "v")
		f.Add(s, "k", "v")
	}
	f.Fuzz(func(t *testing.T, store, key, value string) {
		if want, _ := marshal(&value); !bytes.Equal(putOp(key, value).Value, want) {
			t.Errorf("got %s, want %s", putOp(key, value).Value, want)
		}
		for _, option := range []WriteOption{
			InStore(store), IfRev(1), TTL(time.Second), Bound(), Fence(1), Fences(map[string]uint64{"k": 1}),
		} {
			c, err := newChange(putOp(key, value), []WriteOption{option})
			if err != nil {
				continue
			}
			got, _ := marshalOp(&c.Op)
			if want, _ := marshalRequest(&c.Op); !bytes.Equal(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	})
}

func TestIsPlain_EveryByteAtEveryPlace(t *testing.T) {
	for c := range 256 {
		want := c >= ' ' && c <= '~' && c != '"' && c != '\\'
		for at := range 19 {
			text := []byte(" ~ ~~  ~x ~ ~~  ~ x")
			text[at] = byte(c)
			if got := isPlain(string(text)); got != want {
				t.Errorf("%q: got %v, want %v", text, got, want)
			}
		}
	}
}
