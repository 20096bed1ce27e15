package client

import (
	"maps"
	"slices"
	"sync"
)

// mirroredStore is one store of a Mirror. Its methods that read need the Mirror's read lock, and the others its lock.
type mirroredStore struct {
	entries map[string]Entry

	indexOnce sync.Once   // readers share their lock, and the first one that needs the index builds it
	index     *sortedKeys // nil until a prefix is read
}

func (s *mirroredStore) put(e Entry) {
	before := len(s.entries)
	s.entries[e.Key] = e
	if s.index != nil && len(s.entries) > before {
		s.index.add(e.Key)
	}
}

func (s *mirroredStore) delete(key string) {
	delete(s.entries, key)
	if s.index != nil {
		s.index.remove(key)
	}
}

// under returns the entries whose keys start with prefix, sorted by key.
func (s *mirroredStore) under(prefix string) []Entry {
	var keys []string
	if prefix == "" {
		keys = slices.Sorted(maps.Keys(s.entries))
	} else {
		s.indexOnce.Do(func() { s.index = newSortedKeys(maps.Keys(s.entries)) })
		keys = slices.Collect(s.index.under(prefix))
	}
	found := slices.Grow([]Entry(nil), len(keys))
	for _, key := range keys {
		found = append(found, s.entries[key])
	}
	return found
}
