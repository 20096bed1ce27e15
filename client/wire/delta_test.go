package wire

import "testing"

// Package api/internal/delta tests the deltas that a server makes.
func TestApplyDelta_refusesWhatDoesNotMatch(t *testing.T) {
	for _, tc := range [][2]string{
		{``, `{"a":[1]}`},
		{`1`, `{"a":[1]}`},
		{`{}`, `[]`},
		{`{}`, ``},
		{`{}`, `1`},
		{`{}`, `{"a":1}`},
		{`{}`, `{"a":{"b":[1]}}`},
		{`{}`, `{"a":[1`},
		{`{"b":1}`, `{"a":[]}`},
		{`{"b":1}`, `{"a":{"b":[1]}}`},
		{`{}`, `[0,0,[]]`},
		{`[1]`, `{"1":[2]}`},
		{`[1]`, `{"0":[]}`},
		{`[1]`, `[0,2,[]]`},
		{`[1]`, `[1,0,[]]`},
		{`[1]`, `[-1,0,[]]`},
		{`[1]`, `[0,1,{}]`},
		{`[1]`, `[0,1]`},
	} {
		if got, err := ApplyDelta([]byte(tc[0]), []byte(tc[1])); err == nil {
			t.Errorf("%s with %s: got %s, want an error", tc[0], tc[1], got)
		}
	}
}
