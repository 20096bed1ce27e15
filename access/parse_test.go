package access_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"conclave/access"
)

// TestParse_names_the_line: a policy that is refused says where it is wrong and what would be right.
func TestParse_names_the_line(t *testing.T) {
	long := strings.Repeat("x", 257)
	many := func(n int, member string) string {
		items := make([]string, n)
		for i := range items {
			items[i] = fmt.Sprintf(member, i)
		}
		return strings.Join(items, ", ")
	}
	for _, c := range [][2]string{
		{`roles: {guest: {raed: true}}`, `roles.guest.raed: no such action`},
		{`roles: {guest: {Join: true}}`, `roles.guest.Join: no such action`},
		{`role: {guest: {join: true}}`, `role: no such member`},
		{`roles: {server: {join: true}}`, `roles.server: this role is built in`},
		{`roles: {operator: {}}`, `roles.operator: this role is built in`},
		{`roles: {"a b": {}}`, `roles.a b: want a name of`},
		{`roles: {guest: true}`, `roles.guest: want an object`},
		{`roles: [guest]`, `roles: want an object`},
		{`version: 1`, `roles: missing`},
		{`{version: 2, roles: {}}`, `version: want 1`},
		{`{version: "1", roles: {}}`, `version: want 1`},
		{`roles: {guest: {join: false}}`, `roles.guest.join: want true or existing; leave the line out`},
		{`roles: {guest: {join: lobby}}`, `roles.guest.join: want true`},
		{`roles: {guest: {read: false}}`, `roles.guest.read: want true, a pattern`},
		{`roles: {guest: {read: []}}`, `roles.guest.read: the list is empty`},
		{`roles: {guest: {read: {}}}`, `roles.guest.read: the object is empty`},
		{`roles: {guest: {read: [a, true]}}`, `roles.guest.read[1]: want true, a pattern`},
		{`roles: {guest: {all: chat/*}}`, `roles.guest.all: want true`},
		{`roles: {guest: {write: hand/$peer*}}`, `roles.guest.write: $peer must be a whole segment, as in "hand/$peer/*"`},
		{`roles: {guest: {write: hand-$peer}}`, `roles.guest.write: "hand-$peer" has a $ inside`},
		{`roles: {guest: {write: hand/$}}`, `roles.guest.write: "$" is not a variable`},
		{`roles: {guest: {write: "a*b"}}`, `roles.guest.write: "a*b" has a "*" that is not at its end`},
		{`roles: {guest: {write: "**"}}`, `roles.guest.write: "**" has a "*" that is not at its end`},
		{`roles: {guest: {write: ""}}`, `roles.guest.write: want 1 to 256 bytes`},
		{`roles: {guest: {write: ` + long + `}}`, `roles.guest.write: want 1 to 256 bytes`},
		{`roles: {guest: {write: "a\nb"}}`, `roles.guest.write: has control characters`},
		{`roles: {guest: {write: {stores: docs}}}`, `roles.guest.write.stores: no such member`},
		{`roles: {guest: {write: {store: "my docs"}}}`, `roles.guest.write.store: no store can be named like "my docs"`},
		{`roles: {guest: {write: {topic: chat}}}`, `roles.guest.write.topic: create has no topic`},
		{`roles: {guest: {send: {key: chat}}}`, `roles.guest.send.key: send has no key`},
		{`roles: {guest: {send: {store: chat}}}`, `roles.guest.send.store: send has no store`},
		{`roles: {guest: {write: {key: 1}}}`, `roles.guest.write.key: want a pattern`},
		{`roles: {guest: {read: {key: a, while: {b: c}}}}`, `roles.guest.read.while: read takes no conditions`},
		{`roles: {guest: {write: {key: a, while: {}}}}`, `roles.guest.write.while: want an object`},
		{`roles: {guest: {write: {key: a, while: {"b/*": c}}}}`, `roles.guest.write.while.b/*: want one key`},
		{`roles: {guest: {write: {key: a, while: {b: [c]}}}}`, `roles.guest.write.while.b: want a string, a number`},
		{`roles: {guest: {write: {key: a, while: {b: x/$user}}}}`, `roles.guest.write.while.b: "x/$user" has a $`},
		{`roles: {guest: {write: {key: a, while: {` + many(9, "k%d: 1") + `}}}}`, `roles.guest.write.while: 9 conditions, more than 8`},
		{`roles: {guest: {set_role: geust}}`, `roles.guest.set_role: no such role: "geust"`},
		{`roles: {guest: {set_role: [guest, server]}}`, `roles.guest.set_role[1]: no such role: "server"`},
		{`roles: {guest: {set_role: {key: guest}}}`, `roles.guest.set_role: want true or the names`},
		{`roles: {guest: {read: [` + many(65, "a%d") + `]}}`, `roles.guest.read: the role has more than 64 lines`},
		{`roles: {` + many(65, "r%d: {}") + `}`, `roles: 65 roles, more than 64`},
		{`{roles: {}, limits: {room: 1}}`, `limits.room: no such limit`},
		{`{roles: {}, limits: {rooms: 0}}`, `limits.rooms: want a whole number`},
		{`{roles: {}, limits: {rooms: 1KiB}}`, `limits.rooms: want a whole number`},
		{`{roles: {}, limits: {bytes: 1GB}}`, `limits.bytes: want a whole number from 1 to 2^53-1, or a size`},
		{`{roles: {}, limits: {bytes: 9000TiB}}`, `limits.bytes: want a whole number`},
		{`{roles: {}, reserve: 10}`, `reserve: want a percentage from 1% to 50%`},
		{`{roles: {}, reserve: 51%}`, `reserve: want a percentage`},
		{`{roles: {}, profile: "a b"}`, `profile: want the name of a profile`},
		{`roles: {guest: {write: {key: up/$user, exists: q/*}}}`, `roles.guest.write.exists: needs a key that ends with "*"`},
		{`roles: {guest: {write: {key: up/*, exists: q}}}`, `roles.guest.write.exists: want a prefix`},
		{`roles: {guest: {lock: {key: up/*, exists: q/*}}}`, `roles.guest.lock.exists: lock takes no exists`},
		{`roles: {guest: {write: {key: a/*, max_ttl: 5s}}}`, `roles.guest.write.max_ttl: create takes no max_ttl`},
		{`roles: {guest: {claim: {key: a/*, max_ttl: 600}}}`, `roles.guest.claim.max_ttl: want whole seconds, minutes`},
		{`roles: {guest: {claim: {key: a/*, max_ttl: 25h}}}`, `roles.guest.claim.max_ttl: want whole seconds, minutes`},
		{`roles: {guest: {claim: {key: a, step: 1}}}`, `roles.guest.claim.step: claim takes no step`},
		{`roles: {guest: {write: {key: a, step: [1, $user]}}}`, `roles.guest.write.step: want a number, a list`},
		{`roles: {guest: {write: {key: a, step: {type: text}}}}`, `roles.guest.write.step.type: no such member`},
		{`roles: {guest: {write: {key: a, value: {min: 2, max: 1}}}}`, `roles.guest.write.value: min is greater`},
		{`roles: {guest: {write: {key: a, value: {min: one}}}}`, `roles.guest.write.value.min: want a number`},
		{`roles: {guest: {write: {key: a, value: {max: 1, type: text}}}}`, `roles.guest.write.value: only a number`},
		{`roles: {guest: {create: {key: a, max_total: 5}}}`, `roles.guest.create.max_total: needs a key with a variable`},
		{`roles: {guest: {write: {store: "a*", max_keys: 1}}}`, `roles.guest.write.max_keys: needs one store`},
		{`roles: {guest: {write: {key: up/*, max_keys: 1001}}}`, `roles.guest.write.max_keys: want a whole number from 1 to 1000`},
		{`roles: {guest: {change: {key: up/*, max_keys: 1}}}`, `roles.guest.change.max_keys: change takes no max_keys`},
		{`roles: {guest: {send: {topic: chat, every: 5}}}`, `roles.guest.send.every: want whole seconds`},
		{`roles: {guest: {send: {topic: chat, every: 3601s}}}`, `roles.guest.send.every: want whole seconds`},
		{`roles: {guest: {send: {every: 5s}}}`, `roles.guest.send.every: needs one topic`},
		{`roles: {guest: {send: {topic: chat/$peer, every: 5s}}}`, `roles.guest.send.every: needs one topic`},
		{`roles: {guest: {write: {key: a, every: 5s}}}`, `roles.guest.write.every: create takes no every`},
		{`roles: {guest: {delete_message: {own: false}}}`, `roles.guest.delete_message.own: want true`},
		{`roles: {guest: {delete: {own: true}}}`, `roles.guest.delete.own: delete takes no own`},
		{`roles: {guest: {tally: {key: a/*, by: value}}}`, `roles.guest.tally.by: want item`},
		{`roles: {guest: {tally: {key: a/*, min_users: 1}}}`, `roles.guest.tally.min_users: want a whole number from 2`},
		{`roles: {guest: {tally: {key: a/*, by: item, min_changes: 5}}}`, `roles.guest.tally.min_changes: a tally by item`},
		{`roles: {guest: {tally: {key: a/*, min_users: 5, min_changes: 5}}}`, `roles.guest.tally.min_users: roles.guest.tally has`},
		{`roles: {a: {tally: {key: a/$x/*, min_users: 5}}, b: {tally: {key: a/b/*, min_changes: 5}}}`, `roles.a.tally.min_users: roles.b`},
		{`{roles: {}, limits: 5}`, `limits: want an object`},
	} {
		_, err := parseYAML([]byte(c[0]))
		var at *access.Error
		if err == nil || !strings.HasPrefix(err.Error(), c[1]) || !errors.As(err, &at) {
			t.Errorf("%.80s: %v, want %s", c[0], err, c[1])
		}
	}
	for text, want := range map[string]string{
		``:                              "policy: not JSON, at line 1: unexpected end",
		"{\n\"roles\": {\n x":           "policy: not JSON, at line 3: ",
		`[]`:                            `policy: want an object with "roles"`,
		`{"roles": {}} {}`:              "policy: not JSON, at line 1: invalid character",
		`{"roles": {"a": {}, "a": {}}}`: "roles.a: is there twice",
		"{\"roles\": {\"\xff\": {}}}":   "policy: want UTF-8",
		`{"roles": [[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]}`: "roles" + strings.Repeat("[0]", 15) + ": is nested too deep",
		strings.Repeat(" ", 64<<10) + `{}`:            "policy: 65538 bytes, more than 65536",
		`{"roles": {"a": {"rea\u0007": 1}}}`:          "roles.a.",
	} {
		if _, err := access.Parse([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.40q: %v, want %s", text, err, want)
		}
	}
}

func TestParse_limits(t *testing.T) {
	p, err := parseYAML([]byte(`{roles: {}, limits: {rooms: 10000, bytes: 1GiB, peers: 50000}}`))
	if err != nil {
		t.Fatal(err)
	}
	if want := (access.Limits{Rooms: 10000, Bytes: 1 << 30, Peers: 50000}); p.Limits != want {
		t.Errorf("%+v, want %+v", p.Limits, want)
	}
}

// TestPolicy_JSON_is_canonical: the order of members and white space do not matter. The text is part of the replicated
// state, so it must not change from release to release.
func TestPolicy_JSON_is_canonical(t *testing.T) {
	want := `{"roles":{"a":{"change":{"key":"x\"y\\é","while":{"a/$user":null,"b":"<&>"}},"join":true},"b":{}},"version":1}`
	for _, text := range []string{
		want,
		`{"version": 1, "roles": {"b": {}, "a": {"join": true, "change": {"while": {"b": "<&>", "a/$user": null}, "key": "x\"y\\\u00e9"}}}}`,
		`{"roles": {"a": {"change": {"key": "\u0078\u0022y\\é", "while": {"b": "\u003c&>", "a/$user": null}}, "join": true}, "b": {}}}`,
	} {
		p, err := access.Parse([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if got := string(p.JSON()); got != want {
			t.Errorf("%s\nis stored as %s\nwant         %s", text, got, want)
		}
	}
	if got := string((*access.Policy)(nil).JSON()); got != string(access.Default().JSON()) {
		t.Errorf("without a policy: %s", got)
	}
}

func FuzzParse(f *testing.F) {
	names, err := filepath.Glob("testdata/*.yaml")
	if err != nil || len(names) != 7 {
		f.Fatalf("%d examples, %v", len(names), err)
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		p, err := parseYAML(text)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(p.JSON(), "hand/ada", "ada")
	}
	f.Add([]byte(`{"roles":{"a":{"set_role":["a"],"send":{"topic":"$x/*","while":{"$y":1e9}}}},"limits":{"bytes":"1KiB"}}`), "a", "b")
	f.Fuzz(func(t *testing.T, text []byte, name, user string) {
		p, err := access.Parse(text)
		if err != nil {
			if p != nil || err.Error() == "" {
				t.Fatalf("refused with %q, and %v", err, p)
			}
			return
		}
		again, err := access.Parse(p.JSON())
		if err != nil || string(again.JSON()) != string(p.JSON()) || again.Limits != p.Limits {
			t.Fatalf("%s is stored as %s, which gives %v", text, p.JSON(), err)
		}
		for _, role := range []string{"guest", "a", "host"} {
			who := access.Who{User: user, Role: role}
			for _, do := range actions {
				was, now := p.May(who, do, "default", name, entries{}), again.May(who, do, "default", name, entries{})
				if was != now {
					t.Fatalf("%s: %s may %s %s: %v, and %v after it was stored", text, role, do, name, was, now)
				}
			}
		}
	})
}
