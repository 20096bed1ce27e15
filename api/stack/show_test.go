package stack

import (
	"slices"
	"testing"
)

// The checker of the show says something only if the fans of a few storms run into every rule.
func TestShow_FansRunIntoEveryRule(t *testing.T) {
	missing := []string{"max_keys", "exists", "every", "value", "own", "stores"}
	notices, tallies, olderPages, longChats := 0, 0, 0, 0
	for seed := uint64(1); len(missing) > 0 || min(notices, tallies, olderPages, longChats) == 0; seed++ {
		if seed > 20 {
			t.Fatalf("%d notices, %d tallies, %d pages, %d chats, and no refusal by %v", notices, tallies, olderPages, longChats, missing)
		}
		rec := runSeed(t, seed)
		missing = slices.DeleteFunc(missing, func(why string) bool { return slices.Contains(rec.show.refusals, why) })
		notices, tallies = notices+len(rec.show.notices), tallies+len(rec.show.tallies)
		olderPages += len(slices.DeleteFunc(rec.show.pages, func(p page) bool { return p.before == "end" }))
		longChats += len(slices.DeleteFunc(rec.show.chats, func(c chat) bool { return len(c.ids) <= chatPage }))
	}
}
