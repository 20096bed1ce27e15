package tally

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"conclave/fsm"
)

var votes = Scope{Store: fsm.DefaultStore, Prefix: "vote/"}

// counter is a Counter with a Set of its own.
type counter struct {
	*Counter
	set *Set
}

func newCounter() counter {
	set := new(Set)
	return counter{set.Add(votes), set}
}

func (c counter) Apply(f *fsm.Frame) { c.set.Apply(f) }

func noFrames() []*fsm.Frame { return nil }

// someOf returns the last of these frames, as many as a ring may still have.
func someOf(t *rapid.T, frames []*fsm.Frame) Recent {
	first := rapid.IntRange(0, len(frames)).Draw(t, "first frame")
	return func() []*fsm.Frame { return frames[first:] }
}

// room makes the frames of a session's writes.
type room struct {
	entries map[string]*fsm.Entry
	rev     uint64
	by      fsm.By // the author of the next writes
}

// write returns the frame of one revision that puts the values of keys, or deletes those whose value is "".
func (r *room) write(keysAndValues ...string) *fsm.Frame {
	r.rev++
	f := &fsm.Frame{Rev: r.rev}
	for pair := range slices.Chunk(keysAndValues, 2) {
		e := &fsm.Event{Type: fsm.EventDelete, Store: votes.Store, Key: votes.Prefix + pair[0]}
		old := r.entries[e.Key]
		if pair[1] != "" {
			e.Type, e.Entry = fsm.EventPut, &fsm.Entry{Key: e.Key, Value: []byte(pair[1]), Version: 1, By: r.by}
			if old != nil {
				e.Entry.Version += old.Version
			}
		} else if old == nil {
			continue
		}
		r.entries[e.Key], f.Events = e.Entry, append(f.Events, e)
	}
	return f
}

func TestCounter_namesAndBoundsValues(t *testing.T) {
	r, c := &room{entries: map[string]*fsm.Entry{}}, newCounter()
	long := `"` + strings.Repeat("x", MaxValueBytes+1) + `"`
	c.Apply(r.write("a", `"b"`, "b", `"\u0062"`, "c", `3`, "d", `null`, "e", `[1]`, "f", `{}`, "g", long, "h", `"\ud800"`))
	if got, want := c.Result(1).Fields, `"counts":{"b":2,"3":1,"null":1},"other":4,"total":8`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for n := range 1000 {
		c.Apply(r.write(fmt.Sprint(n), fmt.Sprint(1000+n)))
	}
	got := c.Result(2).Fields
	if !strings.HasPrefix(got, `"counts":{"b":2,"1000":1,`) || !strings.HasSuffix(got, `"1062":1},"other":943,"total":1008`) {
		t.Errorf("got %s, want the %d most frequent values, equal counts by name", got, MaxValues)
	}
}

// Nodes begin to count at different times. Whichever of them a client asks, the results are far enough apart.
func TestGate_keepsTheResultsOfAllNodesApart(t *testing.T) {
	releases := 0
	rapid.Check(t, func(t *rapid.T) {
		minChanges := rapid.IntRange(2, 5).Draw(t, "minimum")
		r := &room{entries: map[string]*fsm.Entry{}}
		var nodes []counter
		var frames []*fsm.Frame
		changes := []int{0} // up to each revision
		var released []uint64
		for range 60 {
			if len(nodes) == 0 || rapid.IntRange(0, 5).Draw(t, "start") == 0 {
				c := newCounter()
				for _, f := range frames { // in place of counting a session
					c.Apply(f)
				}
				c.set.Gate(c.Counter, Minimum{Changes: minChanges}, someOf(t, frames))
				nodes = append(nodes, c)
			}
			var writes []string
			for range rapid.SampledFrom([]int{1, 1, 1, 3}).Draw(t, "writes") {
				writes = append(writes, fmt.Sprint(rapid.IntRange(0, 7).Draw(t, "key")),
					rapid.SampledFrom([]string{"1", "2", "3", ""}).Draw(t, "value"))
			}
			f := r.write(writes...)
			frames, changes = append(frames, f), append(changes, changes[f.Rev-1]+len(f.Events))
			for _, c := range nodes {
				c.Apply(f)
				if result := c.Released(f.Rev)[Minimum{Changes: minChanges}]; result.Rev == f.Rev && c.Keys() > 0 {
					if want := c.Result(f.Rev); result != want {
						t.Fatalf("released %v, want %v", result, want)
					}
					released = append(released, f.Rev)
				}
			}
		}
		released = slices.Compact(released)
		for i := 1; i < len(released); i++ {
			if apart := changes[released[i]] - changes[released[i-1]]; apart < minChanges {
				t.Fatalf("the results of revisions %d and %d are %d changes apart", released[i-1], released[i], apart)
			}
		}
		releases += len(released)
	})
	if releases < 100 {
		t.Errorf("only %d results were released", releases)
	}
}

// The next poll may be visible to callers from whom the last one was hidden.
func TestGate_forgetsAResultWhoseKeysAreGone(t *testing.T) {
	for name, next := range map[string]func(*room, counter){
		"before anybody looks": func(r *room, c counter) {
			c.Apply(r.write("a", "", "b", "", "c", "", "d", "", "e", ""))
			c.Apply(r.write("f", `"new"`))
		},
		"with the next vote": func(r *room, c counter) {
			c.Apply(r.write("a", "", "b", "", "c", "", "d", "", "e", "", "f", `"new"`))
		},
	} {
		r, c := &room{entries: map[string]*fsm.Entry{}}, newCounter()
		c.set.Gate(c.Counter, Minimum{Changes: 5}, noFrames)
		c.Apply(r.write("a", `"old"`, "b", `"old"`, "c", `"old"`, "d", `"old"`, "e", `"old"`))
		if got := c.Released(r.rev)[Minimum{Changes: 5}].Fields; !strings.Contains(got, `"old":5`) {
			t.Fatalf("got %s, want the first poll's result", got)
		}
		next(r, c)
		if got := c.Released(r.rev)[Minimum{Changes: 5}].Fields; strings.Contains(got, "old") || strings.Contains(got, "new") {
			t.Errorf("deleted %s: got %s, want no votes", name, got)
		}
	}
}

func TestCounter_countsEqualTextTogetherHoweverItIsEscaped(t *testing.T) {
	r, c := &room{entries: map[string]*fsm.Entry{}}, newCounter()
	text := strings.Repeat("я", MaxValueBytes/2)
	c.Apply(r.write("a", `"`+text+`"`, "b", `"`+strings.Repeat(`\u044f`, MaxValueBytes/2)+`"`, "c", `"`+text+`!"`))
	if got, want := c.Result(1).Fields, `"counts":{"`+text+`":2},"other":1,"total":3`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCounter_givesItsMemoryBack(t *testing.T) {
	r, c := &room{entries: map[string]*fsm.Entry{}}, newCounter()
	empty := c.Bytes()
	for _, value := range []func(int) string{func(n int) string { return fmt.Sprint(n) }, func(int) string { return "" }} {
		if c.Keys() > 0 && c.Bytes() < empty+40*c.Keys() {
			t.Errorf("%d values count %d bytes", c.Keys(), c.Bytes())
		}
		for n := range 1000 {
			c.Apply(r.write(fmt.Sprint(n), value(n)))
		}
	}
	if c.Bytes() > 2*empty {
		t.Errorf("an emptied tally takes %d bytes, and a new one %d", c.Bytes(), empty)
	}
}
