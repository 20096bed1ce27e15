package fsm

import (
	"strings"
	"testing"
)

func addOp(key, by string) Operation {
	return Operation{Kind: OpAdd, Store: DefaultStore, Key: key, Value: []byte(by)}
}

// TestRegression_ARepeatedAddHasItsSum: after a lost response, a caller could not learn which ticket it had drawn.
func TestRegression_ARepeatedAddHasItsSum(t *testing.T) {
	for rules, want := range map[int]string{FourthRules: ",,", NewestRules: "1,11,111"} {
		for _, overSocket := range []bool{true, false} {
			w := newWorldAt(t, rules)
			ada := w.joined("r")
			alone, both := single("r", ada, addOp("n", "1")), single("r", ada, addOp("n", "10"))
			both.Txn.Single, both.Txn.Then = false, append(both.Txn.Then, addOp("n", "100"))
			if overSocket {
				alone.Client, alone.Request, both.Client, both.Request = "c", 1, "c", 2
			} else {
				alone.Idem, both.Idem = "alone", "both"
			}
			w.must(alone)
			w.must(both)
			w.must(single("r", ada, addOp("n", "1000")))

			var sums []string
			for _, op := range append(w.must(alone).Ops, w.must(both).Ops...) {
				sums = append(sums, string(op.Value))
			}
			if got := strings.Join(sums, ","); got != want {
				t.Errorf("rules %d, socket %v: the repeats have the sums %q, want %q", rules, overSocket, got, want)
			}
		}
	}
}

func TestRememberedSumsAreCountedAndBounded(t *testing.T) {
	counted := func(number string) int {
		w := newWorld(t)
		ada := w.joined("r")
		w.must(single("r", ada, putOp("n", number)))
		add := single("r", ada, addOp("n", "0"))
		add.Client, add.Request = "c", 1
		w.must(add)
		return w.s.Publish().Session("r").remembered.bytes
	}
	short := counted("1")
	if got := counted(strings.Repeat("1", 41)); got != short+40 {
		t.Errorf("a sum of 41 digits counts %d bytes, and one of 1 digit %d", got, short)
	}
	if got := counted("1." + strings.Repeat("0", 10_000)); got > short {
		t.Errorf("a number of 10 kB counts %d bytes: it must not be remembered", got)
	}
}
