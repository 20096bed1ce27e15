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
	code, out, errs := runWithInput(t.Context(), "", "lock", "r", "job", "--server", g.url(), "--token", backend, "--",
		binary, "put", "r", "k", "1", "--server", g.url(), "--token", g.sign("app", "guest"))
	if code != 1 || !strings.Contains(errs, "give the job the same token") {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
}
