package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"conclave/access"
)

func guestPolicy(lines string) string { return `{"roles":{"guest":{"join":true,` + lines + `}}}` }

// whyRefused returns the word of the policy that has refused a request, or else the refusal's action or code.
func whyRefused(r Result) string {
	if r.Refusal == nil {
		return ""
	}
	d := &r.Refusal.Details
	return cmp.Or(d.Limit, d.Reason, d.Action, string(r.Refusal.Code))
}

func TestQuotaRules_NeedRules7(t *testing.T) {
	for _, line := range []string{
		`"claim":{"key":"a/*","max_keys":1}`, `"claim":{"key":"a/*","exists":"b/*"}`, `"claim":{"key":"a","max_ttl":"1m"}`,
		`"create":{"key":"a/$user","max_total":1}`, `"change":{"key":"a","step":1}`, `"write":{"value":{"min":0}}`,
		`"send":{"value":{"max":0}}`,
	} {
		w := newWorldAt(t, SixthRules)
		cmd := Command{Kind: CommandPolicy, Policy: &SetPolicy{Rooms: "*", Text: []byte(guestPolicy(line))}}
		if r := w.one(cmd); code(r) != CodeBadRequest {
			t.Errorf("%s is applied under rules 6: %v", line, r.Refusal)
		}
		w.rules = NewestRules
		w.must(cmd)
	}
}

func TestStep_WhateverVerbCausesIt(t *testing.T) {
	add := func(key, by string) Operation {
		return Operation{Kind: OpAdd, Store: DefaultStore, Key: key, Value: []byte(by)}
	}
	put := func(value string) Operation {
		return Operation{Kind: OpPut, Store: DefaultStore, Key: "n", Value: []byte(value)}
	}
	merge := func(kind OpKind, value string) Operation {
		return Operation{Kind: kind, Store: DefaultStore, Set: []KeyValue{{"n", []byte(value)}}}
	}
	stale, ttl, update := put("3"), put("10.1"), put("99")
	stale.If, ttl.TTL, update.Kind = &If{Version: new(uint64(9))}, 1000, OpUpdate
	for name, test := range map[string]struct {
		ops  []Operation
		want string
	}{
		"add":             {[]Operation{add("n", "0.1")}, ""},
		"another form":    {[]Operation{put("101e-1")}, ""},
		"nearly":          {[]Operation{put("10.1000000000000000000000000001")}, "step"},
		"put":             {[]Operation{put("1000000")}, "step"},
		"update":          {[]Operation{update}, "step"},
		"merge":           {[]Operation{merge(OpMerge, "12")}, "step"},
		"a small merge":   {[]Operation{merge(OpMerge, "11")}, ""},
		"no number":       {[]Operation{put(`"10"`)}, "step"},
		"a huge exponent": {[]Operation{put("1e999999999999")}, "step"},
		"128 adds":        {slices.Repeat([]Operation{add("n", "1")}, 128), "step"},
		"there and back":  {[]Operation{add("n", "500"), add("n", "-499")}, ""},
		"delete":          {[]Operation{{Kind: OpDelete, Store: DefaultStore, Key: "n"}}, "delete"},
		"a TTL":           {[]Operation{ttl}, "delete"},
		"a lost race":     {[]Operation{stale}, "conflict"},
		"without read":    {[]Operation{add("secret", "1")}, "read"},
	} {
		w := newWorld(t)
		w.setPolicy("*", guestPolicy(`"read":"n","write":{"key":"*","step":[0.1,1]}`))
		ada := w.joinedAs("r", "ada", "guest")
		w.must(single("r", Caller{}, put("10")))
		r := w.one(Command{Kind: CommandTxn, Room: "r", Caller: ada, Txn: &Txn{Then: test.ops, Single: len(test.ops) == 1}})
		after := string(w.s.Publish().Session("r").Entry(DefaultStore, "n").Value)
		if got := whyRefused(r); got != test.want || (after == "10") != (test.want != "") {
			t.Errorf("%s: got %q and the value %s, want %q", name, got, after, test.want)
		}
	}
}

