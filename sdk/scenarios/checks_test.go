//go:build unix

package scenarios

import (
	"encoding/json"
	"strings"
	"testing"
)

// The runner's own checks must be able to fail.

func TestMatches(t *testing.T) {
	for _, c := range []struct {
		pattern, got string
		want         bool
	}{
		{`{"a":1}`, `{"a":1.0,"b":2}`, true},
		{`{"a":1}`, `{"b":1}`, false},
		{`{}`, `1`, false},
		{`{"a":"$absent"}`, `{}`, true},
		{`{"a":"$absent"}`, `{"a":null}`, false},
		{`{"value":"$absent"}`, `{"value":null}`, false},
		{`{"value":null}`, `{}`, false},
		{`{"value":{"a":1}}`, `{"value":{"a":1,"b":2}}`, false},
		{`{"value":12345678901234567891}`, `{"value":12345678901234567000}`, false},
		{`{"value":"\ud83d"}`, `{"value":"\ufffd"}`, false},
		{`[ {"a": 1} ]`, `[{"a":1,"b":2}]`, true},
		{`[]`, `[1]`, false},
		{`{"$min":2}`, `1`, false},
		{`{"$min":1,"$max":2}`, `2`, true},
		{`{"$max":2}`, `3`, false},
		{`{"$end":"b"}`, `"ab"`, true},
		{`{"$end":"a"}`, `"ab"`, false},
	} {
		if got := matches([]byte(c.pattern), []byte(c.got)); got != c.want {
			t.Errorf("matches(%s, %s) = %v, want %v", c.pattern, c.got, got, c.want)
		}
	}
}

func TestOutcome_expected(t *testing.T) {
	ok, refused := outcome{OK: object{}}, outcome{Error: object{"code": encode("locked")}}
	for expect, o := range map[string]outcome{
		`"ok"`: refused, `"error"`: ok, `{"code":"locked"}`: ok, `{"code":"conflict"}`: refused,
		`{"value":"$absent"}`: refused, `"misspelt"`: ok,
	} {
		if o.expected([]byte(expect)) == nil {
			t.Errorf("%s was accepted for %s", encode(o), expect)
		}
	}
}

func TestAudit_finds_violations(t *testing.T) {
	for want, frames := range map[string][]string{
		"ids do not grow":   {`{"id":1,"do":"hello"}`, `{"id":3,"do":"put"}`, `{"id":2,"do":"put"}`},
		"a repeat differs":  {`{"id":2,"do":"put","key":"a"}`, `{"id":2,"key":"a","do":"put"}`},
		"has answered it":   {`{"id":9,"do":"put"}`},
		"ephemeral":         {`{"id":2,"do":"send","ephemeral":true}`, `{"id":2,"do":"send","ephemeral":true}`},
		"larger than 2 MiB": {`{"id":2,"do":"put","value":"` + strings.Repeat("x", maxRequest) + `"}`},
		"request has no id": {`{"do":"ping"}`},
	} {
		a, on := new(audit), &socketAudit{answered: map[int]bool{9: true}}
		for _, text := range frames {
			frame := parseObject([]byte(text))
			a.request(on, frame.number("id"), kindOf(frame), []byte(text))
		}
		if len(a.violations) != 1 || !strings.Contains(a.violations[0].Error(), want) {
			t.Errorf("got %.200v, want one violation with %q", a.violations, want)
		}
	}
}

func TestScenario_needs_a_reason_for_a_difference(t *testing.T) {
	var s scenario
	must(t, json.Unmarshal([]byte(`{"title":"t","rules":["C1"],"steps":[{"ada":"join","except":["go"]}]}`), &s))
	if s.check() == nil {
		t.Error("a step that leaves out a client was accepted without a reason")
	}
	s.Differs = map[string]string{"go": "a reason"}
	must(t, s.check())
}
