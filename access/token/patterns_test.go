package token

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"conclave/access"
)

func TestIdentity_PatternsMatchWhatItCovers(t *testing.T) {
	patterns := rapid.SliceOfN(rapid.StringMatching(`[ab!]{1,2}|[ab!]{0,2}\*`), 0, 5)
	rapid.Check(t, func(t *rapid.T) {
		id := &Identity{rooms: patterns.Draw(t, "rooms"), bounds: patterns.Draw(t, "bounds")}
		rooms := rapid.SliceOfNDistinct(rapid.StringMatching(`[ab!]{1,3}`), 1, 20, rapid.ID).Draw(t, "names")
		slices.Sort(rooms)
		var got []string
		for _, pattern := range id.Patterns() {
			for _, room := range rooms {
				if access.Fits(pattern, room) {
					got = append(got, room)
				}
			}
		}
		if want := slices.DeleteFunc(rooms, func(room string) bool { return !id.Covers(room) }); !slices.Equal(got, want) {
			t.Fatalf("%v match %v, want %v", id.Patterns(), got, want)
		}
	})
}
