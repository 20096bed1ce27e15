package consensus

import (
	"math"
	"testing"

	"github.com/hashicorp/raft"
)

// The limit on terms belongs to the process: it must let every election through, and many
// requests must not do what one cannot.
func TestTermLimit(t *testing.T) {
	vote := func(term uint64) any { return &raft.RequestVoteRequest{Term: term} }
	entries := func(term uint64) any { return &raft.AppendEntriesRequest{Term: term} }
	for _, c := range []struct {
		what    string
		first   uint64 // term at the first request
		own     uint64 // and at this one
		command any
		want    bool
	}{
		{"the next term", 7, 7, vote(8), true},
		{"an old term", 7, 7, vote(1), true},
		{"the highest", 7, 7, vote(7 + maxTermRise), true},
		{"one above that", 7, 7, vote(8 + maxTermRise), false},
		{"the limit has not moved", 7, 7 + maxTermRise, vote(8 + maxTermRise), false},
		{"near the end", 7, 7, entries(math.MaxUint64 - 1), false},
		{"a log that is ahead of its term", 7, 7, &raft.RequestVoteRequest{Term: 8, LastLogTerm: 9}, false},
		{"a new server joins its leader's term", 0, 0, entries(1 << 40), true},
		{"but no candidate's", 0, 0, vote(1 << 40), false},
		{"nor one without room for elections", 0, 0, entries(math.MaxUint64 - 1), false},
	} {
		var l termLimit
		if err := l.checkTerm(c.first, c.first); err != nil {
			t.Fatal(err)
		}
		if err := l.checkRequest(c.own, c.command); (err == nil) != c.want {
			t.Errorf("%s: %v", c.what, err)
		}
	}
	// A server that has joined a high term follows it from there.
	var l termLimit
	if err := l.checkRequest(0, entries(1<<40)); err != nil {
		t.Fatal(err)
	}
	if err := l.checkRequest(1<<40, vote(1<<40+1)); err != nil {
		t.Error(err)
	}
}
