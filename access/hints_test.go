package access_test

import (
	"encoding/json"
	"testing"

	"conclave/access"
)

func TestHints_KeepSecrets(t *testing.T) {
	p := guestRules(t, `join: true, read: [turn, pin/$user], create: [
		{key: answer/$user, value: paris, while: {turn: $user, pin/$user: 1234, hidden: 7}},
		{store: "*", key: a/*, while: {turn: 1}}, {key: out/$usr}, {key: b, while: {out/$usr: null}}],
		change: {key: pin/$user, while: {turn: null}}`)
	got, _ := json.Marshal(p.Hints(author))
	const want = `{"change":[{"name":"pin/ada","while":{"turn":null}}],` +
		`"create":[{"name":"answer/ada","while":{"turn":"ada"}},{"store":"*","name":"a/*"}],` +
		`"join":[{}],"read":[{"name":"turn"},{"name":"pin/ada"}]}`
	if string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// The rule covers many stores, and the guest may write the condition's key in one of them, as it would a PIN.
func TestHints_HaveNoConditionForAWildcardStore(t *testing.T) {
	p := guestRules(t, `read: {store: "*", key: pin}, create: [
		{store: "room-*", key: door, while: {pin: 1234}}, {store: room-1, key: pin}]`)
	got, _ := json.Marshal(p.Hints(author)["create"])
	const want = `[{"store":"room-*","name":"door"},{"store":"room-1","name":"pin"}]`
	if string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestClosestRule_SaysWhyItDoesNotMatch(t *testing.T) {
	p := guestRules(t, `create: [vote/$user, out/$usr, {key: buzzer, while: {out/$usr: null}}, {store: s, key: k}]`)
	for key, want := range map[string]string{
		"vote/bob": `[0], but it matches only "vote/ada"`,
		"out/ada":  "[1], but it uses $usr, which this caller does not have",
		"buzzer":   "[2], but it uses $usr, which this caller does not have",
		"k":        `[3], but it is for the store "s"`,
	} {
		if got := p.ClosestRule(author, access.Create, "default", key); got != "the closest is roles.guest.create"+want {
			t.Errorf("%s: got %q, want %q", key, got, want)
		}
	}
}
