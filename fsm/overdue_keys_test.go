package fsm

import "testing"

// Without a leader, cluster time stands still while the wall clock goes on.
func TestWhile_AKeyPastItsDateMatchesNothing(t *testing.T) {
	for rules, late := range map[int]Code{EleventhRules: "", NewestRules: CodeForbidden} {
		w := newWorldAt(t, rules)
		w.setPolicy("*", guestPolicy(`"read":true,"write":[{"key":"bid","while":{"open":true}},`+
			`{"key":"comment","while":{"open":null}}]`))
		ada := w.joinedAs("r", "ada", "guest")
		open := putOp("open", "true")
		open.TTL = 10_000
		w.must(single("r", Caller{}, open))
		write := func(key string) Result { return w.one(single("r", ada, putOp(key, "1"))) }

		w.outage = 9_000
		if got := code(write("bid")); got != "" {
			t.Errorf("rules %d: a bid in time got %q", rules, got)
		}
		w.outage = 15_000
		r := write("bid")
		if code(r) != late || late != "" && r.Refusal.Details.ConditionKey != "open" {
			t.Errorf("rules %d: a late bid got %v, want %q", rules, r.Refusal, late)
		}
		if code(write("comment")) != CodeForbidden || w.s.Publish().Session("r").Entry(DefaultStore, "open") == nil {
			t.Errorf("rules %d: the key counts as deleted before its timer has ended", rules)
		}
		w.now += 10_000
		w.due()
		w.must(single("r", ada, putOp("comment", "1")))
	}
}

func TestReadBackup_GivesAKeyTheDateOfItsRemainingTTL(t *testing.T) {
	w := newWorld(t)
	open := putOp("open", "true")
	open.TTL = 10_000
	w.must(single("r", w.joined("r"), open))
	v := restoredFrom(t, backupOf(t, w.s))
	e := v.Session("r").Entry(DefaultStore, "open")
	if left := e.Expires - v.Now(); left < 9_000 || e.ExpiresAt != october+left {
		t.Errorf("it has %d ms left, and expires %d ms after the restore", left, e.ExpiresAt-october)
	}
}
