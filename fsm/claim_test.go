package fsm

import (
	"strings"
	"testing"

	"conclave/internal/tier"
)

const seatsPolicy = `{"roles":{"host":{"all":true},"guest":{"join":true,"peers":true,"read":["seat/*","n","list"],
	"claim":[{"key":"seat/*","value":"$user","while":{"closed":null}},"vote/*"],
	"create":["vote/$user","final",{"key":"name/*","value":"$user"}],
	"write":[{"key":"n","value":[1,2]},{"key":"hidden","value":[1,2]},{"key":"list","value":{"max_bytes":5}},
		{"store":"notes","value":{"type":"text"}},"blind"]}}}`

// judgedWrite is an operation with the answer that it must get, "" if it is applied.
type judgedWrite struct {
	name string
	by   Caller
	op   Operation
	want Code
}

// judge runs operations in the room r. The check before the log must not refuse more than the state does.
func (w *world) judge(all []judgedWrite) {
	w.t.Helper()
	for _, a := range all {
		cmd := single("r", a.by, a.op)
		rights, _ := w.s.Publish().Rights("r", &a.by)
		early := rights.Never(&cmd)
		r := w.one(cmd)
		if code(r) != a.want || a.want != "" && r.Changed || early != nil && a.want != CodeForbidden {
			w.t.Fatalf("%s: got %v, and %v before the log; want %q", a.name, r.Refusal, early, a.want)
		}
	}
}

func TestG13_AClaimIsTakenAndGivenBack(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", seatsPolicy)
	host, ada, bob := w.joinedAs("r", "eve", "host"), w.joinedAs("r", "ada", "guest"), w.joinedAs("r", "bob", "guest")
	again := w.joinedAs("r", "ada", "guest")
	take := func(key, user string, to Caller, cond *If) Operation {
		return Operation{Kind: OpPut, Key: key, Value: []byte(`"` + user + `"`), Bind: to.Peer, If: cond}
	}
	free := func(key string, cond *If) Operation { return Operation{Kind: OpDelete, Key: key, If: cond} }
	absent := &If{Absent: true}
	w.judge([]judgedWrite{
		{"not bound", ada, putOp("seat/1", `"ada"`), CodeForbidden},
		{"bound to another", ada, take("seat/1", "ada", bob, nil), CodeForbidden},
		{"in another's name", ada, take("seat/1", "bob", ada, nil), CodeForbidden},
		{"another key", ada, take("stage", "ada", ada, nil), CodeForbidden},
		{"a free seat", ada, take("seat/1", "ada", ada, absent), ""},
		{"the loser", bob, take("seat/1", "bob", bob, absent), CodeConflict},
		{"overwriting another's seat", bob, take("seat/1", "bob", bob, nil), CodeForbidden},
		{"freeing another's seat", bob, free("seat/1", nil), CodeForbidden},
		{"the same with a condition", bob, free("seat/1", &If{Exists: true}), CodeForbidden},
		{"a late release", bob, free("seat/1", &If{Rev: new(uint64(1))}), CodeConflict},
		{"freeing all", bob, Operation{Kind: OpDeletePrefix, Key: "seat/"}, CodeForbidden},
		{"keeping it for ever", ada, putOp("seat/1", `"ada"`), CodeForbidden},
		{"the same user takes over", again, take("seat/1", "ada", again, nil), ""},
		{"the host closes", host, putOp("closed", "true"), ""},
		{"giving it back", again, free("seat/1", nil), ""},
		{"a closed seat", bob, take("seat/1", "bob", bob, nil), CodeForbidden},

		{"bind with create alone", ada, take("final", "ada", ada, absent), CodeForbidden},
		{"a final vote", ada, putOp("vote/ada", `"soup"`), ""},
		{"binding it", ada, take("vote/ada", "pizza", ada, nil), CodeForbidden},
		{"deleting it", ada, free("vote/ada", nil), CodeForbidden},
		{"guessing it", bob, free("vote/ada", &If{Value: []byte(`"pizza"`)}), CodeForbidden},
	})
	if no := w.one(single("r", bob, take("vote/ada", "bob", bob, absent))).Refusal; no.Details.Value != nil {
		t.Errorf("a loser who may not read the key is told %s", no.Details.Value)
	}
}

