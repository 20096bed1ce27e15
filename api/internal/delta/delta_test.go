package delta

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"conclave/client/wire"
)

func TestBetween(t *testing.T) {
	pad := `"` + strings.Repeat("x", 200) + `"`
	for _, tc := range []struct{ what, old, value, want string }{
		{"a new field", `{"p":P,"v":{"a":P}}`, `{"p":P,"v":{"a":P,"b":2}}`, `{"v":{"b":[2]}}`},
		{"a removed and a changed field", `{"a":1,"p":P,"b":1}`, `{"p":P,"b":null}`, `{"a":[],"b":[null]}`},
		{"other digits", `{"p":P,"n":1}`, `{"p":P,"n":1.0}`, `{"n":[1.0]}`},
		{"an appended item", `[P,1]`, `[P,1,2]`, `[0,2,[2]]`},
		{"a capped list", `[0,P,1]`, `[P,1,2]`, `[1,3,[2]]`},
		{"an inserted item", `[P,1]`, `[P,2,1]`, `[0,1,[2],1,2,[]]`},
		{"a changed item", `[1,{"p":P,"n":1}]`, `[1,{"p":P,"n":2}]`, `{"1":{"n":[2]}}`},
		{"an equal value", `{"p":P}`, `{"p":P}`, `{}`},
		{"a float that needs all its digits", `{"p":P}`, `{"p":P,"n":0.30000000000000004}`, `{"n":[0.30000000000000004]}`},
		{
			"a number that a float would round", `{"p":P,"o":{"id":12345678901234567890,"n":1}}`,
			`{"p":P,"o":{"id":12345678901234567890,"n":2}}`, `{"o":[{"id":12345678901234567890,"n":2}]}`,
		},
		{"such a number at the top", `{"p":P}`, `{"p":P,"n":1e999}`, ``},
		{"another order", `{"a":1,"p":P}`, `{"p":P,"a":1}`, ``},
		{"another spelling of a name", `{"p":P,"a":1}`, `{"p":P,"\u0061":1}`, ``},
		{"another type", `{"p":P}`, `[P]`, ``},
		{"a string", `P`, `P`, ``},
		{"little in common", `[1,2]`, `[1,P]`, ``},
	} {
		old, value := strings.ReplaceAll(tc.old, "P", pad), strings.ReplaceAll(tc.value, "P", pad)
		if got := Between([]byte(old), []byte(value)); string(got) != tc.want {
			t.Errorf("%s: got %q, want %q", tc.what, got, tc.want)
		}
	}
}

// tree is a JSON value: a scalar, or an object or array with parts.
type tree struct {
	text  string // of a scalar; "{" or "[" for the others
	name  string // in its object
	parts []tree
}

var (
	scalars = rapid.SampledFrom([]string{
		`1`, `1.0`, `-0`, `1e2`, `12345678901234567890`, `null`, `true`, `"a"`, `"\u0061"`, `"é😀"`, `"],\"{"`,
		`"` + strings.Repeat("long", 20) + `"`,
	})
	names = rapid.SampledFrom([]string{"a", "b", "c", "10", "2", "", `\"`, "é", "__proto__", `\u00fc`})
)

func drawTree(t *rapid.T, depth int) tree {
	if depth == 0 || rapid.IntRange(0, 3).Draw(t, "scalar") == 0 {
		return tree{text: scalars.Draw(t, "text")}
	}
	v := tree{text: rapid.SampledFrom([]string{"{", "["}).Draw(t, "kind")}
	for range rapid.IntRange(0, 6).Draw(t, "parts") {
		v = v.with(t, len(v.parts), drawTree(t, depth-1))
	}
	return v
}

func (v tree) with(t *rapid.T, at int, part tree) tree {
	part.name = names.Draw(t, "name")
	if v.text == "[" || !slices.ContainsFunc(v.parts, func(p tree) bool { return p.name == part.name }) {
		v.parts = slices.Insert(slices.Clone(v.parts), at, part)
	}
	return v
}

func (v tree) edited(t *rapid.T) tree {
	if len(v.parts) == 0 {
		other := drawTree(t, 2)
		other.name = v.name
		return other
	}
	v.parts = slices.Clone(v.parts)
	switch i := rapid.IntRange(0, len(v.parts)-1).Draw(t, "at"); rapid.IntRange(0, 5).Draw(t, "edit") {
	case 0:
		v.parts = slices.Delete(v.parts, i, i+1)
	case 1:
		v = v.with(t, i+1, drawTree(t, 1))
	case 2:
		v.parts[0], v.parts[i] = v.parts[i], v.parts[0]
	default:
		v.parts[i] = v.parts[i].edited(t)
	}
	return v
}

