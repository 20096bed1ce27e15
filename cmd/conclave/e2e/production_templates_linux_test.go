package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"conclave/internal/tier"
)

func TestProduction_the_steps_of_each_template(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	script := "install_conclave\nexport LIVEKIT_API_KEY=APIkey LIVEKIT_API_SECRET=$(openssl rand -hex 32)\n"
	pages, _ := filepath.Glob("../../../sdk/templates/*/README.md")
	tested := 0
	for _, page := range pages {
		if !strings.Contains(readFile(t, page), "\n## In production\n") {
			continue
		}
		tested++
		name := filepath.Base(filepath.Dir(page))
		script += `cd "$WORK"; conclave new app-` + name + " --template " + name + "; cd app-" + name + "\n" +
			commandsUnder(t, page, "In production")[0] + `
cd "$WORK/app-` + name + `/rooms.example.com"
await public rooms.example.com /readyz
prints 'already matches' conclave apply
public rooms.example.com /v1/rooms/lobby -X PUT -H "Authorization: Bearer $(sign app server lobby)" --json '{}'
public rooms.example.com /v1/rooms/lobby/peers -H "Authorization: Bearer $(sign ada guest lobby)" \
  -H 'Origin: https://your.app' --json '{"ttl_ms":10000}'
systemctl stop conclave
rm -r /var/lib/conclave-server/{data,backups}
`
	}
	if tested < 2 {
		t.Fatalf("only %d templates have a section about production", tested)
	}
	inWorld(t, script)
}
