package access

import "bytes"

// ValueCost estimates the work of checking the fields and items of a value, as if every rule for its key or topic
// looked at all of them.
func (p *Policy) ValueCost(who Who, store, name string, data []byte, actions ...Action) int {
	most := 0
	for _, do := range actions {
		if do == Send {
			store = defaultStore
		}
		n, rules := 0, p.rulesFor(who.Role, do)
		for i := range rules {
			if r := &rules[i]; r.value.hasParts() && r.name.fits(&who, name) && r.store.fits(&who, store) {
				n++
			}
		}
		most = max(most, n)
	}
	if most == 0 {
		return 0
	}
	parts := 0
	for _, before := range []byte(",[{") {
		parts += bytes.Count(data, []byte{before})
	}
	return most * (len(data) + decodingCost(data) + parts*partCost)
}

func decodingCost(data []byte) int {
	if bytes.IndexByte(data, '\\') < 0 {
		return 0
	}
	return escapeCost * len(data)
}

// hasParts reports whether the constraint, which may be nil, checks fields or items.
func (r *valueRule) hasParts() bool { return r != nil && (r.object != nil || r.items != nil) }