func (v tree) String() string {
	var parts []string
	for _, p := range v.parts {
		if v.text == "{" {
			parts = append(parts, fmt.Sprintf(`"%s":%s`, p.name, p))
		} else {
			parts = append(parts, p.String())
		}
	}
	return v.text + strings.Join(parts, ",") + map[string]string{"{": "}", "[": "]"}[v.text]
}

func TestBetween_givesTheNewTextByteForByte(t *testing.T) {
	deltas := 0
	rapid.Check(t, func(t *rapid.T) {
		v := drawTree(t, 3)
		for range 20 {
			old := v.String()
			for range rapid.IntRange(1, 3).Draw(t, "edits") {
				v = v.edited(t)
			}
			c := comparison{left: rapid.SampledFrom([]int{500, 2000, 1 << 20, 1 << 20}).Draw(t, "work")}
			d := c.edit([]byte(old), []byte(v.String()), maxDepth)
			if d == nil || c.left < 0 {
				continue
			}
			deltas++
			if got, err := wire.ApplyDelta([]byte(old), d); err != nil || string(got) != v.String() {
				t.Fatalf("%s with %s: got %s, %v, want %s", old, d, got, err, v)
			}
		}
	})
	if deltas < 50 {
		t.Errorf("only %d changes had a delta", deltas)
	}
}

// list returns an array of n items.
func list(n int, item func(i int) string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = item(i)
	}
	return "[" + strings.Join(items, ",") + "]"
}

func nested(depth int, inner string) string {
	return strings.Repeat(`{"a":`, depth) + inner + strings.Repeat("}", depth)
}

func number(i int) string { return fmt.Sprint(i) }

func message(i int) string {
	return fmt.Sprintf(`{"from":"ada","text":"message %d","at":%d}`, i, 1700000000000+i)
}

// largeWrites are changes of values of about 60 kB. Those that apps make have a delta.
var largeWrites = []struct {
	what, old, value string
	hasDelta         bool
}{
	{"an appended number", list(12_000, number), list(12_001, number), true},
	{"a capped list", list(1000, message), list(1000, func(i int) string { return message(i + 1) }), true},
	{"a list in an object", nested(2, list(1000, message)), nested(2, list(1001, message)), true},
	{"many new messages", list(1000, message), list(1100, message), true},
	{"shuffled numbers", list(12_000, number), list(12_000, func(i int) string { return number(i * 7 % 12_000) }), false},
	{"exponents", list(16_000, func(int) string { return "1e1" }), list(16_001, func(int) string { return "1e1" }), false},
	{"deep nesting", nested(7, list(12_000, number)), nested(7, list(12_001, number)), false},
}

func TestBetween_givesUpOnWhatCostsMoreThanTheWrite(t *testing.T) {
	for _, w := range largeWrites {
		if d := Between([]byte(w.old), []byte(w.value)); (d != nil) != w.hasDelta {
			t.Errorf("%s: got a delta of %d bytes", w.what, len(d))
		}
	}
}

func BenchmarkBetween(b *testing.B) {
	for _, w := range largeWrites {
		b.Run(w.what, func(b *testing.B) {
			old, value := []byte(w.old), []byte(w.value)
			for b.Loop() {
				Between(old, value)
			}
		})
	}
}

// The write itself only copies the list, so listing its items would cost several times as much.
func TestBetween_readsAListOfNumbersOnceForAnAppend(t *testing.T) {
	digit := func(i int) string { return number(i % 10) }
	old, value := list(30_000, digit), list(30_001, digit)
	c := comparison{left: len(value) + 100}
	if d := c.edit([]byte(old), []byte(value), maxDepth); string(d) != "[0,30000,[0]]" || c.left < 0 {
		t.Errorf("got %q with %d of work left", d, c.left)
	}
	for _, rounded := range []string{"9007199254740993", "1e999"} {
		with := func(array, item string) []byte { return []byte(array[:len(array)-1] + "," + item + "]") }
		if Between([]byte(old), with(old, rounded)) != nil || Between(with(old, rounded), with(old, rounded+",1")) != nil {
			t.Errorf("a list with %s has a delta", rounded)
		}
	}
}