func TestClaim_a_put_without_bind_is_told_what_it_lacks(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", seatsPolicy)
	ada := w.joinedAs("r", "ada", "guest")
	rights, _ := w.s.Publish().Rights("r", &ada)
	for key, want := range map[string]bool{"seat/1": true, "stage": false} {
		cmd := single("r", ada, putOp(key, `"ada"`))
		for _, no := range []*Refusal{rights.Never(&cmd), w.one(cmd).Refusal} {
			if no != nil && strings.Contains(no.Message, "bind") != want {
				t.Errorf("%s: %s", key, no.Message)
			}
		}
	}
}

func TestG13_ThePolicyJudgesTheResult(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", seatsPolicy)
	ada := w.joinedAs("r", "ada", "guest")
	do := func(kind OpKind, key, value string) Operation {
		return Operation{Kind: kind, Key: key, Value: []byte(value)}
	}
	notes := func(kind OpKind, value string) Operation {
		return Operation{Kind: kind, Store: "notes", Set: []KeyValue{{"a", []byte(`"a"`)}, {"b", []byte(value)}}}
	}
	onlyFirst := func(value string) Operation {
		return Operation{Kind: OpPut, Key: "name/1", Value: []byte(value), If: &If{Absent: true}}
	}
	w.judge([]judgedWrite{
		{"another's name", ada, onlyFirst(`"bob"`), CodeForbidden},
		{"the own name", ada, onlyFirst(`"ada"`), ""},
		{"too late", ada, onlyFirst(`"ada"`), CodeConflict},
		{"a first sum that is wrong", ada, do(OpAdd, "n", "3"), CodeForbidden},
		{"a first sum", ada, do(OpAdd, "n", "2"), ""},
		{"an allowed operand with a wrong sum", ada, do(OpAdd, "n", "1"), CodeForbidden},
		{"a wrong operand with an allowed sum", ada, do(OpAdd, "n", "-1"), ""},
		{"update", ada, do(OpUpdate, "n", "7"), CodeForbidden},
		{"patch", ada, do(OpPatch, "n", `{"a":1}`), CodeForbidden},
		{"delete", ada, Operation{Kind: OpDelete, Key: "n"}, ""},
		{"a short list", ada, do(OpAppend, "list", "[1,2]"), ""},
		{"a long list", ada, do(OpAppend, "list", "[3]"), CodeForbidden},
		{"merge", ada, notes(OpMerge, "1"), CodeForbidden},
		{"replace", ada, notes(OpReplace, "1"), CodeForbidden},
		{"a merge of texts", ada, notes(OpMerge, `"b"`), ""},
		{"put without read", ada, putOp("hidden", "1"), ""},
		{"an allowed sum without read", ada, do(OpAdd, "hidden", "1"), CodeForbidden},
		{"the wrong type without read", ada, do(OpAppend, "hidden", "[1]"), CodeForbidden},
		{"any sum without read", ada, do(OpAdd, "blind", "1"), ""},
	})
}

func TestG13_ALostClaimInATransaction(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", seatsPolicy)
	ada, bob := w.joinedAs("r", "ada", "guest"), w.joinedAs("r", "bob", "guest")
	take := func(by Caller) Operation {
		op := putOp("seat/1", `"`+by.User+`"`)
		op.Bind, op.If = by.Peer, &If{Absent: true}
		return op
	}
	w.must(single("r", ada, take(ada)))
	for want, next := range map[Code]Operation{
		CodeConflict: {Kind: OpDelete, Store: DefaultStore, Key: "seat/1"}, CodeForbidden: putOp("stage", "1"),
	} {
		r := w.one(Command{Kind: CommandTxn, Room: "r", Caller: bob, Txn: &Txn{Then: []Operation{take(bob), next}}})
		if e := w.s.Publish().Session("r").Entry(DefaultStore, "seat/1"); code(r) != want || e.Bound != ada.Peer {
			t.Errorf("got %v and the entry %+v, want %s", r.Refusal, e, want)
		}
	}
}

func TestPolicy_ClaimsAndValuesNeedRules3(t *testing.T) {
	tier.RaceSample(t)
	for _, line := range []string{`"claim":true`, `"write":{"value":1}`} {
		cmd := Command{Kind: CommandPolicy, Policy: &SetPolicy{Rooms: "*", Text: []byte(`{"roles":{"a":{` + line + `}}}`)}}
		if code(newWorldAt(t, SecondRules).one(cmd)) != CodeBadRequest {
			t.Errorf("an old entry sets %s", cmd.Policy.Text)
		}
		newWorld(t).must(cmd)
	}
}
