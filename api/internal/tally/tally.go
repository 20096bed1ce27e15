// Package tally counts the keys under a prefix by their values or their items, and keeps the counts current as the keys
// change.
//
// It guarantees that a Result is exact at its revision and depends only on the keys, not on the order in which they
// were written. After the first count, a change costs constant work. Package watch calls it, under its own lock. It
// owns no goroutines.
package tally

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"conclave/access"
	"conclave/fsm"
	"conclave/internal/jsontext"
)

// A Result lists the MaxValues most frequent values, if their text, without quotes and escapes, has at most
// MaxValueBytes.
const (
	MaxValues     = access.MaxTallyValues
	MaxValueBytes = access.MaxTallyValueBytes
)

// MaxItemsBytes bounds the JSON text of the items that a Result lists.
const MaxItemsBytes = 16 << 10

// Scope names the keys that are counted, and how.
type Scope struct {
	Store, Prefix string
	ByItem        bool // by what follows the prefix and one segment, instead of by value
}

// counts reports whether an event puts or deletes a key of the scope.
func (s Scope) counts(e *fsm.Event) bool {
	return (e.Type == fsm.EventPut || e.Type == fsm.EventDelete) && e.Store == s.Store && strings.HasPrefix(e.Key, s.Prefix)
}

// Result is a tally at one revision.
type Result struct {
	Fields string // "counts", "other", "total" and, by item, "users" as JSON fields, without braces
	Rev    uint64
}

// Counter is the tally of one scope in one session.
type Counter struct {
	// Reserved is the size up to which the counter may grow without a call of Set.Reserve.
	Reserved int

	scope   Scope
	removed bool // from its set

	names     histogram
	authors   *histogram // by authorOf; nil unless the scope or a gate needs them
	users     int        // the authors that are users
	total     int
	versions  uint64 // the sum of all entries' versions; each put adds one
	fields    string // of the current counts; "" if they have changed
	fieldsLen int    // of the last ones
	gates     map[Minimum]*gate
	replaying bool // gates note only the revisions of their results: see replay

	// Of the revision that is being applied.
	changes, usersBefore int
	versionsBefore       uint64
}

// recount starts again from a session, which is nil if the room has none.
func (c *Counter) recount(session *fsm.Session) {
	c.count(session, c.authors != nil || c.scope.ByItem)
	for _, g := range c.gates {
		*g = gate{} // the keys of its result may have been deleted in a missed frame
	}
}

// count replaces all but the gates.
func (c *Counter) count(session *fsm.Session, authors bool) {
	if *c = (Counter{scope: c.scope, gates: c.gates}); authors {
		c.authors = new(histogram)
	}
	if session != nil {
		session.Entries(c.scope.Store, c.scope.Prefix, "", func(e *fsm.Entry) bool {
			c.add(voteOf(e), 1)
			return true
		})
	}
}

// Scope returns what is counted.
func (c *Counter) Scope() Scope { return c.scope }

// Keys returns how many keys are counted.
func (c *Counter) Keys() int { return c.total }

// Bytes returns about how much memory the counter takes.
func (c *Counter) Bytes() int {
	const fixed = 512
	bytes := fixed + c.names.bytes() + c.fieldsLen
	if c.authors != nil {
		bytes += c.authors.bytes()
	}
	for _, g := range c.gates {
		if bytes += g.userBytes; g.released != nil {
			bytes += len(g.released.Fields)
		}
	}
	return bytes
}

// growth returns by how many bytes a vote makes the counter grow at most, apart from its results.
func (c *Counter) growth(v vote) int {
	if v.entry == nil {
		return 0
	}
	bytes := bytesPerName + len(v.value)
	if c.scope.ByItem {
		bytes = bytesPerName + len(v.entry.Key)
	}
	if by := &v.entry.By; c.authors != nil {
		bytes += (1 + len(c.gates)) * (bytesPerName + 1 + max(len(by.User), len(by.Ref), len(by.Peer)))
	}
	return bytes
}

// Unranked returns how many names the next Result has to rank. It is 0 if no key has changed since the last one.
func (c *Counter) Unranked() int {
	if c.fields != "" {
		return 0
	}
	return len(c.names.counts)
}

// vote is an entry as a counter sees it. The zero value is no entry.
type vote struct {
	entry *fsm.Entry
	value string
	named bool // otherwise its value counts as other
}

