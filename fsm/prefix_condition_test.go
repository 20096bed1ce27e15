package fsm

import (
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"
)

func ifPrefix(room string, by Caller, prefix string, count, maxRev uint64, then ...Operation) Command {
	cond := Condition{Store: DefaultStore, Key: prefix, Prefix: &Prefix{count, maxRev}}
	return Command{Kind: CommandTxn, Room: room, Caller: by, Txn: &Txn{If: []Condition{cond}, Then: then}}
}

func (w *world) revisionsUnder(prefix string) map[string]uint64 {
	revs := map[string]uint64{}
	w.s.Publish().Session("r").Entries(DefaultStore, prefix, "", func(e *Entry) bool {
		revs[e.Key] = e.Rev
		return true
	})
	return revs
}

func TestPrefix_HoldsExactlyIfTheListIsUnchanged(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		ada := w.joined("r")
		write := func(label string) {
			for range rapid.IntRange(0, 5).Draw(t, label) {
				op := putOp(rapid.SampledFrom([]string{"v/a", "v/b", "v/c", "v", "w/a"}).Draw(t, "key"), "1")
				if rapid.Bool().Draw(t, "delete") {
					op.Kind, op.Value = OpDelete, nil
				}
				w.must(single("r", ada, op))
			}
		}
		write("before")
		read, rev := w.revisionsUnder("v/"), w.s.rev
		if rapid.Bool().Draw(t, "by the highest revision") {
			rev = 0
			for _, r := range read {
				rev = max(rev, r)
			}
		}
		write("meanwhile")
		want := maps.Equal(read, w.revisionsUnder("v/"))
		if got := w.must(ifPrefix("r", ada, "v/", uint64(len(read)), rev)).Applied; got != want {
			t.Fatalf("applied: %t, want %t", got, want)
		}
	})
}

func TestPrefix_NeedsTheRightToReadAllOfIt(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"guest":{"join":true,"write":true,"read":["open/*","vote/$user"]}}}`)
	ada := w.joinedAs("r", "ada", "guest")
	for prefix, want := range map[string]Code{
		"open/": "", "open/a": "", "open": CodeForbidden, "": CodeForbidden, "vote/": CodeForbidden,
		"vote/ada": CodeForbidden, // vote/adam has this prefix, too
	} {
		cmd := ifPrefix("r", ada, prefix, 0, 0)
		rights, _ := w.s.Publish().Rights("r", &ada)
		if got := code(w.one(cmd)); got != want || (rights.Lacks(&cmd) != nil) != (want != "") {
			t.Errorf("prefix %q: got %q, want %q", prefix, got, want)
		}
	}
}

func TestPrefix_IsChargedAndBounded(t *testing.T) {
	w := newWorld(t)
	join := joinCommand("r")
	join.Open.Limits.KeysPerStore = MaxStoreKeys
	w.must(join)
	merge := Operation{Kind: OpMerge}
	for i := range MaxStoreKeys {
		merge.Set = append(merge.Set, KeyValue{fmt.Sprintf("v/%05d", i), []byte("1")})
	}
	rev := w.must(single("r", Caller{}, merge)).Rev
	cmd := ifPrefix("r", Caller{}, "v/", MaxStoreKeys, rev)
	estimate := w.s.Publish().Session("r").Cost(cmd.Txn, nil)
	if r := w.must(cmd); !r.Applied || r.Cost < MaxStoreKeys*scanCost || r.Cost != estimate {
		t.Errorf("applied: %t, at a cost of %d that was estimated at %d", r.Applied, r.Cost, estimate)
	}
	for len(cmd.Txn.If) < MaxOperations {
		cmd.Txn.If = append(cmd.Txn.If, cmd.Txn.If[0])
	}
	cmd.Txn.Else = []Operation{putOp("v/00000", "2")}
	if r := w.one(cmd); code(r) != CodeLimitExceeded || r.Changed {
		t.Errorf("128 long lists: got %+v", r)
	}
}
