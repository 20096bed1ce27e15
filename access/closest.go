package access

import (
	"fmt"
	"slices"
)

// ClosestRule tells a developer which rule comes closest to a request that none matches, and why it does not match. It
// returns "" if the role has no rule for the action. The result reveals the policy, so the caller must not see it.
func (p *Policy) ClosestRule(who Who, do Action, store, name string) (why string) {
	longest := -1
	for _, r := range p.rulesFor(who.Role, do) {
		common := r.name.commonPrefix(&who, name)
		if common <= longest {
			continue
		}
		longest = common
		switch missing := r.missingVariable(&who); {
		case missing != "" && who.value(missing) != "":
			why = fmt.Sprintf(`uses $%s, whose value has a "/" or a "*"`, missing)
		case missing != "":
			why = fmt.Sprintf("uses $%s, which this caller does not have", missing)
		case r.name.fits(&who, name):
			why = "is for the store " + quote(r.store.filled(&who))
		default:
			why = "matches only " + quote(r.name.filled(&who))
		}
		why = "the closest is " + r.line + ", but it " + why
	}
	return why
}

// commonPrefix returns how many bytes at the start of a name match the pattern.
func (p *pattern) commonPrefix(who *Who, name string) (n int) {
	if p.fits(who, name) {
		return len(name) + 1
	}
	text, ok := p.fill(who)
	if !ok {
		text, _ = p.start()
	}
	for n < min(len(text), len(name)) && text[n] == name[n] {
		n++
	}
	return n
}

// missingVariable returns a variable because of which the rule never matches for this caller, or "" if there is none.
func (r *rule) missingVariable(who *Who) string {
	if who.User == "" && (r.every > 0 || r.own) {
		return "user"
	}
	parts := slices.Concat(r.name.parts, r.store.parts)
	for _, c := range r.while {
		if c.variable != "" && who.value(c.variable) == "" {
			return c.variable
		}
		parts = append(parts, c.key.parts...)
	}
	for _, part := range parts {
		if part.variable != "" && !isSegment(who.value(part.variable)) {
			return part.variable
		}
	}
	return ""
}