// voteOf reads an entry, which may be nil.
func voteOf(e *fsm.Entry) vote {
	if e == nil {
		return vote{}
	}
	const longestEscape = len(`\u0000`)
	v, text := vote{entry: e}, e.Value
	v.named = len(text) <= longestEscape*MaxValueBytes+2 && text[0] != '{' && text[0] != '['
	if v.named && text[0] == '"' {
		text, v.named = jsontext.Unquote(text)
	}
	if v.named = v.named && len(text) <= MaxValueBytes; v.named {
		v.value = string(text)
	}
	return v
}

// authorOf tells authors apart: by user, and without one, as in a cluster without tokens, by ref or else by peer. No
// name has a control character.
func authorOf(by *fsm.By) string {
	switch {
	case by.User != "":
		return strings.Clone(by.User) // or a map would keep the key of the entry too
	case by.Ref != "":
		return "\x00" + by.Ref
	}
	return "\x01" + by.Peer
}

// add counts a vote n times.
func (c *Counter) add(v vote, n int) {
	e := v.entry
	if e == nil {
		return
	}
	c.total, c.versions, c.fields = c.total+n, c.versions+uint64(n)*e.Version, ""
	if c.scope.ByItem {
		if _, item, _ := strings.Cut(e.Key[len(c.scope.Prefix):], "/"); item != "" {
			c.names.add(strings.Clone(item), n) // or the map would keep the rest of a deleted key
		}
	} else if v.named {
		c.names.add(v.value, n)
	}
	if c.authors != nil {
		if grown := c.authors.add(authorOf(&e.By), n); e.By.User != "" {
			c.users += grown
		}
	}
}

// change counts a put or a delete. finish follows the last one of a revision.
func (c *Counter) change(old, now vote) {
	if c.changes++; c.changes == 1 {
		c.versionsBefore, c.usersBefore = c.versions, c.users
	}
	c.add(old, -1)
	if c.add(now, 1); c.total == 0 {
		c.forgetReleased()
	}
	if c.authors != nil && now.entry != nil && now.entry.By.User != "" {
		c.notePut(now.entry.By.User)
	}
}

func (c *Counter) finish(rev uint64) {
	c.passGates(rev)
	c.changes = 0
	if c.names.shrink(); c.authors != nil {
		c.authors.shrink()
	}
}

// resultBuffers has the buffers in which results are encoded. One write can change thousands of results, and the garbage
// of growing a buffer for each would raise the peak of the node's memory.
var resultBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Result returns the current counts. rev is the revision that the counter has reached.
func (c *Counter) Result(rev uint64) Result {
	if c.fields != "" {
		return Result{c.fields, rev}
	}
	const head = `"counts":{`
	buffer := resultBuffers.Get().(*[]byte)
	defer resultBuffers.Put(buffer)
	b, other := append((*buffer)[:0], head...), c.total
	for i, v := range c.mostFrequent() {
		fitting := len(b)
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(append(jsontext.AppendString(b, v.name), ':'), int64(v.count), 10)
		if c.scope.ByItem && len(b)-len(head) > MaxItemsBytes {
			b = b[:fitting]
			break
		}
		other -= v.count
	}
	b = strconv.AppendInt(append(b, `},"other":`...), int64(other), 10)
	b = strconv.AppendInt(append(b, `,"total":`...), int64(c.total), 10)
	if c.scope.ByItem {
		b = strconv.AppendInt(append(b, `,"users":`...), int64(len(c.authors.counts)), 10)
	}
	c.fields, c.fieldsLen, *buffer = string(b), len(b), b
	return Result{c.fields, rev}
}

type valueCount struct {
	name  string
	count int
}

// mostFrequent returns all items, or up to MaxValues values, sorted by count and then by name.
func (c *Counter) mostFrequent() (top []valueCount) {
	order := func(a, b valueCount) int { return cmp.Or(cmp.Compare(b.count, a.count), cmp.Compare(a.name, b.name)) }
	if c.scope.ByItem {
		top = make([]valueCount, 0, len(c.names.counts))
		for name, count := range c.names.counts {
			top = append(top, valueCount{name, count})
		}
		slices.SortFunc(top, order)
		return top
	}
	for name, count := range c.names.counts {
		v := valueCount{name, count}
		if len(top) == MaxValues {
			if order(v, top[MaxValues-1]) > 0 {
				continue
			}
			top = top[:MaxValues-1]
		}
		at, _ := slices.BinarySearchFunc(top, v, order)
		top = slices.Insert(top, at, v)
	}
	return top
}