func TestClaim_TheRightsToWriteKeepTheirOwnLimits(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", guestPolicy(`"claim":{"key":"*","max_keys":1,"max_ttl":"1m"},"write":{"key":"own/*","max_keys":2}`))
	ada := w.joinedAs("r", "ada", "guest")
	for _, test := range []struct {
		key, want string
		expires   bool
	}{{"seat", "", true}, {"own/1", "", false}, {"own/2", "", false}, {"own/3", "max_keys", false}, {"sofa", "max_keys", false}} {
		op := putOp(test.key, "1")
		op.Bind = ada.Peer
		got := whyRefused(w.one(single("r", ada, op)))
		e := w.s.Publish().Session("r").Entry(DefaultStore, test.key)
		if got != test.want || (e == nil) != (got != "") || e != nil && (e.Expires != 0) != test.expires {
			t.Errorf("%s: got %q and %+v", test.key, got, e)
		}
	}
}

func TestTry_KnowsTheQuotaRules(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", guestPolicy(`"read":true,"change":{"key":"n","step":1},"create":{"key":"t/$user","max_total":1},
		"claim":[{"key":"seat/*","max_keys":1},{"key":"desk/*","exists":"map/*"},{"key":"mic","max_ttl":"10m"}]`))
	ada := w.joinedAs("r", "ada", "guest")
	take := putOp("seat/1", "1")
	take.Bind = ada.Peer
	w.do(single("r", ada, take), single("r", Caller{}, putOp("t/bob", "1")), single("r", Caller{}, putOp("n", "5")))
	v := w.s.Publish()
	for _, c := range []struct {
		do                 access.Action
		key, value, reason string
		allowed            bool
	}{
		{access.Claim, "seat/1", "1", "", true},
		{access.Claim, "seat/2", "1", "max_keys", false},
		{access.Claim, "desk/1", "1", "exists", false},
		{access.Claim, "mic", "1", "600 s", true},
		{access.Create, "t/ada", "1", "max_total", false},
		{access.Change, "n", "6", "", true},
		{access.Change, "n", "7", "step", false},
	} {
		trial := v.Try("r", &ada, c.do, DefaultStore, c.key, []byte(c.value))
		if trial.Allowed != c.allowed || !strings.Contains(trial.Reason, c.reason) {
			t.Errorf("%s %s: got %+v", c.key, c.value, trial)
		}
		why := v.WhyRefused("r", &ada, c.do.String(), c.reason, DefaultStore, c.key)
		if !c.allowed && !strings.Contains(why, c.reason) {
			t.Errorf("%s %s: the console says %q", c.key, c.value, why)
		}
	}
}

// Otherwise a writer without read could try its guesses with requests that are certain to be undone.
func TestLasting_IsRefusedBeforeTheWrite(t *testing.T) {
	for rules, tells := range map[int]bool{SixthRules: true, NewestRules: false} {
		w := newWorldAt(t, rules)
		w.setPolicy("*", guestPolicy(`"write":true`))
		w.joinedAs("r", "ada", "guest")
		w.must(single("r", Caller{}, putOp("secret", "7")))
		guess := func(op Operation) string {
			cmd := single("r", withToken("ada", "guest"), op)
			cmd.Open = &Open{Limits: standardLimits, Lasting: true, AlsoLive: true}
			return whyRefused(w.one(cmd))
		}
		number := guess(Operation{Kind: OpAdd, Key: "secret", Value: []byte("1")})
		list := guess(Operation{Kind: OpAppend, Key: "secret", Value: []byte("[1]")})
		if number != "open" || (list != number) != tells {
			t.Errorf("rules %d: a right guess gets %q, and a wrong one %q", rules, number, list)
		}
	}
}

func TestClaim_AnotherRequestOrTabExtendsNoHold(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", guestPolicy(`"claim":{"key":"seat","max_ttl":"1m"}`))
	ada, tab, bob := w.joinedAs("r", "ada", "guest"), w.joinedAs("r", "ada", "guest"), w.joinedAs("r", "bob", "guest")
	take := func(who Caller) (string, *Entry) {
		op := putOp("seat", "1")
		op.Bind = who.Peer
		return whyRefused(w.one(single("r", who, op))), w.s.Publish().Session("r").Entry(DefaultStore, "seat")
	}
	_, first := take(ada)
	w.now += 1000
	w.must(single("r", ada, Operation{Kind: OpDelete, Store: DefaultStore, Key: "seat"}))
	_, second := take(ada)
	w.must(Command{Kind: CommandLeave, Room: "r", Target: ada.Peer})
	if _, third := take(tab); second.Expires != first.Expires || third.Expires != first.Expires {
		t.Errorf("the deadlines are %d, %d and %d", first.Expires, second.Expires, third.Expires)
	}
	w.now = first.Expires
	w.due()
	if why, _ := take(tab); why != "max_ttl" {
		t.Errorf("the last holder gets %q at once", why)
	}
	if why, e := take(bob); why != "" || e.Expires != w.now+60_000 {
		t.Errorf("another user gets %q and %+v", why, e)
	}
}

func TestCost_CountsTheSearchOfEachStep(t *testing.T) {
	w := newWorld(t)
	fields := make([]string, 5000)
	for i := range fields {
		fields[i] = fmt.Sprintf(`"%x":1`, i)
	}
	w.joinedAs("r", "ada", "host")
	w.must(single("r", Caller{}, putOp("wide", "{"+strings.Join(fields, ",")+"}")))
	steps := []byte("[" + strings.Repeat(`{"op":"absent","path":"/x"},`, 499) + `{"op":"absent","path":"/y"}]`)
	for _, txn := range []*Txn{
		{If: []Condition{{Store: DefaultStore, Key: "wide", Tests: steps}}},
		{Then: []Operation{{Kind: OpPatch, Steps: true, Store: DefaultStore, Key: "wide", Value: steps}}},
	} {
		estimate := w.s.Publish().Session("r").Cost(txn, func(_, _ string) int { return 0 })
		if cost := w.one(Command{Kind: CommandTxn, Room: "r", Txn: txn}).Cost; cost < 2_000_000 || cost > 2*estimate {
			t.Errorf("the cost is %d, and its estimate %d", cost, estimate)
		}
	}
}

func TestPolicy_SetsTheGraceOfNewSessions(t *testing.T) {
	policy := func(grace string) Command {
		text := `{"grace":` + grace + `,"roles":{"guest":{"join":true}}}`
		return Command{Kind: CommandPolicy, Policy: &SetPolicy{Rooms: "*", Text: []byte(text)}}
	}
	w, cmd := newWorldAt(t, SeventhRules), policy(`"10m"`)
	if code(w.one(cmd)) != CodeBadRequest {
		t.Error("rules 7 accept a grace")
	}
	w.rules = NewestRules
	w.must(cmd)
	for _, bad := range []string{`"601s"`, `"1h"`, `"0s"`, `600`} {
		if code(w.one(policy(bad))) != CodeBadRequest {
			t.Errorf("the grace %s is accepted", bad)
		}
	}
	w.joinedAs("r", "ada", "guest")
	if got := w.s.Publish().Session("r").Grace; got != 600_000 {
		t.Errorf("the session that a guest has started has a grace of %d ms", got)
	}
}

func TestStep_ATiedBidIsRefused(t *testing.T) {
	for _, c := range []struct {
		rules int
		step  string
		want  Code
	}{
		{EleventhRules, `{"min":1}`, ""},
		{NewestRules, `{"min":1}`, CodeForbidden},
		{NewestRules, `{"min":0}`, ""},
		{NewestRules, `[0,105]`, ""},
	} {
		w := newWorldAt(t, c.rules)
		w.setPolicy("*", guestPolicy(`"read":true,"write":{"key":"bid","step":`+c.step+`}`))
		ada, bob := w.joinedAs("r", "ada", "guest"), w.joinedAs("r", "bob", "guest")
		initial := putOp("bid", "0") // as an app's defaults write it
		initial.If = &If{Absent: true}
		w.must(single("r", ada, initial))
		if got := code(w.one(single("r", bob, initial))); got != CodeConflict {
			t.Errorf("%+v: the second default got %q", c, got)
		}
		w.must(single("r", ada, putOp("bid", "105")))
		w.must(single("r", bob, Operation{Kind: OpAdd, Key: "bid", Value: []byte("0")})) // it writes nothing
		got := code(w.one(single("r", bob, putOp("bid", "105.0"))))
		author := w.s.Publish().Session("r").Entry(DefaultStore, "bid").By.User
		if got != c.want || (author == "ada") != (c.want != "") {
			t.Errorf("%+v: got %q, and the bid is %s's", c, got, author)
		}
	}
}
