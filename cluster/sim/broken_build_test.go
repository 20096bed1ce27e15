//go:build !broken

package sim

import (
	"os/exec"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// TestCheckers_CatchBrokenBuilds_NoRace builds Conclave without one guard after the other
// (fsm/defect.go) and has the checkers notice. That is a build of its own: nothing
// in this one can be switched off.
func TestCheckers_CatchBrokenBuilds_NoRace(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.NoRace(t)
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-tags=broken,nomsgpack", "-run=^TestBroken$", "-v")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	caught := 0
	for line := range strings.Lines(string(out)) {
		if _, what, ok := strings.Cut(line, "caught without "); ok {
			caught++
			t.Log(strings.TrimSpace(what))
		}
	}
	if caught != 20 {
		t.Errorf("%d of 20 defects were tried:\n%s", caught, out)
	}
}
