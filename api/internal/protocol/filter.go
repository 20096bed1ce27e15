package protocol

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"conclave/client/wire"
	"conclave/fsm"
)

// Bounds of what one connection may watch. They limit the memory of a watcher.
const (
	MaxFilters      = 64
	MaxPatterns     = 1024
	maxPatternBytes = 32 << 10 // of all patterns together
)

// typeSet is a set of event types.
type typeSet uint8

const (
	TypePut typeSet = 1 << iota
	typeDelete
	typeLock
	TypePeer
	TypeMessage
	typeSession

	TypesOfKeys = TypePut | typeDelete | typeLock // the types that have a store and a key
	TypesAll    = TypesOfKeys | TypePeer | TypeMessage | typeSession
)

// TypeOf is the set with this event type, empty if the type is unknown.
func TypeOf(t fsm.EventType) typeSet {
	switch t {
	case fsm.EventPut:
		return TypePut
	case fsm.EventDelete:
		return typeDelete
	case fsm.EventLock:
		return typeLock
	case fsm.EventPeer:
		return TypePeer
	case fsm.EventMessage:
		return TypeMessage
	case fsm.EventSession:
		return typeSession
	}
	return 0
}

// Filter is one item of a watch. An event passes if its type is among types, and if its store, key and
// topic match, as far as its type has them.
type Filter struct {
	Watch    uint64 // id of the hello or watch that set it
	Index    int    // its position in the list of that request
	Types    typeSet
	Store    string   // "" lets every store through
	Keys     []string // patterns; nil lets every key through
	Topics   []string // likewise, for topics
	Snapshot bool     // send a snapshot even if the stream resumes
	Kept     bool     // also the kept messages of these topics
	KeptLast int      // a snapshot has only so many of each topic; 0: all
}

// Filters are all filters of a watcher. An event passes if it passes any of them: see matcher.
type Filters []Filter

// Without returns the filters that other requests have set. It does not change fs, which a snapshot may
// still be reading.
func (fs Filters) Without(watch uint64) Filters {
	return slices.DeleteFunc(slices.Clone(fs), func(f Filter) bool { return f.Watch == watch })
}

// WithoutOne is like Without, but removes only the filter at this index of the request's list.
func (fs Filters) WithoutOne(watch uint64, index int) Filters {
	return slices.DeleteFunc(slices.Clone(fs), func(f Filter) bool { return f.Watch == watch && f.Index == index })
}

// OfMessages returns the filters that let messages through, restricted to messages.
func (fs Filters) OfMessages() (only Filters) {
	for _, f := range fs {
		if f.Types &= TypeMessage; f.Types != 0 {
			only = append(only, f)
		}
	}
	return only
}

// Fits refuses more filters or patterns than a connection may have.
func (fs Filters) Fits() *wire.Error {
	if len(fs) > MaxFilters {
		return OverLimit("filters", MaxFilters, int64(len(fs)))
	}
	patterns, bytes := 0, 0
	for _, f := range fs {
		for _, p := range slices.Concat(f.Keys, f.Topics) {
			patterns, bytes = patterns+1, bytes+len(p)
		}
	}
	switch {
	case patterns > MaxPatterns:
		return OverLimit("filter_patterns", MaxPatterns, int64(patterns))
	case bytes > maxPatternBytes:
		return OverLimit("filter_bytes", maxPatternBytes, int64(bytes))
	}
	return nil
}

// Filters takes the items of `watch`. A member that is left out lets everything through, with two
// exceptions: keys without a store mean the store "default", and an item without types has the types that
// its other members are about: put, delete and lock for a store or keys, message for topics. Errors are
// left in the object. An unknown member is an error in hello too: without it, the item would watch more than the client
// meant.
func (o *Object) Filters(watch uint64) Filters {
	if n := len(o.Array("watch", MaxBodyBytes)); n > MaxFilters && o.Fault.Err == nil {
		o.Fault.Err = OverLimit("filters", MaxFilters, int64(n))
	}
	items := o.objects("watch", MaxFilters)
	fs := make(Filters, 0, len(items))
	for i, item := range items {
		fs = append(fs, item.filter(watch))
		fs[i].Index = i
		item.Done()
	}
	return fs.AskForKept(o.Flag("kept"), o.Number)
}

// filter takes one item of `watch`.
func (o *Object) filter(watch uint64) Filter {
	f := Filter{Watch: watch, Snapshot: o.Flag("snapshot")}
	if store, ok := o.Str("store"); ok {
		if wrong := BadStore(store); wrong != "" {
			o.Refuse("store", "%s", wrong)
		}
		f.Store = store
	}
	f.Keys = o.patterns("keys")
	f.Topics = o.patterns("topics")
	for _, raw := range o.choices("types") {
		name, _ := DecodeString(raw)
		t := TypeOf(fsm.EventType(name))
		if t == 0 {
			o.Refuse("types", "there is no event type %s; use put, delete, lock, peer, message or session", raw)
		}
		f.Types |= t
	}
	f.Complete()
	f.Check(o.Refuse, "keys", "topics")
	return f
}

// Check refuses a member that no event of the given types has: the filter would let more through than the client meant.
func (f *Filter) Check(refuse func(member, format string, args ...any), keys, topics string) {
	const without = "has no meaning for the types that this filter names; only %s have one"
	switch {
	case f.Keys != nil && f.Types&TypesOfKeys == 0:
		refuse(keys, without, "put, delete and lock")
	case f.Store != "" && f.Types&TypesOfKeys == 0:
		refuse("store", without, "put, delete and lock")
	case f.Topics != nil && f.Types&TypeMessage == 0:
		refuse(topics, without, "messages")
	}
}

// Complete sets the types and the store that an item implies.
func (f *Filter) Complete() {
	if f.Types == 0 {
		if f.Store != "" || f.Keys != nil {
			f.Types |= TypesOfKeys
		}
		if f.Topics != nil {
			f.Types |= TypeMessage
		}
		if f.Types == 0 {
			f.Types = TypesAll
		}
	}
	if f.Store == "" && f.Keys != nil {
		f.Store = DefaultStore
	}
}

// choices takes an array of what to let through. An empty array is refused, since it is unclear whether it
// means nothing or everything.
func (o *Object) choices(name string) [][]byte {
	items := o.Array(name, MaxBodyBytes)
	switch n := len(items); {
	case n == 0 && o.Has(name):
		o.Refuse(name, "must have at least one item; leave it out to watch all")
	case n > MaxPatterns && o.Fault.Err == nil:
		o.Fault.Err = OverLimit("filter_patterns", MaxPatterns, int64(n))
	}
	return items
}

// patterns takes an array of patterns, nil when absent.
func (o *Object) patterns(name string) (patterns []string) {
	for _, raw := range o.choices(name) {
		p, ok := DecodeString(raw)
		if !ok || !ValidPattern(p) {
			o.Refuse(name, "%s must be a name, or a prefix followed by *", raw)
			return nil
		}
		patterns = append(patterns, p)
	}
	return patterns
}

// ValidPattern accepts a key, or a prefix of keys followed by *.
func ValidPattern(p string) bool {
	prefix, wildcard := strings.CutSuffix(p, "*")
	if !wildcard {
		return BadKey(p) == ""
	}
	return len(prefix) <= MaxKeyBytes && utf8.ValidString(prefix) &&
		!strings.ContainsFunc(prefix, func(r rune) bool { return r == '*' || unicode.IsControl(r) })
}
