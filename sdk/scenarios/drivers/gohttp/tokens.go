package main

import (
	"context"
	"sync/atomic"

	"conclave/client"
)

// tenantKey names the index of a token in a context.
type tenantKey struct{}

// tokenSource returns the token of the context's tenant, or else the tokens in turn.
func tokenSource(tokens []string) client.TokenSource {
	var calls atomic.Int32
	return func(ctx context.Context) (string, error) {
		if tenant, _ := ctx.Value(tenantKey{}).(*int); tenant != nil {
			return tokens[*tenant], nil
		}
		token := tokens[min(int(calls.Add(1)), len(tokens))-1]
		if token == "stop" {
			return "", client.ErrForbidden
		}
		return token, nil
	}
}
