package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// testKeys makes a keys file with the key "app", which may sign all roles.
func testKeys(t *testing.T) (keys string) {
	t.Helper()
	dir := t.TempDir()
	keys = filepath.Join(dir, "keys.yaml")
	for name, text := range map[string]string{
		"keys.yaml":  `keys: [{id: app, secret_file: app.secret, roles: [host, guest, viewer, server, operator]}]`,
		"app.secret": "a secret of the test, 32 bytes or more",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

func signed(t *testing.T, keys, user, role string, lifetime time.Duration) string {
	t.Helper()
	claims := token.Claims{User: user, Role: role, Rooms: []string{"*"}, Lifetime: lifetime}
	text, err := token.Sign(keys, "app", "", claims, token.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// withAuth starts a node that checks tokens. The test's own requests to it are those of an operator.
func withAuth(t *testing.T) (n *testNode, keys string) {
	t.Helper()
	keys = testKeys(t)
	_, n = one(t, "--auth", "jwt", "--keys", keys, "--policy", openPolicy(t))
	n.token = client.StaticToken(signed(t, keys, "test", "operator", time.Hour))
	n.start()
	n.logs("n1 ready")
	return n, keys
}

// openPolicy returns a file with a policy under which guests may do all that concerns no other user.
func openPolicy(t *testing.T) (path string) {
	path = filepath.Join(t.TempDir(), "policy.yaml")
	saveFile(t, path, `roles:
  host: {all: true}
  guest: {join: true, peers: true, read: true, write: true, lock: true, send: true, receive: true}
  viewer: {observe: true, peers: true, read: true}`)
	return path
}

// dialAs returns a client that joins rooms of the node as the user of a token.
func (n *testNode) dialAs(source client.TokenSource) *client.Client {
	n.t.Helper()
	cfg := clientConfig(n.t, n.url())
	cfg.Token = source
	c, err := client.Dial(n.t.Context(), cfg)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { c.Close() })
	return c
}

// What clients do with tokens and policies, against a real server.
func TestAuth(t *testing.T) {
	tier.Long(t)
	n, keys := withAuth(t)
	t.Run("clients learn why", func(t *testing.T) { clientsLearnWhy(t, n, keys) })
	t.Run("policy", func(t *testing.T) { policyCommands(t, n, keys) })
	t.Run("a peer outlives its token", func(t *testing.T) { peerOutlivesToken(t, n, keys) })
}

// A token counts for joining, not for staying: five seconds later, nobody joins with it, but its peer writes on, also
// after a lost connection.
func peerOutlivesToken(t *testing.T, n *testNode, keys string) {
	var (
		text string
		room *client.Room
	)
	c := n.dialAs(func(context.Context) (string, error) { return text, nil })
	eventually(t, "a peer joins within the five seconds", func() (joined bool) {
		text = signed(t, keys, "ada", "host", 5*time.Second-time.Minute) // servers allow a minute for clocks that differ
		var err error
		room, err = c.Join(t.Context(), "demo", client.JoinOptions{})
		return err == nil
	})
	eventually(t, "the token has expired", func() bool {
		again, err := c.Join(t.Context(), "demo", client.JoinOptions{})
		if err == nil {
			again.Close()
			return false
		}
		if !errors.Is(err, client.ErrUnauthenticated) || strings.Contains(err.Error(), text) {
			t.Fatalf("with an expired token: %v", err)
		}
		return true
	})
	write := func(value any) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		if _, err := room.Put(ctx, "mine", value); err != nil {
			t.Errorf("the peer writes %v after the end of its token: %v", value, err)
		}
	}
	peer := room.Peer()
	write("expired")
	n.kill()
	n.start()
	write("another connection")
	if room.Peer() != peer {
		t.Errorf("it came back as %s, and was %s", room.Peer(), peer)
	}
}

func clientsLearnWhy(t *testing.T, n *testNode, keys string) {
	as := func(user, role string) *client.Client {
		return n.dialAs(client.StaticToken(signed(t, keys, user, role, time.Hour)))
	}
	ada, err := as("ada", "host").Join(t.Context(), "demo", client.JoinOptions{})
	if err != nil {
		t.Fatal(err)
	}
	bobs := as("bob", "guest")
	bob, err := bobs.Join(t.Context(), "demo", client.JoinOptions{})
	if err != nil {
		t.Fatal(err)
	}
	const secret = "eyJhbGciOiJIUzI1NiJ9.e30.c2VjcmV0"
	_, err = n.dialAs(client.StaticToken(secret)).Join(t.Context(), "demo", client.JoinOptions{})
	if !errors.Is(err, client.ErrUnauthenticated) || strings.Contains(fmt.Sprintf("%v %+v", err, err), secret) {
		t.Errorf("with a token of nobody: %v", err)
	}
	err = bob.RemovePeer(t.Context(), ada.Peer())
	if !errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrBarred) {
		t.Errorf("a guest removes the host: %v", err)
	}
	if _, err := bob.Auth(t.Context(), signed(t, keys, "eve", "host", time.Hour)); err == nil {
		t.Error("bob is eve now")
	}
	if _, err := bob.Auth(t.Context(), signed(t, keys, "bob", "viewer", time.Hour)); !errors.Is(err, client.ErrForbidden) {
		t.Errorf("a peer gets a role that may not join: %v", err)
	}
	if role, err := bob.Auth(t.Context(), signed(t, keys, "bob", "host", time.Hour)); role != "host" || err != nil {
		t.Errorf("a new token gives the role %q, %v", role, err)
	}
	if err := ada.RemovePeer(t.Context(), bob.Peer()); err != nil {
		t.Fatal(err)
	}
	select {
	case <-bob.Done():
	case <-time.After(patience):
		t.Fatal("the removed peer is still there")
	}
	if _, err := bobs.Join(t.Context(), "demo", client.JoinOptions{}); !errors.Is(err, client.ErrBarred) {
		t.Errorf("the removed user comes back: %v", err)
	}
	if text := n.log.String(); strings.Contains(text, secret) || strings.Contains(text, "eyJ") {
		t.Error("the log of the node has a token")
	}
}

// The examples of the guide are set and read again as they were, and policy test names the line that decides.
func policyCommands(t *testing.T, n *testNode, keys string) {
	t.Setenv("CONCLAVE_TOKEN", signed(t, keys, "eve", "operator", time.Hour))
	policy := func(stdin string, args ...string) (code int, out string) {
		t.Helper()
		var text lockedBuffer
		args = append([]string{"policy"}, args...)
		if n.ca != "" {
			args = append(args, "--ca", n.ca)
		}
		code = run(t.Context(), append(args, "--server", n.url()), strings.NewReader(stdin), &text, &text)
		return code, text.String()
	}
	examples, err := filepath.Glob("../../../access/testdata/*.yaml")
	if err != nil || len(examples) < 6 {
		t.Fatalf("%d examples, %v", len(examples), err)
	}
	for _, path := range examples {
		if code, out := policy("", "set", path, "--rooms", "copied"); code != cli.ExitDone {
			t.Fatalf("%s: exit code %d, %s", path, code, out)
		}
		_, first := policy("", "get", "--rooms", "copied", "--json")
		_, text := policy("", "get", "--rooms", "copied")
		if code, out := policy(text, "set", "-", "--rooms", "copied"); code != cli.ExitDone {
			t.Fatalf("%s is shown as %s, which is refused: %s", path, text, out)
		}
		_, second := policy("", "get", "--rooms", "copied", "--json")
		withoutRev := func(s string) string { _, rest, _ := strings.Cut(s, `"policy":`); return rest }
		if withoutRev(first) != withoutRev(second) || !strings.Contains(first, `"roles"`) {
			t.Errorf("%s was %s, and is %s after it was read and set", path, first, second)
		}
	}
	empty := configFile(t, "roles: {}")
	mallory := n.dialAs(client.StaticToken(signed(t, keys, "mallory", "guest", time.Hour)))
	const poll = "../../../access/testdata/poll.yaml"
	for _, c := range []struct {
		stdin, args string
		code        int
		want        string
	}{
		{"", "set " + poll, cli.ExitDone, "overridden by  copied"},
		{"", "test demo join --role guest --user ada", cli.ExitDone, "yes: roles.guest.join"},
		{"", "test demo read vote/ada --role guest --user ada", cli.ExitDone, "yes: roles.guest.read[1]"},
		{"", "test demo read vote/bob --role guest --user ada", cli.ExitRefused, "no: "},
		{"", "test demo create vote/ada --role guest --user ada", cli.ExitRefused, `does not hold: poll/state is not "open"`},
		{"", "test demo join --role gest", cli.ExitRefused, `has no role "gest"`},
		{"", "test demo end --role server --user app", cli.ExitDone, "yes: "},
		{"", "test demo fly --role guest", cli.ExitRefused, `there is no action "fly"`},
		{"roles: {g: {claim: {key: s, value: 1}, write: [{key: t, value: $user}, {key: t, value: null}]}}", "set -", 0, ""},
		{"", "test demo create t --role g --user ada", cli.ExitDone, "yes: roles.g.write[0], only for some values"},
		{"", "test demo create t ada --string --role g --user ada", cli.ExitDone, "yes: roles.g.write[0]\n"},
		{"", `test demo create t "bob" --role g --user ada`, cli.ExitRefused, "not with this value"},
		{"", "test demo change t null --role g", cli.ExitDone, "yes: roles.g.write[1]\n"},
		{"", "test demo claim t null --role g", cli.ExitDone, "yes: roles.g.write[1]\n"},
		{"", "test demo claim s 2 --role g", cli.ExitRefused, "not with this value"},
		{"", "test demo claim s 2 --role server", cli.ExitDone, "yes: server\n"},
		{"", "test demo delete s --role g", cli.ExitRefused, "test the action claim"},
		{"", "test demo read t 1 --role g", cli.ExitRefused, "take a value"},
		{"roles: {guest: {raed: true}}", "set -", cli.ExitRefused, "roles.guest.raed: no such action"},
		{"roles: {guest: {", "set -", cli.ExitUsage, "-: "},
		{"roles: {}\n---\nroles: {}", "set -", cli.ExitUsage, "2 documents"},
		{"", "set absent.yaml", cli.ExitUsage, "absent.yaml"},
		{"", "set " + poll + " --if-rev 0", cli.ExitRefused, "conflict: "},
		{"", "delete --rooms *", cli.ExitDone, "deleted"},
		{"", "get --rooms *", cli.ExitRefused, "not_found: "},
		{"roles: {}", "set - --rooms closed", cli.ExitUsage, "pass --yes"},
		{"n\n", "set " + empty + " --rooms closed", cli.ExitUsage, "[y/N]"},
		{"", "get --rooms closed", cli.ExitRefused, "not_found: "},
		{"y\n", "set " + empty + " --rooms closed", cli.ExitDone, "no role has a right"},
		{"roles: {}", "set - --rooms lobby,stage --yes", cli.ExitUsage, "one room, not a list"},
		{"", "revoke --user ada", cli.ExitDone, "revoked  ada"},
		{"", "revocations", cli.ExitDone, "\nada "},
		{"", "unrevoke --user ada --json", cli.ExitDone, `"lifted":true`},
		{"", "unrevoke --user ada", cli.ExitDone, "was not revoked"},
		{"", "revocations --json", cli.ExitDone, `{"revocations":[]}`},
		{"", "unrevoke", cli.ExitUsage, "--user, --key or both"},
		{"", "revoke", cli.ExitUsage, "--user, --key or both"},
		{"", "revoke --user mallory --for 1h", cli.ExitDone, "revoked  mallory"},
	} {
		if code, out := policy(c.stdin, strings.Fields(c.args)...); code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("policy %s: exit code %d, %s; want %d, %s", c.args, code, out, c.code, c.want)
		}
	}
	if _, err := mallory.Join(t.Context(), "demo", client.JoinOptions{}); !errors.Is(err, client.ErrUnauthenticated) {
		t.Errorf("with a token that was revoked: %v", err)
	}
}
