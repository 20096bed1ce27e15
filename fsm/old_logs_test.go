package fsm

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fxamacker/cbor/v2"
	"github.com/google/go-cmp/cmp"

	"conclave/internal/tier"
)

// oldStep is a log entry as a released version has answered it. Some steps have its snapshot after the entry; the last
// one always has. testdata/logs/record.sh records them.
type oldStep struct {
	Entry, Snapshot []byte
	Answers         []Result // of the commands, then of the waits that have ended
}

// TestOldLogs_NoRace applies the logs of released versions, from the beginning and from each of their snapshots. Every answer
// and every state is as it was. When the newest rules begin, all these replicas are equal to the last byte.
func TestOldLogs_NoRace(t *testing.T) {
	tier.NoRace(t)
	folder := os.Getenv("OLD_LOGS")
	if folder == "" {
		folder = "testdata/logs"
	}
	files := must(filepath.Glob(filepath.Join(folder, "*.cbor.gz")))
	if len(files) == 0 {
		t.Fatalf("no logs in %s", folder)
	}
	for _, file := range files {
		var logs map[string][]oldStep
		if err := cbor.NewDecoder(must(gzip.NewReader(bytes.NewReader(must(os.ReadFile(file)))))).Decode(&logs); err != nil {
			t.Fatal(err)
		}
		for name, steps := range logs {
			t.Run(filepath.Base(file)+"/"+name, func(t *testing.T) {
				want := replayOld(t, NewState(), steps)
				for i, step := range steps {
					if step.Snapshot != nil && replayOld(t, stateOf(step.Snapshot), steps[i+1:]) != want {
						t.Errorf("under the newest rules, a replica with the snapshot of entry %d differs", i+1)
					}
				}
			})
		}
	}
}

func stateOf(snapshot []byte) *State { return must(ReadSnapshot(bytes.NewReader(snapshot))) }

func snapshotOf(s *State) []byte {
	var file bytes.Buffer
	must(0, s.Publish().WriteSnapshot(&file))
	return file.Bytes()
}

func readableHash(s *State) [32]byte { return HashRequest{Parts: HashParts, View: s.Publish()}.Hash() }

// replayOld applies steps, begins the newest rules, and returns the hash of the whole state.
func replayOld(t *testing.T, s *State, steps []oldStep) [32]byte {
	t.Helper()
	for _, step := range steps {
		out := s.Apply(s.index+1, 1, must(DecodeLogEntry(step.Entry)))
		var answers []Result
		for _, b := range out.Batches {
			answers = append(answers, b.Results...)
		}
		for _, w := range out.WaitEnds {
			answers = append(answers, Result{Rev: w.Rev, Waiter: w.Waiter, Fence: w.Fence, Refusal: w.Refusal})
		}
		want, got := essence(step.Answers, s.rules), essence(answers, s.rules)
		if !bytes.Equal(must(encMode.Marshal(want)), must(encMode.Marshal(got))) {
			t.Fatalf("entry %d is answered differently (-then +now):\n%s", s.index, cmp.Diff(want, got))
		}
		switch {
		case step.Snapshot == nil:
		case readableHash(s) != readableHash(stateOf(step.Snapshot)):
			t.Fatalf("after entry %d clients read something else than they did", s.index)
		case s.rules > FirstRules && !bytes.Equal(snapshotOf(s), step.Snapshot):
			t.Fatalf("after entry %d the snapshot has other bytes: a node that goes back with it would stop", s.index)
		case stateOf(snapshotOf(s)).rules != s.rules:
			t.Fatalf("a snapshot of rules %d is read as one of other rules", s.rules)
		}
	}
	published := s.Publish()
	before := published.Hash()
	s.Apply(s.index+1, 1, &LogEntry{V: FormatVersion})
	if published.Hash() != before {
		t.Error("the raise has changed a published view")
	}
	if read := stateOf(snapshotOf(s)); read.held != s.held || read.callers.len() != s.callers.len() {
		t.Errorf("after the raise the state counts %+v, and holds %+v", s.held, read.held)
	}
	return s.Publish().Hash()
}

// essence returns what must stay of answers. The first release had other words, and told keys and names of owners.
func essence(answers []Result, rules int) []Result {
	answers = slices.Clone(answers)
	for i := range answers {
		r := &answers[i]
		if r.Repeated, r.Cost, r.Key = false, 0, ""; r.Refusal != nil && rules == FirstRules {
			d := r.Refusal.Details
			r.Refusal = &Refusal{Code: r.Refusal.Code, Details: Details{
				Rev: d.Rev, Version: d.Version, Value: d.Value, Fence: d.Fence, Limit: d.Limit, Index: d.Index,
			}}
		}
	}
	return answers
}
