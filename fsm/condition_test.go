package fsm

import "testing"

const pollPolicy = `{"roles":{"guest":{"join":true,"read":["open","vote/*"],
	"write":[{"key":"vote/*","while":{"open":true}},{"key":"secret/*","while":{"hidden":true}}],
	"claim":{"key":"seat/*","while":{"open":true}},"lock":{"key":"stage","while":{"open":true}},
	"send":{"topic":"chat","while":{"open":true}}}}}`

func TestPolicy_ARefusalNamesAConditionThatDoesNotHold(t *testing.T) {
	for _, rules := range []int{ThirdRules, NewestRules} {
		w := newWorldAt(t, rules)
		w.setPolicy("*", pollPolicy)
		ada := w.joinedAs("r", "ada", "guest")
		w.must(single("r", Caller{}, putOp("vote/old", "1")))
		w.must(single("r", Caller{}, putOp("secret/old", "1")))
		claim, chat := putOp("seat/1", "1"), &Message{Topic: "chat", Data: []byte("1")}
		claim.Bind = ada.Peer
		for name, test := range map[string]struct {
			op   Operation
			want string
		}{
			"create":                          {putOp("vote/new", "1"), "condition default/open"},
			"change":                          {putOp("vote/old", "2"), "condition default/open"},
			"delete":                          {Operation{Kind: OpDelete, Key: "vote/old"}, "condition default/open"},
			"merge":                           {Operation{Kind: OpMerge, Set: []KeyValue{{"vote/new", []byte("1")}}}, "condition default/open"},
			"claim":                           {claim, "condition default/open"},
			"lock":                            {Operation{Kind: OpAcquire, Key: "stage", Lock: &LockRequest{}}, "condition default/open"},
			"send":                            {Operation{Kind: OpSend, Message: chat}, "condition default/open"},
			"a condition that is secret":      {putOp("secret/new", "1"), "condition /"},
			"the same over a secret entry":    {putOp("secret/old", "1"), "condition /"},
			"a key that the role never has":   {putOp("other", "1"), " /"},
			"a lock that the role never gets": {Operation{Kind: OpAcquire, Key: "other", Lock: &LockRequest{}}, " /"},
		} {
			cmd := single("r", ada, test.op)
			if test.op.Kind == OpSend {
				cmd.Txn.Then[0].Store = ""
			}
			if rules == ThirdRules {
				test.want = " /"
			}
			r := w.one(cmd)
			if code(r) != CodeForbidden {
				t.Fatalf("%s: got %+v", name, r.Refusal)
			}
			if d := r.Refusal.Details; d.Reason+" "+d.ConditionStore+"/"+d.ConditionKey != test.want {
				t.Errorf("rules %d, %s: got %+v, want %s", rules, name, d, test.want)
			}
		}
		v := w.s.Publish()
		if _, no := v.Ephemeral(v.Session("r"), chat, ada); (no.Details.ConditionKey == "open") != (rules == NewestRules) {
			t.Errorf("rules %d, an ephemeral message: got %+v", rules, no)
		}
	}
}

func TestBy_HasTheRoleOfTheAuthor(t *testing.T) {
	for rules, want := range map[int][3]string{ThirdRules: {}, NewestRules: {"host", "guest", "server"}} {
		w := newWorldAt(t, rules)
		for i, by := range []Caller{w.joinedAs("r", "eve", "host"), withToken("ada", "guest"), withToken("app", "server")} {
			w.must(single("r", by, putOp("k", "1")))
			if got := w.restartAfter(0).Entry(DefaultStore, "k").By; got.Role != want[i] {
				t.Errorf("rules %d: got %+v, want the role %q", rules, got, want[i])
			}
		}
	}
}

func TestLasting_ARoomCountsForWhoeverMakesItLast(t *testing.T) {
	host := withToken("eve", "host")
	host.Address = "eve"
	for name, asPeer := range map[string]bool{"with a token": false, "as a peer": true} {
		for rules, want := range map[int]Code{ThirdRules: "", NewestRules: CodeLimitExceeded} {
			w := newWorldAt(t, rules)
			w.must(Command{Kind: CommandLimits, Limits: &Totals{Rooms: 8}}) // a caller may have one lasting room
			var last Result
			for _, room := range []string{"r", "second"} {
				join := joinCommand(room)
				join.Caller = guestOf("guest of " + room)
				w.must(join)
				by := host
				if asPeer {
					by = w.joinedAs(room, "eve", "host")
					by.Address = host.Address
				}
				last = w.one(openLasting(room, by, 0))
			}
			if code(last) != want || !w.restartAfter(0).Lasting {
				t.Errorf("%s, rules %d: got %v, want %q", name, rules, last.Refusal, want)
			}
		}
	}
}
