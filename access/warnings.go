package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// MaxTallyValues is how many different values a tally lists.
const MaxTallyValues = 64

// StandardSessionBytes is the session_bytes of the standard profile.
const StandardSessionBytes = 1 << 20

// Warnings returns the lines that are valid, but will not do what they seem to.
func (p *Policy) Warnings() []Error {
	return slices.Concat(p.keepWarnings(), p.tallyWarnings(), p.limitWarnings())
}

func (p *Policy) keepWarnings() (all []Error) {
	const shortMessage = KeptMessageBytes + 32 // with the names of its topic and its sender
	together := 0
	standard := p.profile == "" || p.profile == "standard" // only a node knows the sizes of other profiles
	for _, k := range p.keep {
		together += k.Messages
		bytes, why := StandardSessionBytes/KeptShare, "in a room of the standard profile; use the profile large"
		if k.Bytes > 0 && k.Bytes < k.Messages*shortMessage {
			bytes, why = k.Bytes, "within its bytes"
		} else if !standard {
			continue
		}
		if fit := bytes / shortMessage; fit < k.Messages {
			all = append(all, Error{
				Line:    join("keep", k.Topics),
				Problem: fmt.Sprintf("at most about %d of these %d messages are kept %s", fit, k.Messages, why),
			})
		}
	}
	if fit := StandardSessionBytes / KeptShare / shortMessage; standard && all == nil && fit < together {
		const problem = "at most about %d of the %d messages of all topics are kept in a room of the standard profile; " +
			"use the profile large"
		all = append(all, Error{Line: "keep", Problem: fmt.Sprintf(problem, fit, together)})
	}
	return all
}

// lines returns the rules of all roles for some actions, sorted by role.
func (p *Policy) lines(actions ...Action) (all []*rule) {
	for _, name := range slices.Sorted(maps.Keys(p.roles)) {
		for _, do := range actions {
			for i := range p.roles[name].rules[do] {
				all = append(all, &p.roles[name].rules[do][i])
			}
		}
	}
	return all
}

func (p *Policy) tallyWarnings() (all []Error) {
	tallies := p.lines(Tally)
	for _, r := range p.lines(Create, Change, Claim) {
		why := r.value.whyUncounted()
		if why == "" {
			continue
		}
		if i := slices.IndexFunc(tallies, r.overlaps); i >= 0 {
			all = append(all, Error{Line: r.line, Problem: why + ", which " + tallies[i].line + ` counts as "other"`})
		}
	}
	return slices.Compact(all) // write is two actions
}

// overlaps reports whether a key may match both the rule and the prefix of a tally.
func (r *rule) overlaps(tally *rule) bool {
	counted := pattern{parts: tally.name.parts, prefix: true}
	return r.store.overlaps(&tally.store) && r.name.overlaps(&counted)
}

// overlaps compares the texts before the first variables, so it may be true of patterns that share no name.
func (p *pattern) overlaps(other *pattern) bool {
	a, aOpen := p.start()
	b, bOpen := other.start()
	return a == b || aOpen && strings.HasPrefix(b, a) || bOpen && strings.HasPrefix(a, b)
}

// start returns the text with which all matching names begin, and whether more may follow.
func (p *pattern) start() (text string, open bool) {
	for _, part := range p.parts {
		if part.variable != "" {
			return text, true
		}
		text += part.text
	}
	return text, p.prefix
}

// whyUncounted says which of the values that the rule allows a tally does not list. r may be nil.
func (r *valueRule) whyUncounted() string {
	tooLong := fmt.Sprintf("allows values of more than %d bytes", MaxTallyValueBytes)
	switch {
	case r == nil:
	case r.longest > MaxTallyValueBytes:
		return tooLong
	case len(r.oneOf) > MaxTallyValues:
		return fmt.Sprintf("allows more than %d values, and the rarest are those", MaxTallyValues)
	case r.oneOf != nil, r.kind == typeNumber, r.kind == typeBoolean:
	case r.maxLength > 0 && r.maxLength*utf8.UTFMax <= MaxTallyValueBytes:
	case r.maxBytes == 0 || r.maxBytes > MaxTallyValueBytes+len(`""`):
		return tooLong
	}
	return ""
}
