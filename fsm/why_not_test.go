package fsm

import (
	"strings"
	"testing"
)

func TestWhyRefused_NamesTheRulesThatHaveDecided(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("*", guestPolicy(`"claim":{"key":"seat/*","max_keys":1,"max_total":9,"value":1},
		"create":[{"key":"card","value":{"fields":{"a":1}}},{"key":"card","value":{"fields":{"b":1}}}]`))
	ada := w.joinedAs("r", "ada", "guest")
	for _, c := range []struct{ action, reason, key, want string }{
		{"create", "max_keys", "seat/1", "roles.guest.claim would allow this, but its max_keys"},
		{"create", "max_total", "seat/1", "roles.guest.claim would allow this, but its max_total"},
		{"write", "value", "seat/1", "roles.guest.claim would allow this, but not with this value"},
		{"write", "", "seat/1", "roles.guest.claim allows this only for an entry that is bound"},
		{"create", "value", "card", "roles.guest.create[0] or roles.guest.create[1] would allow this"},
	} {
		got := w.s.Publish().WhyRefused("r", &ada, c.action, c.reason, DefaultStore, c.key)
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
