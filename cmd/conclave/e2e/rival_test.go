package e2e

import (
	"errors"
	"strings"
	"testing"

	"conclave/client"
	"conclave/conclavetest"
	"conclave/internal/tier"
)

func TestCommands_ReportARivalBetweenTheirRequests(t *testing.T) {
	t.Parallel()
	cfg, dir := conclavetest.Start(t), t.TempDir()
	backup, _ := outdatedBackup(t, cfg, fileOf("large", 201, "1"))
	saveFile(t, dir+"/policy.yaml", "roles: {guest: {read: true}}")
	saveFile(t, dir+"/other.yaml", "roles: {guest: {join: true}}")
	runAt := func(server, line string) string {
		out, _ := inProcess(t, append(strings.Fields(line), "--server", server)...)
		return out
	}
	for _, c := range []struct{ setup, command, method, path, rival, want, then, shows string }{
		{
			"room end r", "snapshot restore " + backup + " r", "PUT", "/r", "put r hits 1 --open 5m", "--replace",
			"room show r", "linger",
		},
		{"room end r", `room open r --stores {"s":{"a":1}}`, "PUT", "/r", "put r hits 1 --open 5m", "not --stores", "get r hits", "value"},
		{"put r k 1 --open 5m", "room export r", "GET", "/socket", "room open r --profile large --raise", `"large"`, "get r k", "value"},
		{"put r k 1 --open 5m", "room export r", "GET", "/socket", "room end r", "no_session", "room show r", "no_session"},
		{
			"put r k 1 --open 5m", "apply --yes " + dir, "PUT", "/policy", "policy set " + dir + "/other.yaml", "conflict",
			"apply --dry-run " + dir, "join",
		},
	} {
		runAt(cfg.Servers[0], c.setup)
		proxy := beforeEach(t, cfg, c.method, c.path, func(int32) { t.Log(runAt(cfg.Servers[0], c.rival)) })
		out := runAt(proxy, c.command)
		after := runAt(cfg.Servers[0], c.then)
		if !strings.Contains(out, c.want) || !strings.Contains(after, c.shows) {
			t.Errorf("%s, beside %s: %s\nthen: %s", c.command, c.rival, out, after)
		}
	}
}

func TestApply_RefusesAWebhookThatHasChangedSinceTheComparison(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	g := prepareGuarded(t)
	operator := g.sign("ops", "operator")
	g.token = client.StaticToken(operator)
	g.restart()
	files, err := readDeclared([]string{g.dir}, t.Output())
	noError(t, err)
	h := g.http1()
	defer h.Close()
	changes, err := files.Compare(t.Context(), h)
	noError(t, err)
	g.says(operator, "only-this", "webhook", "set", files.Webhooks[0].Path, "--rooms", "only-this")
	if err := changes[len(changes)-1].Apply(t.Context()); !errors.Is(err, client.ErrConflict) {
		t.Errorf("got %v", err)
	}
}
