package service

import "context"

// IdentifyBatch determines the sender of a batch. It is about no room, so whether a policy is missing is left to its
// parts.
func (s *Service) IdentifyBatch(ctx context.Context, token SealedToken) (*Principal, error) {
	return s.identify(ctx, Credentials{Token: token})
}
