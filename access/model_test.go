package access_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"conclave/access"
)

// naive decides like Policy.May, on the document as encoding/json reads it: it turns each pattern into a regular
// expression for the caller. Slow, and short enough to compare with docs/guides/access.md.
func naive(document map[string]any, who access.Who, do access.Action, store, name string, state access.State) bool {
	if do == access.SetRole && (name == "server" || name == "operator") {
		return false
	}
	if who.Role == "server" || who.Role == "operator" || who.Opens && (do == access.Open || do == access.End) {
		return true
	}
	role, _ := document["roles"].(map[string]any)[who.Role].(map[string]any)
	isMessage := do == access.Send || do == access.Receive || do == access.DeleteMessage
	if isMessage {
		store = "default"
	}
	for member, value := range role {
		isWrite := do == access.Create || do == access.Change || do == access.Delete
		if member != do.String() && member != "all" && (member != "write" || !isWrite) {
			continue
		}
		lines, ok := value.([]any)
		if !ok {
			lines = []any{value}
		}
		for _, line := range lines {
			switch line := line.(type) {
			case bool:
				return true
			case string:
				if (store == "default" || do == access.SetRole) && naiveFits(line, who, name) {
					return true
				}
			case map[string]any:
				get := func(member, otherwise string) string {
					if text, ok := line[member].(string); ok {
						return text
					}
					return otherwise
				}
				fits := naiveFits(get("store", "default"), who, store) && naiveFits(get("key", get("topic", "*")), who, name)
				while, _ := line["while"].(map[string]any)
				for key, value := range while {
					fits = fits && naiveHolds(key, value, who, store, state)
				}
				if fits {
					return true
				}
			}
		}
	}
	return false
}

var variable = regexp.MustCompile(`\$[a-z]+`)

// naiveFits: a variable without a usable value becomes "/*/", which no name of the test has.
func naiveFits(pattern string, who access.Who, name string) bool {
	expression := variable.ReplaceAllStringFunc(pattern, func(v string) string {
		if value := naiveValue(who, v); value != "" && !strings.ContainsAny(value, "/*") {
			return value
		}
		return "/!/"
	})
	if prefix, ok := strings.CutSuffix(expression, "*"); ok {
		return regexp.MustCompile("^" + regexp.QuoteMeta(prefix) + ".*$").MatchString(name)
	}
	return expression == name
}

func naiveHolds(key string, value any, who access.Who, store string, state access.State) bool {
	filled := variable.ReplaceAllStringFunc(key, func(v string) string { return naiveValue(who, v) })
	if !naiveFits(key, who, filled) {
		return false
	}
	if text, ok := value.(string); ok && strings.HasPrefix(text, "$") {
		if value = naiveValue(who, text); value == "" {
			return false
		}
	}
	text, err := json.Marshal(value)
	return err == nil && state.Is(store, filled, text)
}

func naiveValue(who access.Who, variable string) string {
	switch variable {
	case "$user":
		return who.User
	case "$peer":
		return who.Peer
	}
	return who.Vars[variable[1:]]
}

var (
	segments = []string{"a", "b", "p1", "p10", "$user", "$peer", "$x"}
	values   = []string{"", "a", "b", "p1", "p10", "a/b", "*", "a*", `"`}
	actions  = []access.Action{
		access.Join, access.Observe, access.Peers, access.Open, access.End, access.RemovePeer, access.SetRole,
		access.Read, access.Create, access.Change, access.Delete, access.Lock, access.Break, access.Send,
		access.Receive, access.Claim, access.DeleteMessage,
	}
)

// drawPattern draws a pattern, or a name if variables are not wanted.
func drawPattern(t *rapid.T, label string, pattern bool) string {
	from := segments
	if !pattern {
		from = segments[:4]
	}
	text := strings.Join(rapid.SliceOfN(rapid.SampledFrom(from), 1, 3).Draw(t, label), "/")
	if pattern {
		text += rapid.SampledFrom([]string{"", "/*"}).Draw(t, label+" end")
	}
	return text
}

func drawLine(t *rapid.T, action string) any {
	isTopic := action == "send" || action == "receive"
	switch {
	case action == "set_role":
		return rapid.SampledFrom([]any{"guest", "host"}).Draw(t, "role")
	case rapid.Bool().Draw(t, "short"):
		return drawPattern(t, "pattern", true)
	}
	line := map[string]any{}
	if isTopic {
		line["topic"] = drawPattern(t, "topic", true)
	} else {
		line["key"] = drawPattern(t, "key", true)
		if rapid.Bool().Draw(t, "with a store") {
			line["store"] = rapid.SampledFrom([]any{"docs", "doc*", "*", "$x", "default"}).Draw(t, "store")
		}
	}
	if action != "read" && action != "receive" && rapid.Bool().Draw(t, "with a condition") {
		while := map[string]any{}
		for range rapid.IntRange(1, 2).Draw(t, "conditions") {
			key := strings.TrimSuffix(drawPattern(t, "condition", true), "/*")
			while[key] = rapid.SampledFrom([]any{nil, true, "a", "$user", "$x", 1}).Draw(t, "value")
		}
		line["while"] = while
	}
	return line
}

