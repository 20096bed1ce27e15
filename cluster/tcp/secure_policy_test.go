package tcp

import (
	"os"
	"os/exec"
	"testing"

	"conclave/internal/tier"
)

// crypto/tls reads GODEBUG once, so each policy needs a process of its own.
func TestProbes_WorkUnderEachPolicyForKeyExchanges(t *testing.T) {
	tier.Long(t)
	if os.Getenv("PROBE_UNDER_POLICY") != "" {
		a, b := newSecurePair(t)
		if _, _, err := a.Dial(t.Context(), b.addr(), 7, nil); err != nil {
			t.Fatal(err)
		}
		return
	}
	for _, policy := range []string{"tlskex=pq", "tlskex=no256ecc"} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "GODEBUG="+policy, "PROBE_UNDER_POLICY=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", policy, err, out)
		}
	}
}
