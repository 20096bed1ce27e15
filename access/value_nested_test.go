package access_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"conclave/access"
	"conclave/access/policytext"
	"conclave/internal/jsontext"
)

var author = access.Who{User: "ada", Peer: "p1", Role: "guest"}

func guestRules(t *testing.T, rules string) *access.Policy {
	t.Helper()
	p, err := parseYAML([]byte(`roles: {guest: {` + rules + `}}`))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestNestedValues_ARefusalNamesTheFieldAndTheConstraint(t *testing.T) {
	for rule, values := range map[string]map[string]string{
		`{fields: {text: {max_length: 3}, author: $user, tags: {items: [bug, idea], max_items: 2}}, optional: [tags]}`: {
			`{"text":"abc","author":"ada"}`:                         "",
			`{"tags":["bug"],"\u0061uthor":"ada","text":""}`:        "",
			`{"text":7,"author":"ada"}`:                             "text type",
			`{"text":"abcd","author":"ada"}`:                        "text max_length",
			`{"text":"","author":"bob"}`:                            "author one_of",
			`{"text":""}`:                                           "author missing",
			`{"text":"","author":"ada","x":1}`:                      "x unknown",
			`{"text":"","author":"ada","t\u0065xt":""}`:             "text duplicate",
			`{"text":"","author":"ada","tags":null}`:                "tags type",
			`{"text":"","author":"ada","tags":["bug","x"]}`:         "tags[1] one_of",
			`{"text":"","author":"ada","tags":["bug","bug","bug"]}`: "tags max_items",
			`{"x` + strings.Repeat("ä", 999) + `":1}`:               "x" + strings.Repeat("ä", 31) + " unknown",
			`[]`: "type", `null`: "type",
		},
		`{min: 1, max: 2, nullable: true}`:                   {`null`: "", `2`: "", `0`: "min", `3`: "max", `"1"`: "type"},
		`{max_items: 2, max_bytes: 9}`:                       {`[{},[]]`: "", `[1,2,3]`: "max_items", `["1234567"]`: "max_bytes", `{}`: "type"},
		`{fields: {}}`:                                       {`{}`: "", `{"a":1}`: "a unknown"},
		`{items: {fields: {a: {items: 1}}, nullable: true}}`: {`[null,{"a":[1]}]`: "", `[null,{"a":[1,2]}]`: "[1].a[1] one_of"},
		strings.Repeat(`{fields: {a: `, 5) + `[1]` + strings.Repeat(`}}`, 5): {
			`{"a":{"a":{"a":{"a":{"a":1}}}}}`: "", `{"a":{"a":{"a":{"a":{"a":2}}}}}`: "a.a.a.a.a one_of",
		},
	} {
		p := guestRules(t, `write: [{key: k, value: `+rule+`}], send: {topic: k, value: `+rule+`}`)
		if p.NestedValue() == "" {
			t.Errorf("%s needs no feature", rule)
		}
		for value, want := range values {
			_, m := p.ExplainValue(author, access.Create, "default", "k", []byte(value), nil)
			stored := p.MayStore(author, access.Create, "default", "k", []byte(value), nil)
			sent, _ := p.JudgeSend(author, "k", []byte(value), "", nil)
			if got := strings.TrimSpace(m.Field + " " + m.Constraint); got != want || stored != (want == "") || sent.OK() != stored {
				t.Errorf("%s, %s: got %q, stored %v, sent %v; want %q", rule, value, got, stored, sent, want)
			}
		}
	}
}

func TestNestedValues_TheClosestRuleExplainsInAnyOrder(t *testing.T) {
	const note, poll = `{value: {fields: {kind: note, text: {type: text}}}}`, `{value: {fields: {kind: poll, n: 1}}}`
	for _, rules := range []string{note + "," + poll, poll + "," + note} {
		for value, want := range map[string]string{`{"kind":"note","text":1}`: "text type", `{"n":2}`: "n one_of"} {
			_, m := guestRules(t, "write: ["+rules+"]").ExplainValue(author, access.Create, "default", "k", []byte(value), nil)
			if got := m.Field + " " + m.Constraint; got != want {
				t.Errorf("%s, %s: got %q, want %q", rules, value, got, want)
			}
		}
	}
}

func TestNestedValues_MistakesAreNamed(t *testing.T) {
	many := ""
	for i := range 65 {
		many += fmt.Sprintf("f%d: 1, ", i)
	}
	for rule, want := range map[string]string{
		`{fields: [a]}`:                   ".fields: want an object",
		`{fields: {a: text}}`:             ".fields.a: write {type: text}",
		`{fields: {a: {}}}`:               ".fields.a: is empty",
		`{fields: {a: {b: 1}}}`:           ".fields.a.b: no such member",
		`{fields: {a: 1}, optional: [b]}`: ".optional[0]: want the name",
		`{fields: {a: 1}, max_items: 1}`:  ": an object has fields",
		`{fields: {` + many + `}}`:        ".fields: 65 fields",
		`{optional: true}`:                ".optional: want a list",
		`{items: 1, max_length: 3}`:       ": type, max_length",
		`{nullable: true}`:                ": nullable needs",
		`{nullable: false, type: text}`:   ".nullable: want true",
	} {
		_, err := parseYAML([]byte(`roles: {guest: {write: {value: ` + rule + `}}}`))
		if err == nil || !strings.HasPrefix(err.Error(), "roles.guest.write.value"+want) {
			t.Errorf("%s: got %v, want %s", rule, err, want)
		}
	}
}

func TestNestedValues_AFieldMayBeNamedLikeAnAction(t *testing.T) {
	d, err := policytext.Read([]byte("roles:\n  guest:\n    write:\n      - value: {fields: {end: 5, read: all, name: string}}"))
	if err != nil || len(d.Warnings) != 1 || !strings.Contains(d.Warnings[0].Text, `"string" allows only this word`) {
		t.Errorf("got %+v, %v; want only a warning of the word string", d, err)
	}
}

func TestNestedValues_AFieldWithoutAConstraintGetsAWarning(t *testing.T) {
	d, err := policytext.Read([]byte("roles:\n guest:\n  write:\n   value:\n    fields:\n     author:\n     none: null\n"))
	if err != nil || len(d.Warnings) != 1 || d.Warnings[0].Line != 6 {
		t.Errorf("got %+v, %v; want a warning in line 6", d, err)
	}
}

func FuzzNestedValues(f *testing.F) {
	f.Add(`{"fields":{"b":"$user","a":{"items":[1,"x"],"max_items":2}},"optional":["a"]}`, `{"a":[1,"x"],"b":"ada"}`)
	f.Add(`{"items":{"fields":{"a":{"max_length":1,"nullable":true}}}}`, `[{"a":null},{"a":"xy"}]`)
	parse := func(rule string) (*access.Policy, error) {
		return access.Parse([]byte(`{"roles":{"guest":{"write":{"value":` + rule + `}}}}`))
	}
	allows := func(p *access.Policy, value string) bool {
		return p.MayStore(author, access.Create, "default", "k", []byte(value), nil)
	}
	f.Fuzz(func(t *testing.T, rule, value string) {
		p, err := parse(rule)
		if err != nil || !json.Valid([]byte(rule)) {
			return
		}
		allows(p, value) // malformed JSON must not cause a panic
		data, err := jsontext.Compact([]byte(value), 32)
		if err != nil {
			return
		}
		stored, err := access.Parse(p.JSON())
		if err != nil {
			t.Fatalf("the stored policy is refused: %v", err)
		}
		ok := allows(p, string(data))
		_, first := p.ExplainValue(author, access.Create, "default", "k", data, nil)
		_, second := stored.ExplainValue(author, access.Create, "default", "k", data, nil)
		if first != second || ok != (first.Constraint == "") {
			t.Errorf("allowed: %v, explained as %+v, and after a restart as %+v", ok, first, second)
		}
		outer, err := parse(`{"items":{"fields":{"a":` + rule + `}}}`)
		if err == nil && allows(outer, `[{"a":`+string(data)+`}]`) != ok {
			t.Errorf("allowed as a whole value: %v, but the reverse as a field", ok)
		}
	})
}

func TestNestedValues_ARefusalNamesAFieldWithAnEmptyName(t *testing.T) {
	p := guestRules(t, `write: {value: {fields: {a: 1}}}`)
	_, m := p.ExplainValue(author, access.Create, "default", "k", []byte(`{"":1}`), nil)
	if got := m.String(); got != `the field "" is unknown` {
		t.Errorf("got %q", got)
	}
}
