// Package tally counts the values of the keys under a prefix, and keeps the counts current as the keys change.
//
// It guarantees that a Result is exact at its revision and depends only on the keys, not on the order in which they
// were written. After the first count, a change costs constant work. Package watch calls it, under its own lock. It
// owns no goroutines.
package tally

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"conclave/access"
	"conclave/fsm"
	"conclave/fsm/jsontext"
)

// A Result lists the MaxValues most frequent values, if their text, without quotes and escapes, has at most
// MaxValueBytes.
const (
	MaxValues     = access.MaxTallyValues
	MaxValueBytes = access.MaxTallyValueBytes
)

// Scope names the keys that are counted.
type Scope struct{ Store, Prefix string }

// Result is a tally at one revision.
type Result struct {
	Fields string // "counts", "other" and "total" as JSON fields, without braces
	Rev    uint64
}

// Counter is the tally of one scope in one session.
type Counter struct {
	scope Scope

	counts    map[string]int
	mostNames int // that counts has had; a map keeps that size
	nameBytes int
	total     int
	versions  uint64 // the sum of all entries' versions; each put adds one
	fields    string // of the current counts; "" if they have changed
	fieldsLen int    // of the last ones
	gates     map[int]*gate

	// Of the revision that is being applied.
	changes        int
	versionsBefore uint64
}

// recount starts again from a session, which is nil if the room has none.
func (c *Counter) recount(session *fsm.Session) {
	*c = Counter{scope: c.scope, gates: c.gates, counts: map[string]int{}}
	if session != nil {
		session.Entries(c.scope.Store, c.scope.Prefix, "", func(e *fsm.Entry) bool {
			c.add(voteOf(e), 1)
			return true
		})
	}
	for _, g := range c.gates {
		*g = gate{} // the keys of its result may have been deleted in a missed frame
	}
}

// Scope returns what is counted.
func (c *Counter) Scope() Scope { return c.scope }

// Keys returns how many keys are counted.
func (c *Counter) Keys() int { return c.total }

// Bytes returns about how much memory the counter takes.
func (c *Counter) Bytes() int {
	const fixed, perName = 512, 80
	return fixed + perName*c.mostNames + c.nameBytes + (1+len(c.gates))*c.fieldsLen
}

// Unranked returns how many values the next Result has to rank. It is 0 if no key has changed since the last one.
func (c *Counter) Unranked() int {
	if c.fields != "" {
		return 0
	}
	return len(c.counts)
}

// vote is an entry as a counter sees it. The zero value is no entry.
type vote struct {
	version uint64
	name    string
	named   bool // otherwise it counts as other
}

// voteOf reads an entry, which may be nil.
func voteOf(e *fsm.Entry) vote {
	if e == nil {
		return vote{}
	}
	const longestEscape = len(`\u0000`)
	v, text := vote{version: e.Version}, e.Value
	v.named = len(text) <= longestEscape*MaxValueBytes+2 && text[0] != '{' && text[0] != '['
	if v.named && text[0] == '"' {
		text, v.named = jsontext.Unquote(text)
	}
	if v.named = v.named && len(text) <= MaxValueBytes; v.named {
		v.name = string(text)
	}
	return v
}

// add counts a vote n times.
func (c *Counter) add(v vote, n int) {
	if v.version == 0 {
		return
	}
	c.total, c.fields = c.total+n, ""
	if c.versions += uint64(n) * v.version; !v.named {
		return
	}
	switch count := c.counts[v.name] + n; count {
	case 0:
		delete(c.counts, v.name)
		c.nameBytes -= len(v.name)
	case n:
		c.nameBytes, c.mostNames = c.nameBytes+len(v.name), max(c.mostNames, len(c.counts)+1)
		fallthrough
	default:
		c.counts[v.name] = count
	}
}

// shrink gives back the memory of a map that has lost most of its names.
func (c *Counter) shrink() {
	if c.mostNames > 4*len(c.counts)+8 {
		c.counts, c.mostNames = maps.Collect(maps.All(c.counts)), len(c.counts)
	}
}

// Result returns the current counts. rev is the revision that the counter has reached.
func (c *Counter) Result(rev uint64) Result {
	if c.fields == "" {
		b, other := []byte(`"counts":{`), c.total
		for i, v := range c.mostFrequent() {
			if i > 0 {
				b = append(b, ',')
			}
			b = strconv.AppendInt(append(jsontext.AppendString(b, v.name), ':'), int64(v.count), 10)
			other -= v.count
		}
		c.fields = string(b) + `},"other":` + strconv.Itoa(other) + `,"total":` + strconv.Itoa(c.total)
		c.fieldsLen = len(c.fields)
	}
	return Result{c.fields, rev}
}

type valueCount struct {
	name  string
	count int
}

// mostFrequent returns up to MaxValues values, sorted by count and then by name.
func (c *Counter) mostFrequent() (top []valueCount) {
	order := func(a, b valueCount) int { return cmp.Or(cmp.Compare(b.count, a.count), cmp.Compare(a.name, b.name)) }
	for name, count := range c.counts {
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
