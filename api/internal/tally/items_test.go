package tally

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"conclave/fsm"
)

func newItemCounter() counter {
	set := new(Set)
	return counter{set.Add(Scope{votes.Store, votes.Prefix, true}), set}
}

type decodedResult struct {
	Counts              map[string]int
	Other, Total, Users int
}

func decode(t rapid.TB, r Result) (d decodedResult) {
	if err := json.Unmarshal([]byte("{"+r.Fields+"}"), &d); err != nil {
		t.Fatal(err)
	}
	return d
}

func TestCounter_namesItemsAndAuthors(t *testing.T) {
	r, c := &room{entries: map[string]*fsm.Entry{}}, newItemCounter()
	for by, keys := range map[fsm.By][]string{
		{User: "ada", Peer: "p1"}: {"ada/q7", "1", "ada/x/q7", "{}"},
		{User: "ada", Peer: "p2"}: {"ada", "1", "ada/", "1"},
		{Ref: "ada", Peer: "p3"}:  {"a/q7", "1"},
		{Ref: "ada", Peer: "p4"}:  {"b/q7", "1"},
		{Peer: "p5"}:              {`c/"`, "1"},
	} {
		r.by = by
		c.Apply(r.write(keys...))
	}
	if got, want := c.Result(1).Fields, `"counts":{"q7":3,"\"":1,"x/q7":1},"other":2,"total":7,"users":3`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCounter_listsTheItemsThatFitAndChargesForAll(t *testing.T) {
	r, c := &room{entries: map[string]*fsm.Entry{}}, newItemCounter()
	for n := range 3000 {
		r.by.User = fmt.Sprint("u", n)
		c.Apply(r.write(fmt.Sprintf("u%d/%08d", n, min(n, 2990)), "true"))
	}
	result := c.Result(r.rev)
	got := decode(t, result)
	if size := len(result.Fields); size < MaxItemsBytes || size > MaxItemsBytes+100 || got.Counts["00002990"] != 10 {
		t.Errorf("%d bytes, and the most frequent item has %d", size, got.Counts["00002990"])
	}
	if got.Other != 3000-9-len(got.Counts) || got.Users != 3000 {
		t.Errorf("%d items, other %d, users %d", len(got.Counts), got.Other, got.Users)
	}
	if c.Bytes() < MaxItemsBytes+2*2990*bytesPerName {
		t.Errorf("items, authors and the result count only %d bytes", c.Bytes())
	}
	for n := range 3000 {
		c.Apply(r.write(fmt.Sprintf("u%d/%08d", n, min(n, 2990)), ""))
	}
	if c.Result(r.rev); c.Bytes() > 2<<10 {
		t.Errorf("an emptied tally takes %d bytes", c.Bytes())
	}
}

// Whichever nodes a client asks, and whatever a few users write and delete, enough users lie between two results.
func TestGate_keepsTheResultsOfAllNodesEnoughUsersApart(t *testing.T) {
	releases := 0
	rapid.Check(t, func(t *rapid.T) {
		minimum := Minimum{Users: rapid.IntRange(2, 4).Draw(t, "minimum")}
		r := &room{entries: map[string]*fsm.Entry{}}
		var nodes []counter
		var frames []*fsm.Frame
		putters := map[string]bool{} // since the last result of any node
		for range 80 {
			if len(nodes) == 0 || rapid.IntRange(0, 7).Draw(t, "start") == 0 {
				c := newItemCounter()
				for _, f := range frames { // in place of counting a session
					c.Apply(f)
				}
				c.set.Gate(c.Counter, minimum, someOf(t, frames))
				nodes = append(nodes, c)
			}
			user := rapid.IntRange(0, 15).Draw(t, "user")
			value := rapid.SampledFrom([]string{"true", "true", ""}).Draw(t, "value")
			if r.by = (fsm.By{Peer: fmt.Sprint("p", r.rev)}); user > 0 {
				r.by.User = fmt.Sprint("u", user)
				putters[r.by.User] = putters[r.by.User] || value != ""
			}
			f := r.write(fmt.Sprint(user, "/", rapid.IntRange(0, 1).Draw(t, "item")), value)
			frames = append(frames, f)
			want := map[string]int{}
			for key, e := range r.entries {
				if e != nil {
					want[key[strings.LastIndex(key, "/")+1:]]++
				}
			}
			released := false
			for _, c := range nodes {
				c.Apply(f)
				if result := c.Released(f.Rev)[minimum]; result.Rev == f.Rev && c.Keys() > 0 {
					if released = true; !maps.Equal(decode(t, result).Counts, want) {
						t.Fatalf("released %v, want %v", result, want)
					}
				}
			}
			if maps.DeleteFunc(putters, func(_ string, put bool) bool { return !put }); released {
				if releases++; len(putters) < minimum.Users {
					t.Fatalf("revision %d is released after only %v", f.Rev, putters)
				}
				clear(putters)
			}
		}
	})
	if releases < 50 {
		t.Errorf("only %d results were released", releases)
	}
}

// A gate that reads recent frames has no result but that of a node which has counted all along. With all frames, it is
// the same as that node's gate.
func TestGate_thatBeginsLateCatchesUp(t *testing.T) {
	partial := 0
	rapid.Check(t, func(t *rapid.T) {
		minimum := rapid.SampledFrom([]Minimum{{Users: 2}, {Users: 3}, {Changes: 4}}).Draw(t, "minimum")
		r, early := &room{entries: map[string]*fsm.Entry{}}, newItemCounter()
		early.set.Gate(early.Counter, minimum, noFrames)
		frames, shown := []*fsm.Frame{r.write()}, map[uint64]string{}
		for range rapid.IntRange(0, 40).Draw(t, "writes") {
			early.Released(r.rev)
			var writes []string
			r.by.User = fmt.Sprint("u", rapid.IntRange(0, 30).Draw(t, "user"))
			for range rapid.IntRange(0, 2).Draw(t, "keys") {
				writes = append(writes, fmt.Sprint(r.by.User, "/", rapid.IntRange(0, 1).Draw(t, "item")),
					rapid.SampledFrom([]string{"true", "true", "true", ""}).Draw(t, "value"))
			}
			frames = append(frames, r.write(writes...))
			early.Apply(frames[len(frames)-1])
			if result, ok := early.Released(r.rev)[minimum]; ok {
				shown[result.Rev] = result.Fields
			}
		}
		late := func(recent Recent) counter {
			c := newItemCounter()
			for _, f := range frames { // in place of counting a session
				c.Apply(f)
			}
			if c.set.Gate(c.Counter, minimum, recent); c.Result(r.rev) != early.Result(r.rev) {
				t.Fatalf("the counts are %v afterwards, want %v", c.Result(r.rev), early.Result(r.rev))
			}
			return c
		}
		all := late(func() []*fsm.Frame { return frames })
		if got, want := all.Released(r.rev)[minimum], early.Released(r.rev)[minimum]; got.Fields != want.Fields ||
			all.gates[minimum].changes != early.gates[minimum].changes {
			t.Fatalf("with all frames the result is %v, want %v", got, want)
		}
		if got, ok := late(someOf(t, frames)).Released(r.rev)[minimum]; ok && decode(t, got).Total > 0 {
			if partial++; shown[got.Rev] != got.Fields {
				t.Fatalf("%v is none of the results %v", got, shown)
			}
		}
	})
	if partial < 3 {
		t.Errorf("only %d gates with some of the frames had a result", partial)
	}
}
