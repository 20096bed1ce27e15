package fsm

import (
	"strings"
	"testing"
)

func TestG10_ALingerOf0WaitsForABackendsLock(t *testing.T) {
	const ttl = 10_000
	for name, endCall := range map[string]func(*world, Caller){
		"the last peer leaves": func(w *world, ada Caller) { w.leave("a", ada) },
		"the call finishes": func(w *world, ada Caller) {
			w.detach(ada)
			w.must(callCommand(CallEvent{Kind: CallFinished, At: w.wall()}))
		},
	} {
		for rules, waits := range map[int]bool{TwelfthRules: false, NewestRules: true} {
			w := newWorldAt(t, rules)
			ada := w.joinedAs("a", "ada", "guest")
			lease := leaseCommand("summary", "backend", "", 2*ttl, 0)
			lease.Room = "a"
			fence := w.must(lease).Fence
			endCall(w, ada)
			w.now += 15_000 // the grace period
			w.due()
			if r := w.one(single("a", Caller{}, putOp("k", "1"))); (r.Refusal == nil) != waits {
				t.Fatalf("%s, rules %d: the backend's write gets %v", name, rules, r.Refusal)
			}
			if !waits {
				continue
			}
			if w.now++; !strings.HasPrefix(w.one(lease).Refusal.Message, "the room is ending") {
				t.Errorf("%s: a longer lease gets %v", name, w.one(lease).Refusal)
			}
			w.must(single("a", lease.Caller, Operation{Kind: OpRelease, Key: "summary", Fence: fence}))
			if w.due(); w.s.Publish().Session("a") != nil {
				t.Errorf("%s: the session outlives its lock", name)
			}
		}
	}
}

func TestState_AFailedTransactionOpensNothing(t *testing.T) {
	failing := func(otherwise ...Operation) Command {
		cmd := openLasting("a", Caller{}, 0)
		cmd.Kind, cmd.Caller.Owner, cmd.Open.AlsoLive = CommandTxn, "backend", true
		held := Condition{Store: DefaultStore, Key: "lock", Fence: 7}
		cmd.Txn = &Txn{If: []Condition{held}, Then: []Operation{putOp("k", "1")}, Else: otherwise}
		return cmd
	}
	get := Operation{Kind: OpGet, Store: DefaultStore, Key: "k"}
	for rules, opens := range map[int]bool{TwelfthRules: true, NewestRules: false} {
		w := newWorldAt(t, rules)
		r := w.must(failing(get))
		if v := w.s.Publish(); r.Applied || len(r.Ops) != 1 || r.Created != opens || (v.Session("a") != nil) != opens ||
			(v.Lasting().Rooms != 0) != opens {
			t.Errorf("rules %d: got %+v, and %+v of persistent rooms", rules, r, v.Lasting())
		}

		w = newWorldAt(t, rules)
		w.joined("a")
		if w.must(failing()); w.s.Publish().Session("a").Lasting != opens {
			t.Errorf("rules %d: the room's next call is persistent: %v", rules, !opens)
		}
	}
	w := newWorld(t)
	if r := w.must(failing(get, putOp("k", "2"))); !r.Created || w.s.Publish().Session("a").Entry(DefaultStore, "k") == nil {
		t.Errorf("a write of the other branch: %+v", r)
	}
}

func TestState_Rules13ClearTheFormerDefaultSilence(t *testing.T) {
	w := newWorldAt(t, EleventhRules)
	w.must(openLasting("default", Caller{}, formerDefaultSilence))
	w.must(openLasting("chosen", Caller{}, formerDefaultSilence-1))
	w.rules = TwelfthRules
	w.due()
	before := w.s.Publish()
	w.rules = NewestRules
	w.must(openLasting("later", Caller{}, formerDefaultSilence))
	if s := before.Session("default"); s.Idle != formerDefaultSilence || before.Silence(s) != 0 {
		t.Errorf("under rules 12, the timeout is %d, and will be %d", s.Idle, before.Silence(s))
	}
	w.now += formerDefaultSilence
	w.due()
	for room, stays := range map[string]bool{"default": true, "chosen": false, "later": false} {
		if (w.s.Publish().Session(room) != nil) != stays {
			t.Errorf("the room %s has stayed: %v", room, !stays)
		}
	}
}
