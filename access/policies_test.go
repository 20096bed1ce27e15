package access_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"conclave/access"
)

// entries are the entries of a session: their JSON values by "store/key", or by key for the store default.
type entries map[string]string

func (e entries) Is(store, key string, value []byte) bool {
	if store != "default" {
		key = store + "/" + key
	}
	text, ok := e[key]
	if !ok {
		text = "null"
	}
	var got, want any
	if json.Unmarshal([]byte(text), &got) != nil || json.Unmarshal(value, &want) != nil {
		panic("not JSON: " + text + " or " + string(value))
	}
	return reflect.DeepEqual(got, want)
}

// example reads one of the policies in testdata, which the guide shows.
func example(t testing.TB, name string) *access.Policy {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name+".yaml"))
	if err != nil {
		t.Fatal(err)
	}
	p, err := parseYAML(text)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func parseYAML(text []byte) (*access.Policy, error) {
	document, err := yaml.YAMLToJSON(text)
	if err != nil {
		return nil, err
	}
	return access.Parse(document)
}

// can and cannot are written like "create vote/ada" or "read docs:intro": an action, and a name with its store.
type check struct {
	who         access.Who
	state       entries
	can, cannot string
}

func (c check) run(t *testing.T, p *access.Policy) {
	t.Helper()
	for want, list := range map[bool]string{true: c.can, false: c.cannot} {
		for _, line := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) {
			action, name, _ := strings.Cut(strings.TrimSpace(line), " ")
			do, ok := access.ActionNamed(action)
			if !ok {
				t.Fatalf("no action %q", action)
			}
			store := "default"
			if s, key, ok := strings.Cut(name, ":"); ok {
				store, name = s, key
			}
			if got := p.May(c.who, do, store, name, c.state); got != want {
				t.Errorf("%s %s may %s: %v, want %v", c.who.Role, c.who.User, strings.TrimSpace(line), got, want)
			}
			if want && !p.May(c.who, do, store, name, access.Whatever) {
				t.Errorf("%s %s may %s, but the check without the entries refuses it", c.who.Role, c.who.User, line)
			}
		}
	}
}

// The policies of the guide do what their titles say.

func TestPolicy_a_meeting(t *testing.T) {
	p := example(t, "meeting")
	ada := access.Who{User: "ada", Peer: "p1", Role: "guest"}
	check{
		who:    ada,
		can:    "join, peers, read agenda, read docs:intro, create hand/p1, change hand/p1, delete hand/p1, send chat, receive chat",
		cannot: "create hand/bob, delete hand/bob, create hand/p1/x, create docs:hand/p1, change agenda, send control, receive control, lock hand/p1, open, end, observe, remove_peer, set_role host",
	}.run(t, p)
	check{
		who:    access.Who{User: "eve", Role: "host"},
		can:    "join, observe, peers, open, end, remove_peer, set_role guest, read x, create docs:x, delete hand/p1, lock x, break x, send control, receive chat",
		cannot: "set_role server, set_role operator",
	}.run(t, p)
	// A role that the policy does not have, and a caller without any, have no rights.
	check{who: access.Who{User: "bob", Role: "viewer"}, cannot: "join, observe, read agenda, create hand/bob"}.run(t, p)
	check{who: access.Who{}, cannot: "join, observe, read agenda, create hand/"}.run(t, p)
	// A user whose name would reach into the keys of others has none of his own.
	for _, user := range []string{"", "bob/x", "*", "b*"} {
		check{who: access.Who{User: user, Role: "guest"}, can: "join, read poll/x", cannot: "read vote/" + user + ", read vote/bob"}.run(t, example(t, "poll"))
	}
}

func TestPolicy_a_classroom(t *testing.T) {
	p := example(t, "classroom")
	ada := access.Who{User: "ada", Role: "student", Vars: map[string]string{"group": "red"}}
	check{
		who: ada, state: entries{"pen": `"ada"`, "board": `{}`},
		can:    "join, read lesson/1, read board, read pen, read answer/ada/1, read group/red/notes, create answer/ada/1, change group/red/notes, create board, change board",
		cannot: "read answer/bob/1, read group/blue/notes, create group/blue/notes, change pen, delete board, create lesson/1",
	}.run(t, p)
	for _, pen := range []string{`"bob"`, `null`, `["ada"]`, `""`} {
		check{who: ada, state: entries{"pen": pen}, cannot: "create board, change board"}.run(t, p)
	}
	check{who: ada, state: entries{}, cannot: "change board"}.run(t, p)
	// Without a group, the keys of no group are open, and without a user, nobody's pen is his.
	check{
		who: access.Who{Role: "student"}, state: entries{"pen": `""`},
		can: "read board", cannot: "change board, create group//notes, create group/$group/notes, create answer//1",
	}.run(t, p)
	// A user may have any name in a value.
	check{who: access.Who{User: `a/"*`, Role: "student"}, state: entries{"pen": `"a/\"*"`}, can: "change board", cannot: "create answer/a/1"}.run(t, p)
	check{who: access.Who{User: "eve", Role: "teacher"}, state: entries{"pen": `"ada"`}, can: "change board, change pen, set_role student"}.run(t, p)
}

func TestPolicy_a_secret_poll(t *testing.T) {
	p := example(t, "poll")
	ada := access.Who{User: "ada", Role: "guest"}
	check{
		who: ada, state: entries{"poll/state": `"open"`},
		can:    "join, read poll/question, read vote/ada, create vote/ada",
		cannot: "change vote/ada, delete vote/ada, read vote/bob, create vote/bob, change poll/state",
	}.run(t, p)
	check{who: ada, state: entries{"poll/state": `"closed"`}, can: "read vote/ada", cannot: "create vote/ada"}.run(t, p)
	check{who: ada, state: entries{}, cannot: "create vote/ada"}.run(t, p)
	check{who: access.Who{User: "eve", Role: "host"}, state: entries{}, can: "change poll/state, read vote/ada"}.run(t, p)
}

