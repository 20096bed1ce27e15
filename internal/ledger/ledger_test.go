package ledger

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestPool_TakesFromTheLargestHolder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type held struct {
			who   string
			bytes int
		}
		p, model := Pool[int]{Max: 100}, map[int]held{}
		var entries [12]Entry[int]
		sums := func() (byHolder map[string]int, all int) {
			byHolder = map[string]int{}
			for _, h := range model {
				byHolder[h.who], all = byHolder[h.who]+h.bytes, all+h.bytes
			}
			return byHolder, all
		}
		for range 60 {
			i := rapid.IntRange(0, len(entries)-1).Draw(t, "entry")
			if entries[i].Value = i; rapid.IntRange(0, 4).Draw(t, "remove") == 0 {
				p.Remove(&entries[i])
				delete(model, i)
				continue
			}
			h := held{rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "who"), rapid.IntRange(0, 120).Draw(t, "bytes")}
			model[i] = h
			ok := p.Reserve(&entries[i], h.who, h.bytes, func(victim int) {
				by, all := sums()
				if all <= p.Max || by[model[victim].who] != slices.Max(slices.Collect(maps.Values(by))) {
					t.Fatalf("%d of %v gave way", victim, model)
				}
				delete(model, victim)
			})
			by, all := sums()
			if _, want := model[i]; ok != want || all != p.Used() || all > p.Max || p.Len() != len(model) ||
				by[h.who] != p.UsedBy(h.who) || len(p.holders) != len(by) {
				t.Fatalf("the pool has %d bytes in %d entries, and Reserve returned %v; want %v", p.Used(), p.Len(), ok, model)
			}
		}
	})
}

func TestPool_OfHistoryLosesOnlyOneShareToAFlood(t *testing.T) {
	p, lost := Pool[string]{Max: 1600, History: true}, map[string]int{}
	add := func(kind, who string, bytes int) {
		p.Reserve(&Entry[string]{Value: kind}, who, bytes, func(kind string) { lost[kind]++ })
	}
	for i := range 1600 {
		add("small", fmt.Sprint(i), 1)
	}
	if add("large", "meeting", 50); lost["large"] != 0 || lost["small"] != 50 {
		t.Fatalf("lost %v, want the 50 oldest", lost)
	}
	for range 10_000 {
		add("flood", "mallory", 1)
	}
	if lost["large"] != 0 || lost["small"] != 50+1600/historyShare {
		t.Errorf("lost %v, want %d more small ones", lost, 1600/historyShare)
	}
}

func TestPool_AGrowingOneKeepsWhatIsAtRest(t *testing.T) {
	p := Pool[string]{Max: 100, Growing: true}
	var evicted []string
	for _, name := range []string{"rest", "the largest of all, and by a long way", "small"} {
		p.Reserve(&Entry[string]{Value: name}, "host", 2*len(name)+5, func(name string) { evicted = append(evicted, name) })
	}
	if len(evicted) != 1 || p.Used() != 28 {
		t.Errorf("evicted %q, and %d bytes are left", evicted, p.Used())
	}
}
