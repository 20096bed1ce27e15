//go:build broken

package stack

import (
	"slices"
	"strings"
	"testing"

	"conclave/internal/defect"
)

// TestBroken undoes the fixes of two real bugs, and expects the right checker to notice each.
func TestBroken(t *testing.T) {
	for _, test := range []struct {
		name   string
		defect *bool
		wants  string
	}{
		{"presence for new peers", &defect.PresenceSkipsNewPeers, "has as the presence of"},
		{"the second chance of an expired peer", &defect.ExpiryIsFinal, "visit in the lobby: not_found"},
	} {
		t.Run(test.name, func(t *testing.T) {
			*test.defect = true
			defer func() { *test.defect = false }()
			const most = 1000
			for seed := range uint64(most) {
				s, opts := Storm(seed + 1)
				_, wrong := Trial(t, s, opts)
				i := slices.IndexFunc(wrong, func(err error) bool { return strings.Contains(err.Error(), test.wants) })
				if i >= 0 {
					t.Logf("caught without %s, by seed %d: %v", test.name, seed+1, wrong[i])
					return
				}
			}
			t.Errorf("%d seeds, and nobody complained of %q", most, test.wants)
		})
	}
}