func TestPolicy_raised_hands(t *testing.T) {
	check{
		who:    access.Who{User: "ada", Peer: "p1", Role: "guest"},
		can:    "join, read hand/p1, read hand/p10, create hand/p1, delete hand/p1",
		cannot: "create hand/p10, create hand/p2, create hand/ada, delete hand/p2",
	}.run(t, example(t, "hands"))
}

func TestPolicy_moderation(t *testing.T) {
	p := example(t, "moderation")
	ada := access.Who{User: "ada", Role: "guest"}
	for _, state := range []entries{{}, {"mod/muted/ada": `null`}, {"mod/muted/bob": `true`}} {
		check{
			who: ada, state: state,
			can:    "join, read chat/1, read mod/muted/ada, read mod/muted/bob, create chat/1",
			cannot: "change chat/1, delete chat/1, create mod/muted/bob, delete mod/muted/ada",
		}.run(t, p)
	}
	check{who: ada, state: entries{"mod/muted/ada": `true`}, can: "read chat/1", cannot: "create chat/1"}.run(t, p)
	// Nobody can be muted under such a name, so it cannot write at all.
	for _, user := range []string{"", "ada/x", "a*", strings.Repeat("a", 247)} {
		check{who: access.Who{User: user, Role: "guest"}, state: entries{}, can: "read chat/1", cannot: "create chat/1"}.run(t, p)
	}
	check{who: access.Who{User: "eve", Role: "moderator"}, state: entries{}, can: "create mod/muted/ada, delete mod/muted/ada, delete chat/1"}.run(t, p)
}

func TestPolicy_a_tenant(t *testing.T) {
	p := example(t, "tenant")
	check{
		who:    access.Who{User: "ada", Role: "member"},
		can:    "join, peers, read docs:a/b, read x, create docs:a, delete docs:a/b, lock docs:a, create cursor/ada",
		cannot: "create cursor/bob, create x, create docs2:a, lock x, break docs:a, send chat, remove_peer",
	}.run(t, p)
	check{who: access.Who{User: "bob", Role: "viewer"}, can: "observe, read docs:a", cannot: "join, peers, read x, create docs:a"}.run(t, p)
	check{who: access.Who{User: "eve", Role: "owner"}, can: "end, break docs:a, set_role member"}.run(t, p)
}

// The policy of rooms for which nobody has set any.
func TestPolicy_default(t *testing.T) {
	for _, p := range []*access.Policy{nil, access.Default()} {
		check{
			who:    access.Who{User: "ada", Role: "guest"},
			can:    "join, peers, read x, create x, change docs:x, delete x, lock x, send chat, receive chat",
			cannot: "observe, open, end, break x, remove_peer, set_role host",
		}.run(t, p)
		check{who: access.Who{User: "ada", Role: "viewer"}, can: "observe, peers, read x", cannot: "join, create x, receive chat"}.run(t, p)
		check{who: access.Who{User: "ada", Role: "host"}, can: "end, break x, remove_peer, set_role guest", cannot: "set_role operator"}.run(t, p)
		check{who: access.Who{User: "ada", Role: "teacher"}, cannot: "join, read x"}.run(t, p)
	}
}

// What comes from the token, and not from the policy.
func TestPolicy_built_in_rights(t *testing.T) {
	p := example(t, "hands")
	for _, role := range []string{access.Server, access.Operator} {
		check{who: access.Who{Role: role}, can: "open, end, read x, create docs:x, break x, set_role guest", cannot: "set_role server, set_role operator"}.run(t, p)
		if !p.Everywhere(access.Who{Role: role}, access.Read) {
			t.Errorf("%s may not read everything", role)
		}
	}
	check{who: access.Who{Opens: true}, can: "open, end", cannot: "join, read x, remove_peer"}.run(t, p)
	if p.May(access.Who{Role: access.Server}, 0, "default", "x", nil) ||
		p.May(access.Who{Role: access.Server}, 99, "default", "x", nil) {
		t.Error("a number that is no action is allowed")
	}
}

// A missing state must not open what is open while an entry is absent.
func TestPolicy_no_condition_holds_without_a_state(t *testing.T) {
	if example(t, "moderation").May(access.Who{User: "ada", Role: "guest"}, access.Create, "default", "chat/1", nil) {
		t.Error("a condition holds though nobody knows the entries")
	}
}

func TestPolicy_Why_names_the_line(t *testing.T) {
	p := example(t, "classroom")
	who := access.Who{User: "ada", Role: "student", Vars: map[string]string{"group": "red"}}
	for name, want := range map[string]string{"answer/ada/1": "roles.student.write[0]", "group/red/x": "roles.student.write[1]", "board": "roles.student.change", "x": ""} {
		if line, ok := p.Why(who, access.Change, "default", name, access.Whatever); line != want || ok != (want != "") {
			t.Errorf("change %s: %q %v, want %q", name, line, ok, want)
		}
	}
}

func TestPolicy_Everywhere(t *testing.T) {
	p := example(t, "tenant")
	for role, want := range map[string]bool{"owner": true, "member": true, "viewer": false, "nobody": false} {
		if got := p.Everywhere(access.Who{Role: role}, access.Read); got != want {
			t.Errorf("%s may read everything: %v, want %v", role, got, want)
		}
	}
}
