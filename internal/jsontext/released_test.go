package jsontext

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// spellings has values that are easily taken for each other. Those of one list are equal.
var spellings = [][]string{
	{`1`, `1.0`, `10e-1`, `0.1E+1`, `1.00000000000`, `1e0000000000000000000000`},
	{`0`, `-0`, `0.0`, `0e99999999999999999999`},
	{`0.1`, `1e-1`},
	{`-1`, `-1.0`},
	{`10`, `1e1`},
	{`11`, `1.1e1`},
	{`1234567`, `1234567.0`},
	{`12345678`, `1234567.80e1`},
	{`1e99999999999999999`, `10e99999999999999998`},
	{`1e999999999999999999`},
	{`1E999999999999999999`},
	{`"1"`, `"\u0031"`},
	{`""`},
	{`"\u0000"`},
	{`"\""`, `"\u0022"`},
	{`"😀"`, `"\ud83d\uDE00"`},
	{`"\ud800"`, "\"\xed\xa0\x80\""},
	{`"longer than a word"`, `"longer than \u0061 word"`},
	{`null`},
	{`true`},
	{`false`},
}

// spell returns a random text. what chooses the value, and how chooses the way to write it. Some have a member twice.
func spell(what, how *rand.Rand, depth int) string {
	kind := what.IntN(4)
	if depth == 0 || kind > 1 {
		ways := spellings[what.IntN(len(spellings))]
		return ways[how.IntN(len(ways))]
	}
	parts := make([]string, []int{0, 1, 1, 2, 2, 3, 10}[what.IntN(7)])
	for i := range parts {
		if parts[i] = spell(what, how, depth-1); kind == 1 {
			name := string(rune('a' + i + what.IntN(12)/11))
			parts[i] = []string{`"/`, `"\/`}[how.IntN(2)] + name + `":` + parts[i]
		}
	}
	if kind == 0 {
		return "[" + strings.Join(parts, []string{",", " , "}[how.IntN(2)]) + "]"
	}
	how.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	return "{" + strings.Join(parts, ",") + "}"
}

func TestValues_AreEqualAsReleased(t *testing.T) {
	how := rand.New(rand.NewPCG(1, 2))
	for seed := range uint64(1500) {
		var arrays [2][]byte
		for i := range arrays {
			var items [][]byte
			for range how.IntN(7) {
				items = append(items, []byte(spell(rand.New(rand.NewPCG(seed, how.Uint64N(5))), how, 3)))
			}
			arrays[i] = JoinArray(items)
		}
		checkAsReleased(t, arrays[0], arrays[1])
	}
	for depth := maxDepth - 1; depth <= maxDepth+2; depth++ {
		for _, inner := range []string{"", "1", "{}", `{"a":1}`} {
			text := strings.Repeat("[", depth) + inner + strings.Repeat("]", depth)
			checkAsReleased(t, []byte(text), []byte(text+" "))
		}
	}
}

func FuzzValuesAsReleased(f *testing.F) {
	for _, ways := range spellings {
		f.Add([]byte("["+strings.Join(ways, ",")+`,{"a":1,"b":[]}]`), []byte("["+ways[0]+`,{"b":[],"a":1}]`))
	}
	f.Fuzz(checkAsReleased)
}

// checkAsReleased compares two texts and, if they are arrays, their items. Then it adds and removes the given items.
func checkAsReleased(t *testing.T, stored, given []byte) {
	have, _ := SplitArray(stored)
	more, _ := SplitArray(given)
	for _, a := range append(have, stored) {
		for _, b := range append(more, given) {
			if got, want := Equal(a, b), releasedEqual(a, b); got != want {
				t.Fatalf("%q and %q: got %v, want %v", a, b, got, want)
			}
		}
	}
	if len(stored) == 0 {
		return
	}
	var x ItemIndex
	_, end := sumValue(stored, 0, 0)
	if got, want := x.Read(stored), stored[0] == '[' && end == len(stored); got != want {
		t.Fatalf("%q is an array: got %v, want %v", stored, got, want)
	}
	if depth, ok := Depth(given); !ok || depth > 128 || given[0] != '[' {
		return
	}
	set, kept := newItemSet(more), [][]byte(nil)
	for _, item := range have {
		sum, _ := sumValue(item, 0, 1)
		at := set.find(item, uint32(sum))
		if set.distinct = slices.DeleteFunc(set.distinct, func(i int) bool { return i == at }); at < 0 {
			kept = append(kept, item)
		}
	}
	x.Read(JoinArray(have))
	for _, i := range set.distinct {
		have = append(have, more[i])
	}
	if got, want := x.Add(given), JoinArray(have); string(got) != string(want) {
		t.Fatalf("%q with %q: got %q, want %q", stored, given, got, want)
	}
	if got, want := x.Remove(given), JoinArray(kept); string(got) != string(want) {
		t.Fatalf("%q without %q: got %q, want %q", stored, given, got, want)
	}
}

// Among so many texts, about ten pairs have the same hash.
func TestTable_TellsAllTextsApart(t *testing.T) {
	var table textTable
	for i := range uint32(300_000) {
		if got := table.number([]byte{byte(i), byte(i >> 8), byte(i >> 16)}); got != i {
			t.Fatalf("text %d got the number %d", i, got)
		}
	}
	if got := table.number([]byte{7, 0, 0}); got != 7 {
		t.Errorf("text 7 has the number %d now", got)
	}
}
