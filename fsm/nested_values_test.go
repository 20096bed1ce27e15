package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// nestedWords has a constraint for each new word, with a value that it allows and one that it refuses.
var nestedWords = [][3]string{
	{`{"fields":{"a":"$user"}}`, `{"a":"ada"}`, `{"a":"bob"}`},
	{`{"fields":{"a":1,"b":1},"optional":["b"]}`, `{"a":1}`, `{"b":1}`},
	{`{"items":{"max":2}}`, `[1,2]`, `[1,3]`},
	{`{"max_items":1}`, `[1]`, `[1,2]`},
	{`{"max_length":1,"nullable":true}`, `null`, `"ab"`},
}

// writesOf returns an operation of each verb that leaves an absent key with this value.
func writesOf(key, value, peer string) []Operation {
	bound := putOp(key, value)
	bound.Bind = peer
	ops := []Operation{putOp(key, value), bound, {Kind: OpMerge, Set: []KeyValue{{key, []byte(value)}}}}
	if kind, computes := map[byte]OpKind{'{': OpUpdate, '[': OpAppend}[value[0]]; computes {
		ops = append(ops, Operation{Kind: kind, Key: key, Value: []byte(value)})
	}
	return ops
}

func TestState_ModelOfNestedValuesInPairsWithOtherWords(t *testing.T) {
	rooms := []like{{open: true}, {listed: true, own: 1}, {open: true, listed: true, own: 1, others: 1}}
	for _, word := range slices.Sorted(maps.Keys(likeWords)) {
		for _, nested := range nestedWords {
			if strings.HasPrefix(word, `"value"`) {
				continue
			}
			w := newWorld(t)
			w.setPolicy("*", likePolicy(word+`,"value":`+nested[0]))
			for i, l := range rooms {
				room := fmt.Sprint("r", i)
				ada := l.enter(w, room)
				for _, value := range nested[1:] {
					want := value == nested[1] && likeWords[word](l, 0) && word != `"step":1` // only numbers have steps
					for _, op := range writesOf("like/ada/1", value, ada.Peer) {
						if got := whyRefused(w.one(single(room, ada, op))); (got == "") != want {
							t.Errorf("{%s,%s} in %+v: %s of %s: got %q", word, nested[0], l, op.Kind.Name(), value, got)
						}
						w.one(single(room, Caller{}, Operation{Kind: OpDelete, Key: "like/ada/1"}))
					}
				}
			}
		}
	}
}

func TestNestedValues_ApplyToClaimsAndMessagesWithTheirOtherWords(t *testing.T) {
	for _, nested := range nestedWords {
		w := newWorld(t)
		w.setPolicy("*", guestPolicy(fmt.Sprintf(
			`"claim":{"key":"k","max_ttl":"5s","value":%s},"send":{"topic":"chat","every":"5s","value":%[1]s}`, nested[0])))
		ada := w.joinedAs("r", "ada", "guest")
		for _, step := range [][3]string{{nested[2], "value", "value"}, {nested[1], "", ""}, {nested[1], "", "every"}} {
			send := sayOp("chat", "")
			send.Message.Data = []byte(step[0])
			for i, op := range []Operation{writesOf("k", step[0], ada.Peer)[1], send} {
				r := w.one(single("r", ada, op))
				if got := whyRefused(r); got != step[1+i] || got == "value" && r.Refusal.Details.Constraint == "" {
					t.Errorf("%s: %s of %s: got %+v, want %q", nested[0], op.Kind.Name(), step[0], r.Refusal, step[1+i])
				}
			}
		}
	}
}

func TestNestedValues_ARefusalTellsNothingAboutAHiddenEntry(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", guestPolicy(`"create":{"value":{"fields":{"a":1}}},"change":{"value":{"fields":{"b":1}}}`))
	ada := w.joinedAs("r", "ada", "guest")
	w.must(single("r", Caller{}, putOp("present", `{"secret":1}`)))
	for _, key := range []string{"present", "absent"} {
		for kind, want := range map[OpKind]string{OpPut: "a", OpUpdate: ""} {
			no := w.one(single("r", ada, Operation{Kind: kind, Key: key, Value: []byte(`{}`)})).Refusal
			if no == nil || no.Details.Field != want {
				t.Errorf("%s of %s: got %+v, want the field %q", kind.Name(), key, no, want)
			}
		}
	}
}

func TestNestedValues_WorkIsChargedAndItsEndLiftsNoQuota(t *testing.T) {
	list := "[" + strings.Repeat("1,", 7_999) + "2]"
	for others, want := range []string{"max_keys", "max_keys", "work_bytes", "work_bytes", "work_bytes", "work_bytes", 50: "work_bytes"} {
		if want == "" {
			continue
		}
		w := newWorld(t)
		w.setPolicy("*", likePolicy(append(slices.Repeat([]string{`"value":{"items":1}`}, others),
			`"max_keys":1,"value":{"items":[1,2]}`)...))
		w.openWith(StandardLimits(), true)
		r := w.one(single("r", like{own: 1}.enter(w, "r"), putOp("like/ada/1", list)))
		if got := whyRefused(r); got != want || r.Cost < 2_000_000 || r.Cost > 16<<20 {
			t.Errorf("beside %d rules: got %q at a cost of %d, want %q", others, got, r.Cost, want)
		}
	}
}

func TestNestedValues_NeedRules9(t *testing.T) {
	w := newWorldAt(t, EighthRules)
	for _, nested := range nestedWords {
		cmd := Command{Kind: CommandPolicy, Policy: &SetPolicy{Rooms: "*", Text: []byte(likePolicy(`"value":` + nested[0]))}}
		if w.one(cmd).Refusal == nil {
			t.Errorf("%s is applied under rules 8", nested[0])
		}
	}
	w.setPolicy("*", likePolicy(`"value":1`))
	no := w.one(single("r", w.joinedAs("r", "ada", "guest"), putOp("like/ada/1", "2"))).Refusal
	if no == nil || no.Details.Constraint != "" {
		t.Errorf("got %+v, want the refusal of rules 8", no)
	}
}

func TestNestedValues_NoEarlyRefusalHidesTheFieldOfAMessage(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", guestPolicy(`"send":{"topic":"chat","value":{"fields":{"text":{"type":"text"}}}}`))
	ada := w.joinedAs("r", "ada", "guest")
	rights, _ := w.s.Publish().Rights("r", &ada)
	send := sayOp("chat", "")
	send.Message.Data = []byte(`{"text":7}`)
	cmd := single("r", ada, send)
	if no := cmp.Or(rights.Never(&cmd), w.one(cmd).Refusal); no == nil || no.Details.Field != "text" {
		t.Errorf("got %+v, want the field text", no)
	}
}
