package service

import (
	"context"
	"net/http"
)

// IdentifyBatch determines the sender of a batch. It is about no room, so whether a policy is missing is left to its
// parts.
func (s *Service) IdentifyBatch(ctx context.Context, token SealedToken) (*Principal, error) {
	return s.identify(ctx, Credentials{Token: token})
}

// PassToken gives a part the token of its batch, which is verified for each part as for any request.
func PassToken(batch, part http.Header) { part["Authorization"] = batch["Authorization"] }
