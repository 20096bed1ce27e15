package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave/internal/tier"
)

func TestApply_policy_and_webhooks_from_files(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	secret, url, _ := webhookReceiver(t)
	for name, text := range map[string]string{
		"app.secret": strings.Repeat("s", 32), "hook.secret": secret,
		"keys.yaml": "keys: [{id: app, secret_file: app.secret, roles: [operator]}, " +
			"{id: hook, secret_file: hook.secret}]",
		"policy.yaml":           "roles: {guest: {read: true, join: true}}",
		"webhooks/results.yaml": "key: hook\nevents: [session.ended, session.started]\nurl: " + url + "?token=hidden",
	} {
		saveFile(t, in(name), text)
	}
	c := prepareCluster(t, 2)
	c.nodes[0].args = append(c.nodes[0].args, "--bootstrap-expect", "1")
	c.nodes[1].args = append(c.nodes[1].args, "--join", c.nodes[0].peer, "--policy", in("policy.yaml"),
		"--webhooks", in("webhooks"))
	start := func(n *testNode) {
		n.args = append(n.args, "--auth", "jwt", "--keys", in("keys.yaml"), "--timeout", "300ms")
		n.start()
		eventually(t, n.id+" is ready", func() bool { return strings.Contains(n.log.String()[n.began:], " ready\n") })
	}
	var token strings.Builder
	run(t.Context(), []string{
		"token", "new", "--keys", in("keys.yaml"), "--key", "app", "--user", "eve", "--role",
		"operator",
	}, nil, &token, os.Stderr)
	prints := func(want string, wantCode int, args ...string) func() bool {
		return func() bool {
			out, errs, code := c.conclave(c.urls(0)[:1], append(args, "--token", strings.TrimSpace(token.String()))...)
			t.Logf("%v: %d\n%s%s", args, code, out, errs)
			return code == wantCode && regexp.MustCompile(want).MatchString(out+errs) &&
				!strings.Contains(out, "hidden")
		}
	}
	must := func(want string, wantCode int, args ...string) {
		t.Helper()
		if !prints(want, wantCode, args...)() {
			t.Fatalf("want exit code %d and %s", wantCode, want)
		}
	}

	start(c.nodes[0])
	start(c.nodes[1])
	must("already matches", 0, "apply", dir)
	noWarning := prints(`"members":\[.*\](,"upgrade":{.*})?}\n$`, 0, "cluster", "status", "--json")
	eventually(t, "there is no warning", noWarning)

	saveFile(t, in("policy.yaml"), "roles: {guest: {read: start/*, join: true}}")
	saveFile(t, in("webhooks/results.yaml"), "key: hook\nurl: "+url+"?token=hidden2")
	c.nodes[1].stop()
	start(c.nodes[1])
	eventually(t, "another node shows the difference",
		prints("n2: the webhook results", 0, "cluster", "status"))
	eventually(t, "the start applies the changed policy", prints(`start/\*`, 0, "policy", "get"))
	saveFile(t, in("policy.yaml"), "roles: {guest: {read: public/*, join: true}}")
	const diff = `(?s)\n\+.*public/\*.*\n-- session.started.*another query`
	must(diff, 0, "apply", dir, "--dry-run")
	must(diff+".*nothing was changed", 2, "apply", dir)
	must(diff+".*Applied the policy.\nApplied the webhook results.", 0, "apply", dir, "--yes")
	must("already matches", 0, "apply", dir)
	eventually(t, "the difference is gone", noWarning)

	saveFile(t, in("webhooks/results.yaml"), "key: missing\nurl: "+url)
	must(`(?m)^bad_request: .*results\.yaml: .*"missing"`, 1, "apply", dir, "--yes")
	must("has neither policy.yaml nor webhooks/", 2, "apply", t.TempDir())
	saveFile(t, in("policy.yaml"), "roles: {guest: {raed: true}}")
	must("policy.yaml.*raed", 2, "apply", dir, "--yes")
	c.nodes[1].stop()
	c.nodes[1].start()
	if code := c.nodes[1].wait(); code != 2 {
		t.Errorf("with an invalid policy, the node exits with %d, want 2", code)
	}
}
