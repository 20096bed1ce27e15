package protocol

import (
	"cmp"
	"slices"
	"strings"

	"conclave/fsm"
	"conclave/lock"
)

// Matcher decides what passes the filters of a watcher. Each event of a room is matched for each of its watchers, so it
// must cost about the same for one filter as for many.
type Matcher struct {
	any    bool    // there is a filter
	Types  typeSet // those that pass whatever store, key or topic they have
	keys   map[typeInStore][]string
	topics []string // of messages
	Kept   KeptMatcher
	Cuts   KeptCuts
}

// typeInStore is put, delete or lock in one store. Its patterns are sorted: see sortPatterns.
type typeInStore struct {
	is    typeSet
	store string
}

// everyName is the only pattern of what passes with every name.
var everyName = []string{"*"}

func (fs Filters) Matcher() *Matcher {
	m := &Matcher{any: len(fs) > 0, Kept: fs.keptMatcher(), Cuts: fs.KeptCuts()}
	for _, f := range fs {
		if f.Store != "" {
			f.Types &^= TypesOfKeys
		}
		if f.Topics != nil {
			f.Types &^= TypeMessage
		}
		m.Types |= f.Types
	}
	for _, f := range fs {
		f.Types &^= m.Types
		if f.Types&TypeMessage != 0 {
			m.topics = append(m.topics, f.Topics...)
		}
		if f.Keys == nil {
			f.Keys = everyName
		}
		for _, t := range [...]typeSet{TypePut, typeDelete, typeLock} {
			if f.Types&t == 0 {
				continue
			}
			if m.keys == nil {
				m.keys = make(map[typeInStore][]string)
			}
			at := typeInStore{t, f.Store}
			m.keys[at] = append(m.keys[at], f.Keys...)
		}
	}
	m.topics = sortPatterns(m.topics)
	for at, patterns := range m.keys {
		m.keys[at] = sortPatterns(patterns)
	}
	for at, patterns := range m.keys { // most filters are for all three types: keep one copy
		if puts := m.keys[typeInStore{TypePut, at.store}]; slices.Equal(puts, patterns) {
			m.keys[at] = puts
		}
	}
	return m
}

// Passes reports whether an event passes. The start and end of the session pass if there is any filter, since
// everything else depends on them.
func (m *Matcher) Passes(e *fsm.Event) bool {
	t := TypeOf(e.Type)
	switch {
	case t == typeSession:
		return m.any
	case m.Types&t != 0:
		return true
	case t == TypeMessage:
		return MatchesAny(m.topics, e.Topic)
	case t&TypesOfKeys != 0 && m.keys != nil:
		return MatchesAny(m.keys[typeInStore{t, e.Store}], e.Key)
	}
	return false
}

// Messages reports whether any message can pass.
func (m *Matcher) Messages() bool { return m.Types&TypeMessage != 0 || m.topics != nil }

// Patterns returns the patterns of the names in a store with which something of type t passes. It is empty if nothing
// passes.
func (m *Matcher) Patterns(t typeSet, store string) []string {
	if m.Types&t != 0 {
		return everyName
	}
	return m.keys[typeInStore{t, store}]
}

// Entries calls f for those entries of a store of which a put passes, sorted by key, until f returns false. It looks at
// no others, so that whoever watches one key of a large room costs little.
func (m *Matcher) Entries(s *fsm.Session, store string, f func(*fsm.Entry) bool) {
	more := true
	for _, p := range m.Patterns(TypePut, store) {
		if !IsPrefix(p) {
			if e := s.Entry(store, p); e != nil {
				more = f(e)
			}
		} else {
			s.Entries(store, patternText(p), "", func(e *fsm.Entry) bool {
				more = f(e)
				return more
			})
		}
		if !more {
			return
		}
	}
}

// Locks is like entries, for the locks of all stores, sorted by store and key.
func (m *Matcher) Locks(s *fsm.Session, f func(store, key string, l *lock.Lock) bool) {
	if m.Types&typeLock != 0 {
		s.Locks(f)
		return
	}
	var stores []string
	for at := range m.keys {
		if at.is == typeLock {
			stores = append(stores, at.store)
		}
	}
	slices.Sort(stores)
	more := true
	for _, store := range stores {
		for _, p := range m.keys[typeInStore{typeLock, store}] {
			if !IsPrefix(p) {
				if l := s.Lock(store, p); l != nil {
					more = f(store, p, l)
				}
			} else {
				s.LocksAfter(store+"/"+patternText(p), "", func(store, key string, l *lock.Lock) bool {
					more = f(store, key, l)
					return more
				})
			}
			if !more {
				return
			}
		}
	}
}

func IsPrefix(pattern string) bool { return strings.HasSuffix(pattern, "*") }

// matches reports whether a name is the pattern, or begins with the prefix before its *.
func matches(pattern, name string) bool {
	if prefix, ok := strings.CutSuffix(pattern, "*"); ok {
		return strings.HasPrefix(name, prefix)
	}
	return pattern == name
}

// sortPatterns sorts patterns by their text before the *, and drops those that another one covers. So at most one
// pattern can match a name: the last one whose text is not behind the name. Each event is matched for each watcher, so
// it must not cost the number of patterns.
func sortPatterns(patterns []string) []string {
	sorted := slices.Clone(patterns)
	slices.SortFunc(sorted, func(a, b string) int {
		return cmp.Or(cmp.Compare(patternText(a), patternText(b)), cmp.Compare(len(b), len(a)))
	})
	kept := sorted[:0]
	for _, p := range sorted {
		if n := len(kept); n == 0 || !matches(kept[n-1], patternText(p)) {
			kept = append(kept, p)
		}
	}
	return kept
}

func patternText(pattern string) string { return strings.TrimSuffix(pattern, "*") }

// MatchesAny reports whether any of the sorted patterns matches.
func MatchesAny(sorted []string, name string) bool {
	i, found := slices.BinarySearchFunc(sorted, name,
		func(p, name string) int { return cmp.Compare(patternText(p), name) })
	if !found {
		i--
	}
	return i >= 0 && matches(sorted[i], name)
}
