package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave/client"
	"conclave/internal/tier"
)

// guarded is one node that checks tokens, with its files in a directory.
type guarded struct {
	*testNode
	c   *testCluster
	dir string
}

// prepareGuarded does not start the node. It has the keys app, app-2, ops and hook.
func prepareGuarded(t *testing.T) *guarded {
	g := &guarded{c: prepareCluster(t, 1), dir: t.TempDir()}
	g.testNode = g.c.nodes[0]
	secret, url, _ := webhookReceiver(t)
	for name, text := range map[string]string{
		"app.secret": strings.Repeat("a", 32), "app-2.secret": strings.Repeat("b", 32),
		"ops.secret": strings.Repeat("o", 32), "hook.secret": secret,
		"keys.yaml": "keys: [{id: app, secret_file: app.secret}, {id: app-2, secret_file: app-2.secret}, " +
			"{id: ops, secret_file: ops.secret, roles: [operator]}, {id: hook, secret_file: hook.secret}]",
		"policy.yaml":           "roles: {guest: {join: true, read: public/*, write: public/*}}",
		"webhooks/results.yaml": "key: hook\nurl: " + url,
	} {
		saveFile(t, g.in(name), text)
	}
	g.args = append(g.args, "--bootstrap-expect", "1", "--timeout", "200ms", "--auth", "jwt", "--keys",
		g.in("keys.yaml"))
	g.token = client.StaticToken(g.sign("ops", "operator"))
	return g
}

func (g *guarded) in(name string) string { return filepath.Join(g.dir, name) }

func (g *guarded) sign(key, role string) string {
	var token strings.Builder
	run(g.t.Context(), []string{
		"token", "new", "--keys", g.in("keys.yaml"), "--key", key, "--user", role, "--role", role, "--room", "*",
	}, nil, &token, os.Stderr)
	return strings.TrimSpace(token.String())
}

// restart returns when the node has applied its files.
func (g *guarded) restart(args ...string) {
	if g.cmd != nil {
		g.stop()
	}
	g.args = append(g.args, args...)
	g.start()
	eventually(g.t, "the node is ready", func() bool { return strings.Contains(g.log.String()[g.began:], " ready\n") })
}

// says waits until a command of the token's holder prints something.
func (g *guarded) says(token, want string, args ...string) {
	g.t.Helper()
	var got string
	if !within(patience, func() bool {
		out, errs, _ := g.c.conclave(g.c.urls(0), append(args, "--token", token, "--patience", "0")...)
		got = out + errs
		return regexp.MustCompile(want).MatchString(got)
	}) {
		g.t.Fatalf("%v: want %s, got:\n%s", args, want, got)
	}
}

func TestServe_refuses_users_until_the_cluster_has_the_policy(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	operator, backend, guest := g.sign("ops", "operator"), g.sign("app", "server"), g.sign("app", "guest")
	g.restart()
	g.says(backend, `\d`, "put", "r", "hidden", "1", "--open", "10m")
	g.restart("--policy", g.in("later.yaml")) // a setting that release 0.3.0 ignored
	g.says(operator, "(?s)later.yaml of --policy is missing.*users are refused", "cluster", "status")
	g.says(guest, "^unavailable: .*no policy", "get", "r", "hidden")
	g.says(backend, "^1", "get", "r", "hidden", "--raw")
	cfg := clientConfig(t, g.url())
	cfg.Token, cfg.Patience = client.StaticToken(guest), -1
	h := newClient(t, cfg)
	defer h.Close()
	if _, err := h.Room(t.Context(), "r"); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("a guest reads the room: %v", err)
	}

	saveFile(t, g.in("later.yaml"), readFile(t, g.in("policy.yaml")))
	g.says(guest, "^forbidden", "get", "r", "hidden")
	eventually(t, "the warnings end", func() bool { s := g.status(); return s != nil && s.Warnings == nil })
}

func TestServe_no_guest_is_faster_than_the_policy_of_the_first_start(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	g := prepareGuarded(t)
	g.args = append(g.args, "--policy", g.in("policy.yaml"))
	g.token = client.StaticToken(g.sign("app", "guest"))
	h := g.http1()
	defer h.Close()
	g.start()
	for {
		_, err := h.Get(t.Context(), "r", "hidden")
		if errors.Is(err, client.ErrForbidden) {
			return
		}
		if errors.Is(err, client.ErrNotFound) || err == nil || t.Context().Err() != nil {
			t.Fatalf("the default policy has applied: %v", err)
		}
	}
}

func TestServe_warnings_about_files_name_a_command_that_applies_them(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	operator := g.sign("ops", "operator")
	hook := readFile(t, g.in("webhooks/results.yaml"))
	follow := func(warning string, args ...string) {
		t.Helper()
		g.says(operator, warning+".* with conclave "+args[0]+" set FILE, where FILE is your own", "cluster", "status")
		g.says(operator, "", args...)
		eventually(t, "the warning ends", func() bool {
			out, _, code := g.c.conclave(g.c.urls(0), "cluster", "status", "--token", operator)
			return code == 0 && !strings.Contains(out, warning)
		})
	}

	saveFile(t, g.in("webhooks/results.yaml"), strings.Replace(hook, "key: hook", "key: missing", 1))
	g.restart("--policy", g.in("policy.yaml"), "--webhooks", g.in("webhooks"))
	g.says(operator, "was refused.* run conclave webhook set FILE", "cluster", "status")
	saveFile(t, g.in("webhooks/results.yaml"), hook)
	saveFile(t, g.in("policy.yaml"), "roles: {guest: {join: true}}")
	follow("the policy in the cluster differs", "policy", "set", g.in("policy.yaml"))
	follow("the webhook results in the cluster differs", "webhook", "set", g.in("webhooks/results.yaml"))
	g.says(operator, "", "webhook", "delete", "results")
	follow("the webhook results was deleted", "webhook", "set", g.in("webhooks/results.yaml"))

	saveFile(t, g.in("my rules.yaml"), "roles: {guest: {observe: true}}")
	g.says(operator, "", "policy", "set", g.in("my rules.yaml"), "--yes") // so both sides have changed
	saveFile(t, g.in("my rules.yaml"), "roles: {guest: {read: true}}")
	saveFile(t, g.in("hooks/results.yaml"), hook+"\nevents: [session.started]")
	g.restart("--policy", g.in("my rules.yaml"), "--webhooks", g.in("hooks"))
	follow("the policy in the cluster differs", "policy", "set", g.in("my rules.yaml"))
	follow("the webhook results in the cluster differs", "webhook", "set", g.in("hooks/results.yaml"))
}

func TestServe_a_deleted_webhook_does_not_come_back_from_its_file(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	operator := g.sign("ops", "operator")
	g.restart("--policy", g.in("policy.yaml"), "--webhooks", g.in("webhooks"))
	onlyPolicy := t.TempDir()
	saveFile(t, filepath.Join(onlyPolicy, "policy.yaml"), readFile(t, g.in("policy.yaml")))
	g.says(operator, "^The webhook results has no file[^\n]*\n$", "apply", onlyPolicy)
	g.says(operator, "", "webhook", "delete", "results")
	g.restart()
	g.says(operator, "the webhook results was deleted, so this node ignores", "cluster", "status")
	g.says(operator, "^not_found", "webhook", "list", "results")
	g.says(operator, "Applied the webhook results", "apply", g.dir, "--yes")

	g.restart("--admin", freeAddr(t))
	g.says(operator, "^not_found: there is no such route.*--admin", "apply", g.dir, "--dry-run")
}
