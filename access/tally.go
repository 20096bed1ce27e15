package access

import (
	"encoding/json"
	"strconv"
)

// maxMinChanges bounds min_changes.
const maxMinChanges = 100_000

// MaxTallyValueBytes is the length up to which a tally lists a value. Longer ones count as "other".
const MaxTallyValueBytes = 256

// TallyMinimums returns the min_changes of each line that allows a caller to see the tally of the keys under a prefix,
// 0 for a line without one. A line allows only the exact prefix that it names: the tally of a longer one could be that
// of a single key. The right to read all of these keys is not considered.
func (p *Policy) TallyMinimums(who Who, store, prefix string, state State) (minimums []int) {
	for i, rules := 0, p.rulesFor(who.Role, Tally); i < len(rules); i++ {
		if rules[i].allows(&who, store, prefix, state) {
			minimums = append(minimums, rules[i].minChanges)
		}
	}
	return minimums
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

func parseMinChanges(at string, do Action, n node) (int, error) {
	if do != Tally {
		return 0, errorAt(at, "%s takes no min_changes; only tally does", do)
	}
	text, _ := n.token.(json.Number)
	count, err := strconv.Atoi(string(text))
	if err != nil || count < 2 || count > maxMinChanges {
		return 0, errorAt(at, "want a whole number from 2 to %d", maxMinChanges)
	}
	return count, nil
}
