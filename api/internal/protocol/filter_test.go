package protocol

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"conclave/fsm"
)

// A set of filters lets through what any of them alone lets through, and a
// snapshot has an entry exactly when a put of it passes.
func TestFilters_AddUp(t *testing.T) {
	name := rapid.SampledFrom([]string{"a", "ab", "b", "ba"})
	pattern := rapid.SampledFrom([]string{"a", "a*", "b*", "*", "ba"})
	one := rapid.Custom(func(t *rapid.T) Filter {
		f := Filter{Types: typeSet(rapid.IntRange(0, int(TypesAll)).Draw(t, "types"))}
		f.Keys = rapid.SliceOfN(pattern, 0, 2).Draw(t, "keys")
		if len(f.Keys) == 0 {
			f.Keys = nil
		}
		if rapid.Bool().Draw(t, "in a store") {
			f.Store = name.Draw(t, "store")
		}
		f.Complete()
		return f
	})
	rapid.Check(t, func(t *rapid.T) {
		fs := Filters(rapid.SliceOfN(one, 0, 4).Draw(t, "filters"))
		e := &fsm.Event{
			Type:  rapid.SampledFrom([]fsm.EventType{fsm.EventPut, fsm.EventDelete, fsm.EventLock, fsm.EventPeer}).Draw(t, "type"),
			Store: name.Draw(t, "store"), Key: name.Draw(t, "key"),
		}
		want := false
		for _, f := range fs {
			want = want || Filters{f}.Matcher().Passes(e)
		}
		m := fs.Matcher()
		if got := m.Passes(e); got != want {
			t.Fatalf("%+v: passes %v, want %v", e, got, want)
		}
		if e.Type == fsm.EventPut && MatchesAny(m.Patterns(TypePut, e.Store), e.Key) != want {
			t.Fatalf("snapshot and stream differ about %+v", e)
		}
	})
}

// Sorted patterns match what the patterns match one by one.
func TestSortPatterns_MatchTheSame(t *testing.T) {
	name := rapid.StringOfN(rapid.SampledFrom([]rune("ab!+")), 0, 4, -1)
	pattern := rapid.Custom(func(t *rapid.T) string {
		return name.Draw(t, "name") + rapid.SampledFrom([]string{"", "*"}).Draw(t, "wildcard")
	})
	rapid.Check(t, func(t *rapid.T) {
		patterns := rapid.SliceOfN(pattern, 0, 8).Draw(t, "patterns")
		key := name.Draw(t, "key")
		want := slices.ContainsFunc(patterns, func(p string) bool { return matches(p, key) })
		if got := MatchesAny(sortPatterns(patterns), key); got != want {
			t.Fatalf("%q: got %v, want %v; sorted %q", key, got, want, sortPatterns(patterns))
		}
	})
}

func TestFilters_WithoutOneKeepsOtherWatches(t *testing.T) {
	fs := Filters{{Watch: 1, Index: 0}, {Watch: 1, Index: 1}, {Watch: 2, Index: 0}}
	var got [][2]int
	for _, f := range fs.WithoutOne(1, 0) {
		got = append(got, [2]int{int(f.Watch), f.Index})
	}
	if want := [][2]int{{1, 1}, {2, 0}}; !slices.Equal(got, want) {
		t.Errorf("got the watches and indexes %v, want %v", got, want)
	}
}
