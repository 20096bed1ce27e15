package access

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

const maxMaxKeys = 1000

// The members of a line that can refuse a request although the line matches its name and its conditions hold.
const (
	MemberExists  = "exists"
	MemberValue   = "value"
	MemberMaxKeys = "max_keys"
	MemberEvery   = "every"
	MemberOwn     = "own"

	MemberMaxTotal = "max_total"
	MemberMaxTTL   = "max_ttl"
	MemberStep     = "step"
)

// Keys is a State that also knows which entries exist. With any other State, a line with "exists" allows no write.
type Keys interface {
	State
	// Exists reports whether the store had this key before the request.
	Exists(store, key string) bool
}

// Verdict is what the lines of a policy say about a request.
type Verdict struct {
	// Line allows the request if Member is "". Otherwise it is the line that came closest. It is "" if no line matches.
	Line string
	// Member is the member of Line that refuses. It does not depend on the order of lines.
	Member string
}

// OK reports whether a line allows the request.
func (v Verdict) OK() bool { return v.Line != "" && v.Member == "" }

// ChecksWrites reports whether a write can be refused although May allows it.
func (p *Policy) ChecksWrites() bool {
	return p != nil && (p.claimOrValue != "" || p.hasExists || p.quotaRule != "")
}

// JudgeWrite is LineToStore, and also tells why it refuses. It does not count keys: see KeyLimits.
func (p *Policy) JudgeWrite(who Who, do Action, store, key string, data []byte, state State) (v Verdict) {
	given := lazyValue{data: data}
	for i, rules := 0, p.rulesFor(who.Role, do); i < len(rules); i++ {
		switch r := &rules[i]; {
		case !r.allows(&who, store, key, state):
		case !r.counterpartExists(&who, store, key, state):
			v = cmp.Or(v, Verdict{r.line, MemberExists})
		case !given.fits(&who, r.value, state):
			if v.Member != MemberValue && v.Member != MemberStep {
				v = Verdict{r.line, MemberValue}
			}
		case p.allowsStep(r, &who, store, key, &given, state):
			return Verdict{Line: r.line}
		case v.Member != MemberStep:
			v = Verdict{r.line, MemberStep}
		}
	}
	return v
}

// KeyLimit has the max_keys, max_total and max_ttl of a line, for one caller. Each is 0 if the line lacks it.
type KeyLimit struct {
	Prefix string
	Most   int
	Line   string

	Claims      bool // Most counts only the user's own claims under Prefix
	TotalPrefix string
	Total       int
	TTL         int64 // ms
}

// LimitsKeys reports whether any line may have max_keys or max_total.
func (p *Policy) LimitsKeys() bool { return p != nil && (p.hasMaxKeys || p.quotaRule != "") }

// KeyLimits returns the limits of the lines that allow a caller to create an entry. One of them must hold afterwards.
// There are none if one of these lines has neither max_keys nor max_total. They are sorted, the highest first, so that
// nothing depends on the order of lines.
func (p *Policy) KeyLimits(who Who, store, key string, data []byte, state State) (limits []KeyLimit) {
	given := lazyValue{data: data}
	for i, rules := 0, p.rulesFor(who.Role, Create); i < len(rules); i++ {
		r := &rules[i]
		if !r.allowsValue(&who, store, key, &given, state) || !p.allowsStep(r, &who, store, key, &given, state) {
			continue
		}
		if r.maxKeys == 0 && r.maxTotal == 0 {
			return nil
		}
		limits = append(limits, r.keyLimit(&who, key))
	}
	sortLimits(limits)
	return limits
}

// allowsValue reports whether a line allows a write, apart from its step and its limits.
func (r *rule) allowsValue(who *Who, store, key string, given *lazyValue, state State) bool {
	return r.allows(who, store, key, state) && r.counterpartExists(who, store, key, state) &&
		given.fits(who, r.value, state)
}

// counterpartExists checks the member "exists" for a key that matches the rule.
func (r *rule) counterpartExists(who *Who, store, key string, state State) bool {
	if r.exists == nil {
		return true
	}
	keys, knows := state.(Keys)
	prefix, ok := r.exists.fill(who)
	return knows && ok && keys.Exists(store, prefix+key[r.name.length(who):])
}

// length returns how many bytes of a matching name come before what the "*" matches.
func (p *pattern) length(who *Who) (n int) {
	for _, part := range p.parts {
		if n += len(part.text); part.variable != "" {
			n += len(who.value(part.variable))
		}
	}
	return n
}

// lazyValue is compact JSON that is read when the first line asks for it. Nil data stands for every value.
type lazyValue struct {
	data []byte
	read *value

	step       *value // its difference from the old value; nil if it has none
	stepKnown  bool
	isFreeStep bool // every line with "step" allows it
}

func (v *lazyValue) value() *value {
	if v.read == nil {
		v.read = new(readValue(v.data))
	}
	return v.read
}

// fits reports whether a rule, which may be nil, allows the value.
func (v *lazyValue) fits(who *Who, r *valueRule, state State) bool {
	if r == nil || v.data == nil {
		return r == nil
	}
	c := valueCheck{who: *who, state: state}
	return c.allows(r, v.value(), v.data)
}

func parseExists(at string, do Action, n node) (*pattern, error) {
	if do != Create && do != Change && do != Claim {
		return nil, errorAt(at, "%s takes no exists; create, change, write and claim do", do)
	}
	text, _ := n.token.(string)
	if !strings.HasSuffix(text, "*") {
		return nil, errorAt(at, `want a prefix followed by "*", such as "q/*"; for one key, use while`)
	}
	p, err := patternAt(at, text)
	return &p, err
}

func parseCount(at, member string, do Action, n node, most int) (int, error) {
	if do != Create && do != Claim {
		return 0, errorAt(at, "%s takes no %s; create, write and claim do", do, member)
	}
	text, _ := n.token.(json.Number)
	count, err := strconv.Atoi(string(text))
	if err != nil || count < 1 || count > most {
		return 0, errorAt(at, "want a whole number from 1 to %d", most)
	}
	return count, nil
}

// checkPrefix checks that a line with exists or max_keys is about one prefix of one store.
func (r *rule) checkPrefix() error {
	member := MemberMaxKeys
	switch {
	case r.exists != nil:
		member = MemberExists
	case r.maxKeys == 0:
		return nil
	}
	switch at := join(r.line, member); {
	case !r.name.prefix:
		return errorAt(at, `needs a key that ends with "*", such as "up/$user/*"`)
	case r.store.prefix:
		return errorAt(at, `needs one store, without "*"`)
	}
	return nil
}

// LineWith returns the first of LinesWith, or "" if there is none.
func (p *Policy) LineWith(member string, who Who, do Action, store, name string, state State) string {
	return cmp.Or(p.LinesWith(member, who, do, store, name, state)...)
}

// LinesWith returns the lines that match a request, whose conditions hold, and that have a member.
func (p *Policy) LinesWith(member string, who Who, do Action, store, name string, state State) (lines []string) {
	if do.subject() == aboutTopic {
		store = defaultStore
	}
	for i, rules := 0, p.rulesFor(who.Role, do); i < len(rules); i++ {
		if r := &rules[i]; slices.Contains(r.limits(do), member) && r.allows(&who, store, name, state) {
			lines = append(lines, r.line)
		}
	}
	return lines
}
