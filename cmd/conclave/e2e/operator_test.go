package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

// One cluster with tokens, and the questions of a support call.
func TestOperator_a_support_call_Both(t *testing.T) {
	tier.Long(t)
	tier.Both(t)
	t.Parallel()
	keys, dir, admin := testKeys(t), t.TempDir(), freeAddr(t)
	file := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	secret := file("secret", "\ufeff"+strings.Repeat("0123", 8)+"\r\n")
	c := prepareCluster(t, 3)
	n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
	operator := signed(t, keys, "test", "operator", time.Hour)
	for _, n := range c.nodes {
		n.token = client.StaticToken(operator)
	}
	n1.args = append(n1.args, "--admin", admin, "--log-format", "json")
	c.found("--auth", "jwt", "--keys", keys, "--monitor-secret-file", secret)
	// says repeats a command until it prints a pattern: at the operators' port of n1, unless it names a server.
	says := func(pattern string, args ...string) {
		t.Helper()
		if !strings.Contains(strings.Join(args, " "), "--server") {
			args = append(args, "--server", admin, "--token", operator)
		}
		out, want := "", regexp.MustCompile("(?m)"+pattern)
		if !within(patience, func() bool { out, _ = inProcess(t, args...); return want.MatchString(out) }) {
			t.Fatalf("%v: got %s, want %s", args, out, pattern)
		}
	}
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	join := func(n *testNode, user string) *client.Room {
		t.Helper()
		room, err := n.dialAs(client.StaticToken(signed(t, keys, user, "guest", time.Hour))).
			Join(t.Context(), "demo", client.JoinOptions{Name: "Name"})
		must(nil, err)
		return room
	}
	says(`rev`, "policy", "set", file("first-policy", "{roles: {guest: {all: true}}}"))
	ada, bob := join(n2, "ada"), join(n2, "bob")
	join(n3, "ada")
	says(`TENANT\n\d+ +\d+ +3 +\S.*$(?s:.*)^\d+ +\d+ +3 +demo$(?s:.*) 3 +127.0.0.1$(?s:.*) 2 +ada +\w+$(?s:.*)policy revoke`,
		"top", "--sort", "sockets")
	must(ada.Put(t.Context(), "pinned", "hello"))
	must(bob.Delete(t.Context(), "pinned"))
	says(`pinned +put +ada .*"hello"\n.*pinned +deleted +bob +peer `+bob.Peer(), "history", "demo", "pinned")
	says(`^demo +3 +0 +\d+ `, "room", "list", "--sort", "writes")
	must(ada.Lock(t.Context(), "stage"))
	says(`^stage +holds +ada +`+ada.Peer()+` \(Name\) +20`, "locks", "demo")
	says(`^broken +stage`, "locks", "demo", "stage", "--break")
	says(`\A\z`, "locks", "demo", "stage")
	says(`^sent`, "peers", "demo", "message", bob.Peer(), "notice", "bye", "--string")
	says(`^removed`, "peers", "demo", "remove", bob.Peer())
	says(`^not_found`, "peers", "demo", "message", bob.Peer(), "notice", "1")
	says(`^bob +the session ends`, "peers", "demo", "barred")
	says(`^unbarred`, "peers", "demo", "unbar", "bob")
	says(`\A\z`, "peers", "demo", "barred")
	join(n2, "bob")
	says(`rev`, "policy", "set", file("policy", "{roles: {guest: {all: true}}, limits: {rooms: 5}}"))
	says(`^# used: {rooms: 1, peers: 3, bytes: 0}`, "policy", "get")
	says(`^n2 can stop`, "cluster", "can-stop", "--server", n2.url(), "--ca", n2.ca, "--monitor-secret-file", secret)

	n3.kill()
	successor := c.add("n3", "--join", n2.peer)
	successor.start()
	lostAdmin := freeAddr(t)
	c.add("n4", "--join", n2.http, "--admin", lostAdmin, "--auth", "jwt", "--keys", keys, "--timeout", "300ms").start()
	says(`^No figures from n3`, "top")
	says(`the majority needs this node`, "cluster", "can-stop")
	says(`^n3: a new machine at `+successor.peer+` waits`, "cluster", "status")
	says(`that of --http and not of --peer`, "health", "--server", lostAdmin, "--token", operator)

	n1.kill()
	refused, _ := inProcess(t, "serve", "--log-format", "json")
	log := n1.log.String() + refused
	for line := range strings.Lines(log) {
		if !json.Valid([]byte(line)) {
			t.Errorf("with --log-format json: %s", line)
		}
	}
	if !strings.Contains(log, `"msg":"conclave n1 ready"`) {
		t.Errorf("it does not say that it is ready: %s", log)
	}
}
