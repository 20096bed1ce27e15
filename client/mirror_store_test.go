package client

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
)

func TestMirror_Entries_follows_puts_and_deletes(t *testing.T) {
	const keys = 8 * keysPerBlock
	m := &Mirror{}
	m.load(&Snapshot{})
	model := make([]bool, keys)
	name := func(n int) string { return fmt.Sprintf("%04d", n) }
	check := func(prefix string) {
		t.Helper()
		var got, want []string
		for _, e := range m.Entries(prefix) {
			got = append(got, e.Key)
		}
		for n, exists := range model {
			if exists && strings.HasPrefix(name(n), prefix) {
				want = append(want, name(n))
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("under %q: got %v, want %v", prefix, got, want)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	// The store fills, empties and fills again, so blocks split and disappear.
	put, deletion := Event{Type: EventPut}, Event{Type: EventDelete}
	for _, event := range []Event{put, put, deletion, deletion, put} {
		for step, n := range random.Perm(keys) {
			event.Key, model[n] = name(n), event.Type == EventPut
			m.apply(&Update{Events: []Event{event}})
			if step%97 == 0 {
				check(name(random.IntN(keys))[:1+random.IntN(4)])
			}
		}
		check("0")
		check("1")
		check("")
	}
}

func TestMirror_Entries_builds_an_index_only_for_a_prefix(t *testing.T) {
	m := &Mirror{}
	m.load(&Snapshot{Stores: map[string][]Entry{"default": {{Key: "a/1"}, {Key: "b/1"}}}})
	m.OnChange(func(Update) {})
	m.Entries("")
	if m.stores["default"].index != nil {
		t.Error("a view of the whole store has built an index")
	}
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			if got := m.Entries("b/"); len(got) != 1 {
				t.Errorf("got %v, want b/1", got)
			}
		})
	}
	readers.Wait()
	if m.stores["default"].index == nil {
		t.Error("a read of a prefix has built no index")
	}
}
