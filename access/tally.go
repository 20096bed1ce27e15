package access

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// maxMinChanges bounds min_changes and min_users.
const maxMinChanges = 100_000

// MaxTallyValueBytes is the length up to which a tally lists a value. Longer ones count as "other".
const MaxTallyValueBytes = 256

// TallyMinimums returns the min_changes of each line that allows a caller to see the tally of the keys under a prefix,
// 0 for a line without one. A line allows only the exact prefix that it names: the tally of a longer one could be that
// of a single key. The right to read all of these keys is not considered, nor are lines with "by" or
// "min_users": see TallyRights.
func (p *Policy) TallyMinimums(who Who, store, prefix string, state State) (minimums []int) {
	for _, right := range p.TallyRights(who, store, prefix, state) {
		if !right.ByItem && right.MinUsers == 0 {
			minimums = append(minimums, right.MinChanges)
		}
	}
	return minimums
}

// TallyRight is what one line allows a caller to see of a prefix. At most one of its minimums is set.
type TallyRight struct {
	ByItem     bool // the counts by item, and not those by value
	MinChanges int  // never with ByItem
	MinUsers   int
}

// TallyRights is like TallyMinimums, but returns all that each line says.
func (p *Policy) TallyRights(who Who, store, prefix string, state State) (rights []TallyRight) {
	for i, rules := 0, p.rulesFor(who.Role, Tally); i < len(rules); i++ {
		if r := &rules[i]; r.allows(&who, store, prefix, state) {
			rights = append(rights, TallyRight{r.byItem, r.minChanges, r.minUsers})
		}
	}
	return rights
}

// whyReadAll returns the line by which a caller may read every key under a prefix, and so may count them too.
func (p *Policy) whyReadAll(who Who, store, prefix string) (line string, ok bool) {
	for _, r := range p.rulesFor(who.Role, Read) {
		if (r.everywhere || r.name.prefix) && r.allows(&who, store, prefix, nil) {
			return r.line, true
		}
	}
	return "", false
}

// TallyLine returns the first line that has "tally", "" if there is none. Older programs refuse it.
func (p *Policy) TallyLine() string {
	if p == nil {
		return ""
	}
	return p.tallyLine
}

// exactPrefixes checks the rules of a tally, and makes each match only its prefix itself.
func exactPrefixes(rules []rule) error {
	for i := range rules {
		r := &rules[i]
		if r.everywhere || !r.name.prefix {
			return errorAt(r.line, `want the prefix that may be counted, followed by "*", such as "vote/*"`)
		}
		r.name.prefix = false
	}
	return nil
}

func parseMinimum(at, member string, do Action, n node) (int, error) {
	if do != Tally {
		return 0, errorAt(at, "%s takes no %s; only tally does", do, member)
	}
	text, _ := n.token.(json.Number)
	count, err := strconv.Atoi(string(text))
	if err != nil || count < 2 || count > maxMinChanges {
		return 0, errorAt(at, "want a whole number from 2 to %d", maxMinChanges)
	}
	return count, nil
}

func parseBy(at string, do Action, n node) (byItem bool, err error) {
	if do != Tally {
		return false, errorAt(at, "%s takes no by; only tally does", do)
	}
	if n.token != "item" {
		return false, errorAt(at, "want item; leave it out to count by value")
	}
	return true, nil
}

func (r *rule) checkGate() error {
	if r.byItem && r.minChanges > 0 {
		return errorAt(join(r.line, "min_changes"), "a tally by item takes only min_users")
	}
	return nil
}

// checkGates refuses min_changes and min_users for one prefix. They release results at different revisions, and the
// difference between two of those could be a single vote.
func (p *Policy) checkGates() error {
	if p.appRule == "" {
		return nil
	}
	gated := slices.DeleteFunc(p.lines(Tally), func(r *rule) bool { return r.minChanges == 0 && r.minUsers == 0 })
	prefixes := make([][]string, len(gated))
	for i, r := range gated {
		prefixes[i] = strings.Split(r.name.text(), "/")
	}
	for i, r := range gated {
		for j := 0; r.minUsers > 0 && j < len(gated); j++ {
			other := gated[j]
			if other.minChanges > 0 && slices.EqualFunc(prefixes[i], prefixes[j], maySame) && r.store.overlaps(&other.store) {
				return errorAt(join(r.line, "min_users"), "%s has min_changes, and one prefix cannot have both", other.line)
			}
		}
	}
	return nil
}

// maySame reports whether two segments of patterns can stand for the same text.
func maySame(a, b string) bool {
	return a == b || strings.HasPrefix(a, "$") || strings.HasPrefix(b, "$")
}
