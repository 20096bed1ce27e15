package e2e

import (
	"strings"
	"testing"
)

func TestLock_a_job_with_another_users_token_is_told_so(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	saveFile(t, g.in("policy.yaml"), "roles: {guest: {read: true, write: true, lock: true}}")
	g.restart("--policy", g.in("policy.yaml"))
	backend := g.sign("app", "server")
	g.says(backend, "session", "room", "open", "r", "--lasting")
	// In this process, lock would reap the children of other tests.
	for room, want := range map[string]string{"r": "give the job the same token", "other": "forbidden: "} {
		out, code := g.shell(binary,
			"conclave lock r job --token "+backend+" -- conclave put "+room+" k 1 --token "+g.sign("app", "guest"))
		if code != 1 || !strings.Contains(out, want) || !strings.Contains(out, "unset CONCLAVE_LOCK_HELD") {
			t.Errorf("a write to %s: exit code %d:\n%s", room, code, out)
		}
	}
}
