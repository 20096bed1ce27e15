package access

// Allows reports whether the policy allows a caller anything at all.
func (p *Policy) Allows(who Who) bool {
	for do := range Action(actions) {
		if len(p.rulesFor(who.Role, do)) > 0 {
			return true
		}
	}
	return who.Role == Server || who.Role == Operator || who.Opens
}

// CheckNew returns an error for a policy that closes its rooms to all users. Such a policy is valid, but is more often
// a mistake than intended, so tools ask before they set it.
func (p *Policy) CheckNew() error {
	for name := range p.roles {
		if p.Allows(Who{Role: name}) {
			return nil
		}
	}
	return errorAt("roles", "empty: no role has a right, so everybody has to leave these rooms, hosts too")
}
