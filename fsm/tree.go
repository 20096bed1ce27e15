package fsm

import (
	"iter"
	"sort"
	"strings"

	"github.com/tidwall/btree"
)

// treeDegree keeps the nodes of a tree small (15 items), because a change copies one node of each level. With the
// default of 32 it would copy three times as many bytes.
const treeDegree = 8

// tree is a sorted map. Only the copy of its owner that has the same generation may change it. The zero tree is empty.
type tree[V any] struct {
	gen uint64
	m   sortedMap[V]
}

// sortedMap is always a *btree.Map. No field or method of tree may name that type: Go would compile the library again,
// for each V, in every package that imports this one, which takes seconds each time. So writable and itemsOf are functions.
type sortedMap[V any] interface {
	Len() int
	Get(key string) (V, bool)
	GetAt(index int) (string, V, bool)
	Min() (string, V, bool)
	Ascend(pivot string, f func(string, V) bool)
	Descend(pivot string, f func(string, V) bool)
}

// mapOf returns the map of a tree, nil if it has none yet.
func mapOf[V any](t *tree[V]) *btree.Map[string, V] {
	m, _ := t.m.(*btree.Map[string, V])
	return m
}

func (t *tree[V]) get(key string) (v V, ok bool) {
	if t.m == nil {
		return v, false
	}
	return t.m.Get(key)
}

func (t *tree[V]) has(key string) bool {
	_, ok := t.get(key)
	return ok
}

func (t *tree[V]) len() int {
	if t.m == nil {
		return 0
	}
	return t.m.Len()
}

// writable returns the map for changes in generation gen. To copy a map also marks the original, in a field that readers
// do not use.
func writable[V any](t *tree[V], gen uint64) *btree.Map[string, V] {
	switch {
	case t.m == nil:
		t.m = btree.NewMap[string, V](treeDegree)
	case t.gen != gen:
		t.m = mapOf(t).Copy()
	}
	t.gen = gen
	return mapOf(t)
}

// scan calls f for the items, sorted by key, until f returns false. It passes only keys that start with prefix and are
// greater than after.
func (t *tree[V]) scan(prefix, after string, f func(key string, v V) bool) {
	if t.m == nil {
		return
	}
	t.m.Ascend(max(prefix, after), func(key string, v V) bool {
		if key == after && after != "" {
			return true
		}
		return strings.HasPrefix(key, prefix) && f(key, v)
	})
}

// count returns how many keys start with prefix, in O(log² n).
func (t *tree[V]) count(prefix string) int {
	first := func(ok func(key string) bool) int {
		return sort.Search(t.len(), func(i int) bool {
			key, _, _ := t.m.GetAt(i)
			return ok(key)
		})
	}
	return first(func(key string) bool { return key > prefix && !strings.HasPrefix(key, prefix) }) -
		first(func(key string) bool { return key >= prefix })
}

// itemsOf returns the items as they are now, sorted by key. The caller may change the tree while it goes through them.
func itemsOf[V any](t *tree[V]) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		if t.m != nil {
			mapOf(t).Copy().Scan(yield)
		}
	}
}
