package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCheckPolicy_NamesTheLineOfTheText(t *testing.T) {
	for text, want := range map[string]string{
		"roles:\n  a.b:\n    join: true\n    raed: true\n":                  "4 roles.a.b.raed: no such action",
		"roles:\n  guest:\n    write:\n      - a\n      - {key: b, x: 1}\n": "5 roles.guest.write[1].x: no such member",
		"# a comment\nroles:\n  guest: {read: yes}\n":                       `3 "yes" would be the name of a key`,
		"roles:\n  guest: {join: true}\n  guest: {read: true}\n":            "3 ",
		"roles:\n  a: &x {raed: true}\n":                                    "2 roles.a.raed",
		`{"roles": {"guest": {"join": 1}}}`:                                 `1 "1" is a number`,
		"":                                                                  "0 policy: want an object",
	} {
		got := CheckPolicyText(text)
		if p := got.Problem; p == nil || !strings.HasPrefix(fmt.Sprint(p.Line, " ", p.Text), want) || got.Policy != nil {
			t.Errorf("%q: got %+v, want %s", text, p, want)
		}
	}
	got := CheckPolicyText("roles:\n  a: &same\n    write:\n      - x\n      - {store: s}\n  b: *same\n")
	var lines []string
	for _, r := range got.Rules {
		lines = append(lines, fmt.Sprintf("%d %s %v %s", r.Line, r.Path, r.Actions, r.Allows))
	}
	want := []string{
		`4 roles.a.write[0] [create change delete] "x"`, `5 roles.a.write[1] [create change delete] {"store":"s"}`,
		`6 roles.b.write[0] [create change delete] "x"`, `6 roles.b.write[1] [create change delete] {"store":"s"}`,
	}
	if diff := cmp.Diff(want, lines); diff != "" {
		t.Errorf("%s%+v", diff, got.Problem)
	}
	if again := CheckPolicyText(got.YAML); string(again.Policy) != string(got.Policy) {
		t.Errorf("the YAML %q is another policy: %s", got.YAML, again.Policy)
	}
}
