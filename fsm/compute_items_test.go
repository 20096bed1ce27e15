package fsm

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"conclave/internal/jsontext"
)

// The operations of a transaction share what they have read of an array. They give the same values as operations that
// come one by one.
func TestCompute_ArraysWithinATransaction(t *testing.T) {
	writings := []string{
		`1`, `1.0`, `10e-1`, `10`, `1e1`, `-0`, `0`, `12345678`, `1234567.80e1`, `0.5`, `5e-1`, `"a"`, `"\u0061"`, `"a,b"`,
		`"longer than a word"`, `"longer than \u0061 word"`, `"\n"`, `"\u000a"`, `[]`, `[1,2]`, `[1.0,2]`, `{}`, `{"a":1,"b":[2]}`,
		`{"b":[2.0],"\u0061":1}`, `null`, `true`, `false`, `""`,
	}
	rapid.Check(t, func(t *rapid.T) {
		var ops []Operation
		for range rapid.IntRange(1, 12).Draw(t, "operations") {
			op := Operation{
				Kind:  rapid.SampledFrom([]OpKind{OpAppend, OpAppend, OpRemove, OpUpdate, OpPut}).Draw(t, "kind"),
				Store: DefaultStore, Key: rapid.SampledFrom([]string{"k", "l"}).Draw(t, "key"),
			}
			op.Unique = op.Kind == OpAppend && rapid.IntRange(0, 3).Draw(t, "unique") > 0
			var items [][]byte
			for _, item := range rapid.SliceOfN(rapid.SampledFrom(writings), 0, 6).Draw(t, "items") {
				items = append(items, []byte(item))
			}
			op.Value = jsontext.JoinArray(items)
			ops = append(ops, op)
		}
		together, apart := newWorld(t), newWorld(t)
		ada, ben := together.joined("r"), apart.joined("r")
		r := together.must(Command{Kind: CommandTxn, Room: "r", Caller: ada, Txn: &Txn{Then: ops}})
		for i, op := range ops {
			if want := apart.must(single("r", ben, op)).Ops[0]; string(r.Ops[i].Value) != string(want.Value) {
				t.Fatalf("operation %d of %s: got %s, want %s", i, describe(ops), r.Ops[i].Value, want.Value)
			}
		}
	})
}

func describe(ops []Operation) (text string) {
	for i := range ops {
		text += fmt.Sprintf("\n%d %s %v %s", ops[i].Kind, ops[i].Key, ops[i].Unique, ops[i].Value)
	}
	return text
}

// "1" and 0.1 had the same hash, so these 2,000 items were all compared with each other, and each comparison took
// memory.
func TestRegression_ItemsThatLookAlike(t *testing.T) {
	var items [][]byte
	for i := range 2000 {
		var parts [][]byte
		for bit := range 11 {
			parts = append(parts, []byte([]string{`0.1`, `"1"`}[i>>bit&1]))
		}
		items = append(items, jsontext.JoinArray(parts))
	}
	op := Operation{Kind: OpAppend, Unique: true, Value: jsontext.JoinArray(items)}
	allocs := testing.AllocsPerRun(1, func() {
		if got, no := new(change).appendItems(&op, nil); no != nil || string(got) != string(op.Value) {
			t.Errorf("got %.80s, %v, want all items", got, no)
		}
	})
	if allocs > float64(len(items)) {
		t.Errorf("%v allocations for %d items", allocs, len(items))
	}
}
