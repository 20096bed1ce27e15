package sim

import (
	"testing"

	"conclave/internal/tier"
)

// fullStorm returns a compact storm in a cluster that is full most of the time. Every other one is also an upgrade.
func fullStorm(seed uint64) (Storm, Options) {
	s, opts := CompactStorm(seed)
	if !s.Upgrades && seed%2 == 0 {
		s, opts = WithUpgrade(s, opts)
	}
	s.fills, s.Roles = true, []string{"teller"}
	return s, opts
}

func TestG9_StormsInAFullCluster_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	for _, seed := range seeds(t, 4) {
		s, opts := fullStorm(seed)
		_, wrong := Trial(t, s, opts)
		report(t, s, opts, wrong)
	}
}
