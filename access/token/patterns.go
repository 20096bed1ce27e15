package token

import (
	"cmp"
	"slices"
	"strings"

	"conclave/access"
)

// Patterns returns the rooms that the token covers, as exact names and as prefixes followed by "*". No room matches
// two of them, and they are sorted like the rooms that they match.
func (id *Identity) Patterns() []string {
	var both []string // of a pattern of the token and one of its key, the narrower one
	for _, room := range id.rooms {
		for _, bound := range id.bounds {
			if includes(bound, room) {
				both = append(both, room)
			} else if includes(room, bound) {
				both = append(both, bound)
			}
		}
	}
	slices.SortFunc(both, func(a, b string) int { // a prefix comes before everything that it includes
		return cmp.Or(strings.Compare(strings.TrimSuffix(a, "*"), strings.TrimSuffix(b, "*")), len(b)-len(a))
	})
	var distinct []string
	for _, pattern := range both {
		if len(distinct) == 0 || !includes(distinct[len(distinct)-1], pattern) {
			distinct = append(distinct, pattern)
		}
	}
	return distinct
}

// includes reports whether every room that matches narrow also matches wide.
func includes(wide, narrow string) bool {
	start, isPrefix := strings.CutSuffix(narrow, "*")
	return access.Fits(wide, start) && (!isPrefix || strings.HasSuffix(wide, "*"))
}
