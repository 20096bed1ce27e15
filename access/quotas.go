package access

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

const (
	maxMaxTotal = 1_000_000
	maxMaxTTL   = 24 * 3600 // seconds
)

// Numbers is a State that also knows values. With any other State, a line with "step" allows no write.
type Numbers interface {
	State
	// Value returns the compact JSON that a key had before the request, nil if it was absent.
	Value(store, key string) []byte
	// AllowsTies reports whether every line with "step" allows writing the number that a key has. Old log entries do.
	AllowsTies() bool
}

// QuotaRule returns the first line that needs the feature "quota_rules", "" if there is none. Older releases refuse it.
func (p *Policy) QuotaRule() (line string) {
	if p == nil {
		return ""
	}
	return p.quotaRule
}

// isQuota reports whether a line for this action has a member that came with the feature "quota_rules".
func (r *rule) isQuota(do Action) bool {
	return r.maxTotal > 0 || r.maxTTL > 0 || r.step != nil || r.value.isBounded() ||
		do == Claim && (r.maxKeys > 0 || r.exists != nil)
}

// allowsStep checks the member "step". It needs the right to read, because the verdict tells the old value.
func (p *Policy) allowsStep(r *rule, who *Who, store, key string, given *lazyValue, state State) bool {
	if r.step == nil {
		return true
	}
	if !given.stepKnown {
		given.stepKnown = true
		if numbers, knows := state.(Numbers); knows && given.data != nil && p.May(*who, Read, store, key, nil) {
			before := numbers.Value(store, key)
			given.step = difference(before, given.value())
			// To create a key with 0, as an app's defaults do, takes nothing from an earlier author.
			given.isFreeStep = given.step != nil && given.step.text == "0" && (before == nil || numbers.AllowsTies())
		}
	}
	return given.step != nil && (given.isFreeStep || r.step.violated(who, given.step) == "")
}

// HasSteps reports whether any line has the member "step".
func (p *Policy) HasSteps() bool { return p != nil && p.hasSteps }

// LimitsOfCreation returns the limits of all lines that allow a request to create an entry with the value first, and to
// leave it with the value last. It is empty if there is no such line, and sorted like KeyLimits.
func (p *Policy) LimitsOfCreation(who Who, store, key string, first, last []byte, state State) []KeyLimit {
	given, result := lazyValue{data: first}, lazyValue{data: last}
	return p.limitsOf(&who, Create, key, func(r *rule) bool {
		return r.allowsValue(&who, store, key, &given, state) && p.allowsStep(r, &who, store, key, &result, state)
	})
}

// LimitsOfSomeValue returns the limits of all lines that allow a caller to create or claim a key with a suitable value.
func (p *Policy) LimitsOfSomeValue(who Who, do Action, store, key string, state State) []KeyLimit {
	return p.limitsOf(&who, do, key, func(r *rule) bool {
		return r.allows(&who, store, key, state) && r.counterpartExists(&who, store, key, state)
	})
}

// ClaimLimits returns the limits of all lines that allow a caller to claim a key with this value, sorted like KeyLimits.
func (p *Policy) ClaimLimits(who Who, store, key string, data []byte, state State) (limits []KeyLimit) {
	given := lazyValue{data: data}
	return p.limitsOf(&who, Claim, key, func(r *rule) bool { return r.allowsValue(&who, store, key, &given, state) })
}

func (p *Policy) limitsOf(who *Who, do Action, key string, allows func(*rule) bool) (limits []KeyLimit) {
	for i, rules := 0, p.rulesFor(who.Role, do); i < len(rules); i++ {
		if r := &rules[i]; allows(r) {
			limit := r.keyLimit(who, key)
			limit.Claims = do == Claim
			limits = append(limits, limit)
		}
	}
	sortLimits(limits)
	return limits
}

// keyLimit returns the limits of a line that matches a key.
func (r *rule) keyLimit(who *Who, key string) KeyLimit {
	limit := KeyLimit{Most: r.maxKeys, Line: r.line, Total: r.maxTotal, TTL: r.maxTTL}
	if !r.everywhere {
		limit.Prefix = key[:r.name.length(who)]
		limit.TotalPrefix, _ = r.name.start()
	}
	return limit
}

// sortLimits puts the highest max_keys first, so that nothing depends on the order of lines.
func sortLimits(limits []KeyLimit) {
	slices.SortFunc(limits, func(a, b KeyLimit) int {
		return cmp.Or(cmp.Compare(cmp.Or(b.Most, math.MaxInt), cmp.Or(a.Most, math.MaxInt)),
			strings.Compare(a.Prefix, b.Prefix), b.Total-a.Total, strings.Compare(a.Line, b.Line))
	})
}

func parseMaxTTL(at string, do Action, n node) (ms int64, err error) {
	if do != Claim {
		return 0, errorAt(at, "%s takes no max_ttl; only claim does", do)
	}
	if ms, ok := n.duration(maxMaxTTL); ok {
		return ms, nil
	}
	return 0, errorAt(at, "want whole seconds, minutes or hours from 1s to 24h, such as 10m")
}

// checkTotal checks that a line with max_total is about several keys of one store.
func (r *rule) checkTotal() error {
	_, open := r.name.start()
	switch at := join(r.line, MemberMaxTotal); {
	case r.maxTotal == 0:
	case !open:
		return errorAt(at, `needs a key with a variable or "*", such as "ticket/$user"`)
	case r.store.prefix:
		return errorAt(at, `needs one store, without "*"`)
	}
	return nil
}
