// Package tally counts the values of the keys under a prefix, and keeps the counts current as the keys change.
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
	"unique"

	"conclave/fsm"
	"conclave/fsm/jsontext"
)

// A Result lists the MaxValues most frequent values, if their JSON text has at most MaxValueBytes.
const (
	MaxValues     = 64
	MaxValueBytes = 64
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

	// An entry is in changed if a frame has written or deleted it since base. So the counter needs no copy of the keys.
	base    *fsm.Session
	changed map[string]*fsm.Entry

	counts   map[unique.Handle[string]]int
	total    int
	versions uint64 // the sum of all entries' versions; each put adds one
	fields   string // of the current counts; "" if they have changed
	gates    map[int]*gate
}

// New counts the keys of a session, which is nil if the room has none.
func New(scope Scope, session *fsm.Session) *Counter {
	c := &Counter{scope: scope, gates: map[int]*gate{}}
	c.Recount(session)
	return c
}

// Recount starts again from a session, after frames were missed or another session has begun.
func (c *Counter) Recount(session *fsm.Session) {
	c.counts, c.total, c.versions, c.fields = map[unique.Handle[string]]int{}, 0, 0, ""
	c.Reached(session)
	if session != nil {
		session.Entries(c.scope.Store, c.scope.Prefix, "", func(e *fsm.Entry) bool {
			c.add(e, 1)
			return true
		})
	}
	for _, g := range c.gates {
		*g = gate{} // the keys of its result may have been deleted in a missed frame
	}
}

// Keys returns how many keys are counted.
func (c *Counter) Keys() int { return c.total }

// Unranked returns how many values the next Result has to rank. It is 0 if no key has changed since the last one.
func (c *Counter) Unranked() int {
	if c.fields != "" {
		return 0
	}
	return len(c.counts)
}

// Apply counts the changes of the session's next frame.
func (c *Counter) Apply(f *fsm.Frame) {
	versions, changes := c.versions, 0
	for _, e := range f.Events {
		if e.Type != fsm.EventPut && e.Type != fsm.EventDelete ||
			e.Store != c.scope.Store || !strings.HasPrefix(e.Key, c.scope.Prefix) {
			continue
		}
		old, ok := c.changed[e.Key]
		if !ok && c.base != nil {
			old = c.base.Entry(e.Store, e.Key)
		}
		c.add(old, -1)
		if c.add(e.Entry, 1); c.total == 0 {
			c.forgetReleased()
		}
		if c.changed == nil {
			c.changed = map[string]*fsm.Entry{}
		}
		c.changed[e.Key] = e.Entry
		changes++
	}
	if changes > 0 {
		c.passGates(versions, changes, f.Rev)
	}
}

// Reached tells the counter that it has been given all frames up to this state of the session.
func (c *Counter) Reached(session *fsm.Session) { c.base, c.changed = session, nil }

// add counts an entry n times. e may be nil.
func (c *Counter) add(e *fsm.Entry, n int) {
	if e == nil {
		return
	}
	c.total, c.fields = c.total+n, ""
	c.versions += uint64(n) * e.Version
	if len(e.Value) > MaxValueBytes || e.Value[0] == '{' || e.Value[0] == '[' {
		return
	}
	text := e.Value
	if text[0] == '"' {
		var valid bool
		if text, valid = jsontext.Unquote(text); !valid {
			return
		}
	}
	name := unique.Make(string(text))
	if c.counts[name] += n; c.counts[name] == 0 {
		delete(c.counts, name)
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
		v := valueCount{name.Value(), count}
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
