package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"conclave/access"
)

// like is a transaction that creates a key under like/ada/ by adding numbers to it.
type like struct {
	adds         []int
	open, listed bool // whether the keys exist that "while" and "exists" name
	own, others  int  // how many keys under like/ exist already
}

// likeWords are the words of a rule for like/$user/*, each with whether it allows a write of this value in a request.
var likeWords = map[string]func(l like, value int) bool{
	`"while":{"open":1}`: func(l like, _ int) bool { return l.open },
	`"exists":"q/*"`:     func(l like, _ int) bool { return l.listed },
	`"value":{"max":2}`:  func(_ like, value int) bool { return value <= 2 },
	`"step":1`:           func(l like, _ int) bool { return l.sum() == 0 || l.sum() == 1 },
	`"max_keys":1`:       func(l like, _ int) bool { return l.own < 1 },
	`"max_total":2`:      func(l like, _ int) bool { return l.own+l.others < 2 },
}

func (l like) sum() (n int) {
	for _, by := range l.adds {
		n += by
	}
	return n
}

// enter prepares a new room, and returns the guest.
func (l like) enter(w *world, room string) Caller {
	ada := w.joinedAs(room, "ada", "guest")
	for key, exists := range map[string]bool{"open": l.open, "q/1": l.listed, "like/ada/0": l.own > 0, "like/bob/0": l.others > 0} {
		if exists {
			w.must(single(room, Caller{}, putOp(key, "1")))
		}
	}
	return ada
}

// try makes the request in a new room, and returns why it is refused. With bind, its first write is a bound put.
func (l like) try(w *world, room string, bind bool) string {
	ada := l.enter(w, room)
	var ops []Operation
	for _, by := range l.adds {
		ops = append(ops, Operation{Kind: OpAdd, Store: DefaultStore, Key: "like/ada/1", Value: fmt.Append(nil, by)})
	}
	if bind {
		ops[0].Kind, ops[0].Bind = OpPut, ada.Peer
	}
	return whyRefused(w.one(Command{Kind: CommandTxn, Room: room, Caller: ada, Txn: &Txn{Then: ops}}))
}

func likePolicy(rules ...string) string {
	const start = `{"key":"like/$user/*",`
	return guestPolicy(`"read":true,"delete":true,"write":[` + start + strings.Join(rules, "},"+start) + "}]")
}

func TestState_ModelOfAllPairsOfWords(t *testing.T) {
	words := slices.Sorted(maps.Keys(likeWords))
	rooms := []like{{open: true}, {listed: true}, {open: true, listed: true}, {open: true, listed: true, own: 1}, {open: true, listed: true, own: 1, others: 1}}
	for i, a := range words {
		for _, b := range words[:i] {
			for _, l := range rooms {
				w := newWorld(t)
				w.setPolicy("*", likePolicy(a+","+b))
				for _, l.adds = range [][]int{{1}, {2}, {2, -1}, {3, -2}, {1, 1}, {2, -2}, {0, 3, -2}} {
					want, value := true, 0
					for _, by := range l.adds {
						value += by
						want = want && likeWords[a](l, value) && likeWords[b](l, value)
					}
					for _, bind := range []bool{false, true} {
						if got := l.try(w, fmt.Sprint(l.adds, bind), bind); (got == "") != want {
							t.Errorf("{%s,%s}: %+v, bind %v: got %q, want allowed: %v", a, b, l, bind, got, want)
						}
					}
				}
			}
		}
	}
}

func TestQuotaRules_OneRuleAllowsTheStepAndTheKey(t *testing.T) {
	for _, c := range []struct {
		adds     []int
		old, now string
	}{
		{[]int{6, -1}, "", "max_keys"},
		{[]int{1, 4}, "", "max_keys"},
		{[]int{5, -4}, "max_keys", ""},
		{[]int{1, 1}, "step", "step"},
	} {
		for rules, want := range map[int]string{SeventhRules: c.old, NewestRules: c.now} {
			w := newWorldAt(t, rules)
			w.setPolicy("*", likePolicy(`"step":1`, `"step":5,"max_keys":1`))
			if got := (like{adds: c.adds, own: 1}).try(w, "r", false); got != want {
				t.Errorf("%v under rules %d: got %q, want %q", c.adds, rules, got, want)
			}
		}
	}
}

func TestTry_CountsKeysWithoutAValue(t *testing.T) {
	for policy, want := range map[string]string{
		likePolicy(`"step":1,"max_keys":1`):                            "max_keys",
		likePolicy(`"value":1,"max_total":1`):                          "max_total",
		likePolicy(`"value":1,"max_keys":2`):                           "some values",
		likePolicy(`"max_keys":1`, `"value":1`):                        "some values",
		guestPolicy(`"claim":{"key":"like/*","value":1,"max_keys":1}`): "max_keys",
	} {
		w := newWorld(t)
		w.setPolicy("*", policy)
		ada, op, do := w.joinedAs("r", "ada", "guest"), putOp("like/ada/0", "1"), access.Create
		op.Bind = ada.Peer
		w.must(single("r", ada, op))
		if strings.Contains(policy, "claim") {
			do = access.Claim
		}
		got := w.s.Publish().Try("r", &ada, do, DefaultStore, "like/ada/1", nil)
		if got.Allowed != (want == "some values") || !strings.Contains(got.Reason, want) {
			t.Errorf("%s: got %+v, want %s", policy, got, want)
		}
	}
}
