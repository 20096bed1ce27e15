package main

import (
	"context"
	"fmt"

	"conclave/client"
)

// backendLocks takes and releases locks through the client that a backend would use. etcd has only one.
func backendLocks(ctx context.Context, r *running, p timing) (figures, error) {
	backends := *r
	if r.dialBackend != nil {
		backends.dial = r.dialBackend
	}
	return closedLoop(64, func(ctx context.Context, s session, i int, _ []byte) (bool, error) {
		return true, lockUnlock(ctx, s, fmt.Sprintf("order-%d", i))
	})(ctx, &backends, p)
}

// conclaveHTTP is a backend that takes locks through one node.
type conclaveHTTP struct {
	session // nil: the workload uses no other method
	h       *client.HTTP
}

func dialConclaveHTTP(servers []string, i int) (session, error) {
	h, err := client.NewHTTP(client.Config{Servers: []string{servers[i%len(servers)]}})
	if err != nil {
		return nil, err
	}
	return conclaveHTTP{h: h}, nil
}

func (s conclaveHTTP) lock(ctx context.Context, key string) (func() error, error) {
	l, err := s.h.Lock(ctx, roomName(0), key)
	if err != nil {
		return nil, err
	}
	return func() error { return l.Unlock(ctx) }, nil
}

func (s conclaveHTTP) close() { _ = s.h.Close() }
