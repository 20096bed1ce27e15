package fsm

import "testing"

func TestRevoke_ARenewedTokenLiftsOnlyTheRevocationOfItsKey(t *testing.T) {
	for _, test := range []struct {
		rules   int
		revoke  Revoke
		refused bool
	}{
		{renewedTokens, Revoke{User: "ada"}, true},
		{renewedTokens, Revoke{Key: "lk"}, false},
		{ThirdRules, Revoke{User: "ada"}, true},
		{ThirdRules, Revoke{Key: "lk"}, true}, // as the nodes of that release decide
	} {
		w := newWorldAt(t, test.rules)
		test.revoke.For = 60_000
		w.must(Command{Kind: CommandRevoke, Revoke: &test.revoke})
		now := w.wall() / 1000
		if !w.s.revoked("ada", &Token{Key: "lk", Issued: RenewedAt(now)}) {
			t.Errorf("%+v: a token from before the revocation is accepted", test)
		}
		if got := w.s.revoked("ada", &Token{Key: "lk", Issued: RenewedAt(now + 5)}); got != test.refused {
			t.Errorf("%+v: a renewed token is refused: %v", test, got)
		}
	}
}

func TestRevoke_LiftEndsOnlyTheNamedRevocation(t *testing.T) {
	w := newWorld(t)
	for _, user := range []string{"ada", "bob"} {
		w.must(Command{Kind: CommandRevoke, Revoke: &Revoke{User: user, For: 60_000}})
	}
	lift := Command{Kind: CommandRevoke, Revoke: &Revoke{User: "ada", Lift: true}}
	if first, second := w.must(lift), w.must(lift); !first.Changed || second.Changed {
		t.Errorf("changed: got %v and %v, want true and false", first.Changed, second.Changed)
	}
	if !w.mayJoin("ada") || w.mayJoin("bob") {
		t.Errorf("ada may join: %v, bob may join: %v", w.mayJoin("ada"), w.mayJoin("bob"))
	}
}

func TestRevoke_AUserOfOneKey(t *testing.T) {
	revoke := Command{Kind: CommandRevoke, Revoke: &Revoke{User: "42", Key: "acme", For: 60_000}}
	if no := newWorldAt(t, FourteenthRules).one(revoke).Refusal; no == nil || no.Details.Reason != "rules" {
		t.Errorf("under rules 14: %+v", no)
	}
	w := newWorld(t)
	w.must(revoke)
	for _, other := range []Revoke{{User: "42"}, {Key: "acme"}, {User: "42", Key: "globex"}} {
		other.Lift = true
		w.must(Command{Kind: CommandRevoke, Revoke: &other})
	}
	for who, want := range map[[2]string]bool{
		{"42", "acme"}: true, {"42", "globex"}: false, {"43", "acme"}: false, {"e42", "acm"}: false,
	} {
		if got := w.s.revoked(who[0], &Token{Key: who[1]}); got != want {
			t.Errorf("%q is revoked: %t", who, got)
		}
	}
	if all := w.s.Publish().Revocations(); len(all) != 1 || all[0].User != "42" || all[0].Key != "acme" {
		t.Errorf("in force: %+v", all)
	}
	if !w.must(Command{Kind: CommandRevoke, Revoke: &Revoke{User: "42", Key: "acme", Lift: true}}).Changed {
		t.Error("the revocation is not lifted")
	}
}
