package token

import "conclave/access"

// KeyInfo describes a key that verifies tokens.
type KeyInfo struct {
	ID       string // or the issuer of a key set
	Operator bool   // it may sign operators' tokens
}

// Keys returns the keys that verify tokens, in the order of the file.
func (v *Verifier) Keys() (all []KeyInfo) {
	for _, k := range v.current().keys {
		if !k.signsWebhooks {
			all = append(all, KeyInfo{k.name(), k.allows(access.Operator)})
		}
	}
	return all
}
