package access

import (
	"fmt"
	"math/big"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestNumbers_AgreeWithRationals(t *testing.T) {
	text := rapid.StringMatching(`-?(0|[1-9][0-9]{0,2})(\.[0-9]{1,3})?([eE][-+]?[0-3])?`)
	rational := func(text string) *big.Rat { r, _ := new(big.Rat).SetString(text); return r }
	rapid.Check(t, func(t *rapid.T) {
		a, b := text.Draw(t, "a"), text.Draw(t, "b")
		x, y := readValue([]byte(a)), readValue([]byte(b))
		if got, want := x.number.compare(y.number), rational(a).Cmp(rational(b)); got != want {
			t.Fatalf("compared as %d, want %d", got, want)
		}
		if got := difference([]byte(a), &y).text; rational(got).Cmp(new(big.Rat).Sub(rational(b), rational(a))) != 0 {
			t.Fatalf("the difference is %s", got)
		}
	})
	for _, beyond := range []string{"1e64", "1e-65", "0.5e99999999999", "1" + strings.Repeat("2", 64), `"1"`, "null"} {
		if readValue([]byte(beyond)).number != nil {
			t.Errorf("%s is taken for a number within the limits", beyond)
		}
	}
}

func TestWarnings_OfQuotaRules(t *testing.T) {
	for lines, want := range map[string]string{
		`"read":true,"write":{"key":"n","step":1}`:                     "[]",
		`"write":{"key":"n","step":1}`:                                 "may not read",
		`"read":true,"write":[{"key":"n","step":1},"*"]`:               "its step has no effect",
		`"claim":{"key":"seat/*","max_ttl":"1m"},"write":true`:         "its max_ttl has no effect",
		`"create":[{"key":"t/$user","max_total":9},"t/*"]`:             "its max_total has no effect",
		`"claim":{"key":"seat/*","max_keys":1},"write":"hand/$user/*"`: "[]",
	} {
		if got := fmt.Sprint(mustParse(`{"roles":{"guest":{` + lines + `}}}`).Warnings()); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", lines, got, want)
		}
	}
}