// TestPolicy_decides_like_the_naive_evaluator draws policies, callers, entries and requests.
func TestPolicy_decides_like_the_naive_evaluator(t *testing.T) {
	allowed, refused := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		members := map[string]any{"guest": map[string]any{}, "host": map[string]any{"all": true}}
		guest := map[string]any{}
		for range rapid.IntRange(1, 5).Draw(t, "members") {
			action := rapid.SampledFrom([]string{
				"join", "open", "set_role", "read", "create", "change", "delete", "lock", "break", "send", "receive",
				"claim", "write", "write", "write",
			}).Draw(t, "action")
			if action == "join" || action == "open" || rapid.IntRange(0, 9).Draw(t, "everywhere") == 0 {
				guest[action] = true
				continue
			}
			lines := make([]any, rapid.IntRange(1, 3).Draw(t, "lines"))
			for i := range lines {
				lines[i] = drawLine(t, action)
			}
			if guest[action] = any(lines); len(lines) == 1 && rapid.Bool().Draw(t, "without a list") {
				guest[action] = lines[0]
			}
		}
		members["guest"] = guest
		document := map[string]any{"roles": members}
		text, err := json.Marshal(document)
		if err != nil {
			t.Fatal(err)
		}
		p, err := access.Parse(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		again, err := access.Parse(p.JSON())
		if err != nil || string(again.JSON()) != string(p.JSON()) {
			t.Fatalf("%s is stored as %s, which is read as %s, %v", text, p.JSON(), again.JSON(), err)
		}
		for range 20 {
			who := access.Who{
				User: rapid.SampledFrom(values).Draw(t, "user"), Peer: rapid.SampledFrom(values).Draw(t, "peer"),
				Role:  rapid.SampledFrom([]string{"guest", "guest", "guest", "host", "server", "", "nobody"}).Draw(t, "role"),
				Vars:  map[string]string{"x": rapid.SampledFrom(append(values, "docs")).Draw(t, "x")},
				Opens: rapid.IntRange(0, 9).Draw(t, "opens") == 0,
			}
			state := entries{}
			for range rapid.IntRange(0, 4).Draw(t, "entries") {
				state[drawPattern(t, "entry", false)] = rapid.SampledFrom([]string{"null", "true", `"a"`, `"b"`, "1", `"p1"`}).Draw(t, "its value")
			}
			do := rapid.SampledFrom(actions).Draw(t, "do")
			store := rapid.SampledFrom([]string{"default", "default", "docs", "a"}).Draw(t, "in")
			name := drawPattern(t, "name", false)
			if do == access.SetRole {
				name = rapid.SampledFrom([]string{"guest", "host", "server", "operator"}).Draw(t, "name of a role")
			}
			want := naive(document, who, do, store, name, state)
			if got := p.May(who, do, store, name, state); got != want {
				t.Fatalf("%s\n%+v %s %s:%s with %v: %v, want %v", text, who, do, store, name, state, got, want)
			}
			if got := again.May(who, do, store, name, state); got != want {
				t.Fatalf("%s decides otherwise than it did before it was stored", text)
			}
			if want && !p.May(who, do, store, name, access.Whatever) {
				t.Fatalf("%s\n%+v may %s %s:%s, but the check without the entries refuses it", text, who, do, store, name)
			}
			if want {
				allowed++
			} else {
				refused++
			}
		}
	})
	if all := allowed + refused; allowed < all/20 || refused < all/20 {
		t.Errorf("%d requests were allowed and %d refused: the test does not see both", allowed, refused)
	}
}

// TestAction_names: each action is in the list of this test, and has its name.
func TestAction_names(t *testing.T) {
	seen := map[string]bool{}
	for _, do := range append([]access.Action{access.DeleteMessage, access.Tally}, actions...) {
		if got, ok := access.ActionNamed(do.String()); got != do || !ok {
			t.Errorf("%s is the name of %v", do, got)
		}
		seen[do.String()] = true
	}
	for do := access.Action(1); do.String() != "no action"; do++ {
		if !seen[do.String()] {
			t.Errorf("%s is not in this test", do)
		}
	}
	for _, name := range []string{"", "all", "write", "Join", "no action"} {
		if do, ok := access.ActionNamed(name); ok {
			t.Errorf("%q is the action %s", name, do)
		}
	}
	if got := fmt.Sprint(access.Action(0)); got != "no action" {
		t.Errorf("the zero action is called %q", got)
	}
}
