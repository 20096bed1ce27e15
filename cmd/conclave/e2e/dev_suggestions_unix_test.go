//go:build unix

package e2e

import (
	"os/exec"
	"testing"
)

func TestDev_SuggestedCommandsWorkAsPrinted(t *testing.T) {
	run := func(t *testing.T, script string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), "sh", "-ec", script, binary).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", script, err, out)
		}
	}
	t.Run("without tokens", func(t *testing.T) {
		d := startDev(t)
		run(t, `"$0" `+d.expect(`(put demo .*)`)[1])
		d.expect(`serve --id n4 --auth none `)
	})
	t.Run("with tokens", func(t *testing.T) {
		d := startDev(t, "--auth")
		run(t, d.expect(`export CONCLAVE_SERVER=.*`)[0]+"; CONCLAVE_TOKEN="+d.expect(`export ADA=(.*)`)[1]+
			` "$0" `+d.expect(`(put demo .*)`)[1])
	})
}
