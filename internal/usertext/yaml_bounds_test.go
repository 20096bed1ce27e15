package usertext

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// numbered repeats a format, in which %[1]d is the number of the repetition and %[2]d the next number.
func numbered(format string, count int) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, format, i, i+1)
	}
	return text.String()
}

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestParseYAML_refuses_expensive_texts_cheaply(t *testing.T) {
	long, items := strings.Repeat("n", 1000), "["+strings.Repeat("1,", 10_000)+"1]"
	merges := "a0: &a0 {x: 1}\n" + numbered("a%[2]d: &a%[2]d {<<: [*a%[1]d, *a%[1]d]}\n", 22)
	lists := "a0: &a0 [x]\n" + numbered("a%[2]d: &a%[2]d [*a%[1]d, *a%[1]d]\n", 24)
	for name, test := range map[string]struct{ text, want string }{
		"nested lists":         {strings.Repeat("- ", 30_000), "too deep"},
		"nested explicit keys": {strings.Repeat("? ", 30_000), "too deep"},
		"nested by tags":       {strings.Repeat("- !t\n", 10_000), "too deep"},
		"nested by anchors":    {strings.Repeat("- &a\n", 10_000), "too deep"},
		"stray brackets":       {strings.Repeat("]", 1000) + strings.Repeat("[", 1000), "too deep"},
		"a long name":          {strings.Repeat(long, 30) + ": " + items, "longer than 1024 bytes"},
		"a long explicit name": {"? " + strings.Repeat(long, 30) + "\n: " + items, "longer than 1024 bytes"},
		"many long names":      {strings.Repeat("{"+long+": ", 25) + items + strings.Repeat("}", 25), "long field"},
		"many fields":          {numbered("k%[1]d: 1\n", 10_000), "more than 1024 fields"},
		"many fields in {}":    {"{" + numbered("k%[1]d: 1, ", 10_000) + "}", "more than 1024 fields"},
		"many empty items":     {strings.Repeat("-\n", 30_000), "have no value"},
		"many documents":       {strings.Repeat("---\n-\n", 10_000), "documents"},
		"a long wrong line":    {strings.Repeat("]", 30_000), "not YAML"},
		"many <":               {strings.Repeat("<", 40_000), "too long to read"},
		"many tabs in quotes":  {`a: "` + strings.Repeat("\t", 40_000) + `x"`, "too long to read"},
		"many empty lines":     {"a: |\n x" + strings.Repeat("\n", 10_000) + "b: 1", "too long to read"},
		"merged aliases":       {merges, "aliases"},
		"an alias as a name":   {lists + "*a24 : 1\n", "aliases"},
		"an alias in itself":   {"a: &a {<<: *a}", "aliases"},
	} {
		var err error
		bytes := allocatedBy(func() { _, _, err = ParseYAML([]byte(test.text), Typed) })
		if err == nil || !strings.Contains(err.Error(), test.want) || bytes > 32<<20 {
			t.Errorf("%s: got %.100v after allocating %d MB, want %q", name, err, bytes>>20, test.want)
		}
	}
}

func TestParseYAML_accepts_large_ordinary_texts(t *testing.T) {
	for name, text := range map[string]string{
		"5,000 keys": "keys:\n" +
			numbered("- id: k%d\n  secret_file: k%d.secret\n  roles:\n  - guest\n  rooms: &r [a, b]\n", 5000),
		"64 roles with anchors": "roles:\n" +
			numbered("  r%[1]d: &r%[1]d\n    read: &l%[1]d\n    - a\n    write: *l%[1]d\n", 64),
		"500 merges":   "a: &a {x: 1}\nb: |\n  text\nc:\n" + numbered("- <<: *a\n  k: k%[1]d\t# a tab\n\n\n", 500),
		"1,024 fields": numbered("k%d: {a: %d}\n", 1024),
	} {
		if _, _, err := ParseYAML([]byte(text), Typed); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
