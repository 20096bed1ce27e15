package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func ifFields(by Caller, key string, tests ...string) Command {
	txn := new(Txn)
	for _, steps := range tests {
		txn.If = append(txn.If, Condition{Store: DefaultStore, Key: key, Tests: []byte("[" + steps + "]")})
	}
	return Command{Kind: CommandTxn, Room: "r", Caller: by, Txn: txn}
}

// fieldTests draws a condition with tests, and says whether it holds in the model.
func (c *checked) fieldTests(t *rapid.T) ([]Condition, bool) {
	key := rapid.SampledFrom(modelKeys).Draw(t, "tested key")
	var steps []string
	for _, path := range rapid.SliceOfN(rapid.SampledFrom([]string{"/x", "/y", "/0", "/x/y"}), 0, 2).Draw(t, "fields") {
		op := rapid.SampledFrom([]string{"absent", "test"}).Draw(t, "op")
		steps = append(steps, fmt.Sprintf(`{"op":%q,"path":%q,"value":%s}`, op, path, drawJSON(t, 0)))
	}
	conditions := ifFields(Caller{}, key, strings.Join(steps, ",")).Txn.If
	patch := Operation{Kind: OpPatch, Steps: true, Value: conditions[0].Tests}
	_, no := naiveCompute(&patch, c.m.entries[key].value, MaxCommandBytes)
	return conditions, no == ""
}

const lacksBen = `{"op":"absent","path":"/ben"}`

func TestFieldTests_ChooseTheBranch(t *testing.T) {
	w := newWorld(t)
	ada := w.joined("r")
	w.must(single("r", ada, putOp("k", `{"ada":1.0}`)))
	for steps, want := range map[string]bool{
		lacksBen + `,{"op":"test","path":"/ada","value":1}`: true,
		lacksBen + `,{"op":"test","path":"/ada","value":2}`: false,
		`{"op":"test","path":"/ben","value":null}`:          false,
		`{"op":"absent","path":"/ada"}`:                     false,
		`{"op":"absent","path":"/ada/x"}`:                   false,
	} {
		if got := w.must(ifFields(ada, "k", steps, lacksBen)).Applied; got != want {
			t.Errorf("%s: applied is %t, want %t", steps, got, want)
		}
	}
	if w.must(ifFields(ada, "none", lacksBen)).Applied {
		t.Error("tests pass on an absent entry")
	}
}

func TestFieldTests_AreRefusedAndChargedLikeAPatch(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", `{"roles":{"guest":{"join":true,"open":true,"write":true,"read":"of/$user"}}}`)
	ada := w.joinedAs("r", "ada", "guest")
	w.must(single("r", ada, putOp("of/ada", `{"a":"`+strings.Repeat("x", 60_000)+`"}`)))
	w.must(single("r", ada, putOp("of/ben", `{}`)))
	for name, c := range map[string]struct {
		cmd  Command
		want Code
	}{
		"hidden":         {ifFields(ada, "of/ben", lacksBen), CodeForbidden},
		"hidden, absent": {ifFields(ada, "of/eve", ""), CodeForbidden},
		"a write":        {ifFields(ada, "of/ada", `{"op":"absent","path":"/a"}`, `{"op":"remove","path":"/a"}`), CodeBadRequest},
		"no value":       {ifFields(ada, "of/ada", `{"op":"test","path":"/a"}`), CodeBadRequest},
		"steps":          {ifFields(ada, "of/ada", strings.Repeat(lacksBen+",", maxPatchSteps)+lacksBen), CodeLimitExceeded},
		"work":           {ifFields(ada, "of/ada", slices.Repeat([]string{lacksBen}, MaxOperations)...), CodeLimitExceeded},
	} {
		if got := code(w.one(c.cmd)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	cmd := ifFields(ada, "of/ada", lacksBen)
	if estimate, cost := w.s.Publish().Session("r").Cost(cmd.Txn, nil), w.must(cmd).Cost; estimate < 120_000 || cost < 120_000 {
		t.Errorf("the estimate is %d and the cost %d, want two passes over the value", estimate, cost)
	}
}
