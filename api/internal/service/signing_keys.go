package service

import (
	"conclave/access/token"
	"conclave/client/wire"
)

// SigningKeys describes the keys that verify tokens, if the authenticator can list them.
func (s *Service) SigningKeys() (all []wire.SigningKey) {
	if keys, ok := s.auth.(interface{ Keys() []token.KeyInfo }); ok {
		for _, k := range keys.Keys() {
			all = append(all, wire.SigningKey{ID: k.ID, Operator: k.Operator, Leaked: s.node.View().KeyLeaked(k.ID)})
		}
	}
	return all
}
