package access

import (
	"strings"
	"testing"
)

func TestMemberKey(t *testing.T) {
	p := mustParse(`{"roles":{"a":{"member":"member/$user"},"b":{"member":{"store":"users","key":"$user/in"}},
		"c":{"member":{"key":"member/$user"}},"d":{"join":true}}}`)
	if p.MemberKey("d") != nil || p.MemberKey("none") != nil || p.MemberKey(Server) != nil || len(p.MemberKeys()) != 2 {
		t.Errorf("the keys are %v", p.MemberKeys())
	}
	for role, want := range map[string][2]string{"a": {"default", "member/ada"}, "b": {"users", "ada/in"}} {
		k := p.MemberKey(role)
		if key, ok := k.Of("ada"); !ok || [2]string{k.Store, key} != want {
			t.Errorf("%s: got %s in %s", role, key, k.Store)
		}
		if user, ok := k.User(want[0], want[1]); !ok || user != "ada" {
			t.Errorf("%s: %v lists %q", role, want, user)
		}
		for _, other := range [][2]string{{"x", want[1]}, {want[0], want[1] + "/x"}, {want[0], "x/" + want[1]}, {want[0], "member/"}} {
			if user, ok := k.User(other[0], other[1]); ok {
				t.Errorf("%s: %v lists %q", role, other, user)
			}
		}
		for _, user := range []string{"", "a/b", "a*", strings.Repeat("u", 255)} {
			if key, ok := k.Of(user); ok {
				t.Errorf("%s: the user %q has the key %q", role, user, key)
			}
		}
	}
}

func TestParse_RefusesWrongMembersAndJoins(t *testing.T) {
	for role, want := range map[string]string{
		`"member":true`:                            "roles.a.member: want one key",
		`"member":null`:                            "roles.a.member: want one key",
		`"member":""`:                              "roles.a.member: want 1 to 256",
		`"member":["m/$user"]`:                     "roles.a.member: want one key",
		`"member":"open"`:                          "roles.a.member: want one key",
		`"member":"m/$user/*"`:                     "roles.a.member: want one key",
		`"member":"m/$peer"`:                       "roles.a.member: want one key",
		`"member":"m/$username"`:                   "roles.a.member: want one key",
		`"member":"$group/$user"`:                  "roles.a.member: want one key",
		`"member":"$user/$user"`:                   "roles.a.member: want one key",
		`"member":{}`:                              "roles.a.member.key: want one key",
		`"member":{"store":"members"}`:             "roles.a.member.key: want one key",
		`"member":{"store":"m*","key":"$user"}`:    "roles.a.member.store: want the name",
		`"member":{"store":"$user","key":"$user"}`: "roles.a.member.store: want the name",
		`"member":{"store":null,"key":"$user"}`:    "roles.a.member.store: want the name",
		`"member":{"key":"$user","value":"admin"}`: "roles.a.member.value: member takes only",
		`"join":"exists"`:                          "roles.a.join: want true or existing",
		`"join":false`:                             "roles.a.join: want true or existing",
		`"observe":"existing"`:                     "roles.a.observe: want true",
		`"join":"existing","all":true`:             "roles.a.join: existing has no effect",
	} {
		if _, err := Parse([]byte(`{"roles":{"a":{` + role + `}}}`)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", role, err, want)
		}
	}
}
