package access

import "encoding/json"

// Hint is the part of a rule that its caller may know. It allows at least what the rule allows.
type Hint struct {
	Store string                     `json:"store,omitempty"` // a pattern; "" is the default store
	Name  string                     `json:"name,omitempty"`  // a pattern of keys, topics or roles; "" matches all
	While map[string]json.RawMessage `json:"while,omitempty"`
}

// Hints returns the caller's rules by the names of their actions, with the variables filled in.
//
// A policy may hold secrets, such as the correct answer or a PIN that a user must enter. So a hint has no constraint on
// values, and no condition on a key that the caller may not read, or may write.
func (p *Policy) Hints(who Who) map[string][]Hint {
	hints := map[string][]Hint{}
	for do := Join; int(do) < actions; do++ {
		rules := p.rulesFor(who.Role, do)
		if who.Role == Server || who.Role == Operator || who.Opens && (do == Open || do == End) || p.Everywhere(who, do) {
			rules = []rule{{store: everything, name: everything}}
		}
		for i := range rules {
			if r := &rules[i]; r.missingVariable(&who) == "" {
				hints[do.String()] = append(hints[do.String()], p.hint(&who, do, r))
			}
		}
	}
	return hints
}

func (p *Policy) hint(who *Who, do Action, r *rule) (h Hint) {
	store, name := r.store.filled(who), r.name.filled(who)
	if do.subject() == aboutKey && store != defaultStore {
		h.Store = store
	}
	if name != "*" {
		h.Name = name
	}
	if r.store.prefix {
		return h // the caller's rights to a condition's key may differ from store to store
	}
	for _, c := range r.while {
		key := c.key.filled(who)
		if !p.mayOnlyRead(who, store, key) {
			continue
		}
		if h.While == nil {
			h.While = map[string]json.RawMessage{}
		}
		h.While[key] = c.value
		if c.variable != "" {
			h.While[key] = appendQuoted(nil, who.value(c.variable))
		}
	}
	return h
}

func (p *Policy) mayOnlyRead(who *Who, store, key string) bool {
	for _, do := range [...]Action{Create, Change, Delete, Claim} {
		if p.May(*who, do, store, key, Whatever) {
			return false
		}
	}
	return p.May(*who, Read, store, key, nil)
}

// filled returns the pattern with the caller's variables, and with its "*".
func (p *pattern) filled(who *Who) string {
	text, _ := p.fill(who)
	if p.prefix {
		return text + "*"
	}
	return text
}
