package access

import (
	"maps"
	"reflect"
	"slices"
	"strings"
)

// limitWarnings finds limits that a user can get round, and lines that tell more than they seem to.
func (p *Policy) limitWarnings() (all []Error) {
	warn := func(r *rule, problem string) {
		if w := (Error{r.line, problem}); !slices.Contains(all, w) { // write is several actions
			all = append(all, w)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.roles)) {
		role := p.roles[name]
		for _, do := range [...]Action{Create, Change, Claim, Send, DeleteMessage, Tally} {
			for i := range role.rules[do] {
				r := &role.rules[do][i]
				if do == Claim && !r.isQuota(do) {
					continue
				}
				if r.step != nil && role.lineToRead(&r.store, &r.name) == "" {
					warn(r, "step allows only keys that the role may read, and it may not read all of these")
				}
				if r.maxKeys > 0 && (r.name.has("peer") || r.store.has("peer")) {
					warn(r, "max_keys limits each peer, and a user can join as many peers; use $user")
				}
				if r.exists != nil && role.lineToRead(&r.store, r.exists) == "" {
					warn(r, "exists tells this role which keys there are, although it may not read them all")
				}
				if member, by := role.cancelled(do, r); member != "" {
					warn(r, "its "+member+" has no effect, because "+by+" allows the same without it")
				}
				if by := p.lineToForgeChanges(r); by != "" {
					warn(r, "min_changes hides nothing, because "+by+" lets one user make all the changes; use min_users")
				}
			}
		}
	}
	return all
}

// lineToRead returns the line by which the role may read all keys that match a pattern, "" if there is none.
func (r *role) lineToRead(store, keys *pattern) string {
	for i := range r.rules[Read] {
		if read := &r.rules[Read][i]; read.covers(store, keys) {
			return read.line
		}
	}
	return ""
}

// cancelled returns a limit of a line, and a wider line of the role that always allows the same without it.
func (r *role) cancelled(do Action, narrow *rule) (member, line string) {
	if gates := narrow.limits(do); do == Tally && gates != nil {
		if line := r.lineToRead(&narrow.store, &pattern{narrow.name.parts, true}); line != "" {
			return gates[0], line
		}
	}
	others := r.rules[do]
	if do == Claim && r.rules[Delete] != nil { // together, these allow more than a claim
		others = slices.Concat(others, r.rules[Create])
	}
	for i := range others {
		wide := &others[i]
		if wide.while != nil || wide.exists != nil && !reflect.DeepEqual(wide.exists, narrow.exists) ||
			wide.value != nil && !reflect.DeepEqual(wide.value, narrow.value) ||
			wide.byItem != narrow.byItem || !wide.covers(&narrow.store, &narrow.name) {
			continue
		}
		has, wanted := wide.limits(do), narrow.limits(do)
		if slices.ContainsFunc(has, func(member string) bool { return !slices.Contains(wanted, member) }) {
			continue // each line allows something that the other does not
		}
		for _, member := range wanted {
			if !slices.Contains(has, member) {
				return member, wide.line
			}
		}
	}
	return "", ""
}

// limits returns the names of the members that restrict an action, besides patterns and conditions.
func (r *rule) limits(do Action) (members []string) {
	for _, m := range [...]struct {
		name string
		set  bool
	}{
		{MemberMaxKeys, r.maxKeys > 0 && (do == Create || do == Claim)},
		{MemberMaxTotal, r.maxTotal > 0 && (do == Create || do == Claim)},
		{MemberMaxTTL, r.maxTTL > 0},
		{MemberStep, r.step != nil},
		{MemberExists, r.exists != nil},
		{MemberEvery, r.every > 0},
		{MemberOwn, r.own},
		{"min_users", r.minUsers > 0},
		{"min_changes", r.minChanges > 0},
		{MemberValue, r.value != nil},
	} {
		if m.set {
			members = append(members, m.name)
		}
	}
	return members
}

// lineToForgeChanges returns a line by which one user can make many changes under the prefix of a tally with
// min_changes, "" if there is none. Roles that may read these keys learn nothing from that.
func (p *Policy) lineToForgeChanges(tally *rule) string {
	if tally.minChanges == 0 {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(p.roles)) {
		role := p.roles[name]
		if role.lineToRead(&tally.store, &pattern{tally.name.parts, true}) != "" {
			continue
		}
		for _, do := range [...]Action{Create, Change, Delete, Claim} {
			for i := range role.rules[do] {
				r := &role.rules[do][i]
				once := do == Create && r.name.has("user") && !r.name.has("peer") && (!r.name.prefix || r.maxKeys == 1)
				if !once && (r.everywhere || r.overlaps(tally)) {
					return r.line
				}
			}
		}
	}
	return ""
}

// LineToWrite returns a line by which a role without "all" may write a key that matches a plain pattern, "" if there is
// none. No stores stand for all. It errs towards finding one, so it is only good for a warning.
func (p *Policy) LineToWrite(stores []string, keys string) string {
	if p == nil {
		p = defaultPolicy
	}
	text, prefix := strings.CutSuffix(keys, "*")
	wanted := &pattern{[]part{{text: text}}, prefix}
	for _, name := range slices.Sorted(maps.Keys(p.roles)) {
		role := p.roles[name]
		for _, r := range slices.Concat(role.rules[Create], role.rules[Change], role.rules[Delete], role.rules[Claim]) {
			inStore := len(stores) == 0 || slices.ContainsFunc(stores, func(store string) bool {
				return r.store.overlaps(&pattern{parts: []part{{text: store}}})
			})
			if !role.all && (r.everywhere || inStore && r.name.overlaps(wanted)) {
				return r.line
			}
		}
	}
	return ""
}

// covers reports whether the rule matches all names that the patterns match, for the same caller.
func (r *rule) covers(store, name *pattern) bool {
	return r.everywhere || r.store.covers(store) && r.name.covers(name)
}

func (p *pattern) covers(other *pattern) bool {
	if p.prefix {
		return strings.HasPrefix(other.text(), p.text())
	}
	return !other.prefix && p.text() == other.text()
}

// text returns the pattern as it was written, without its "*".
func (p *pattern) text() string {
	var b strings.Builder
	for _, part := range p.parts {
		if b.WriteString(part.text); part.variable != "" {
			b.WriteString("$" + part.variable)
		}
	}
	return b.String()
}
