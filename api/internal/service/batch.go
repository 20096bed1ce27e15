package service

import (
	"context"
	"sync/atomic"
	"time"

	"conclave/api/internal/limit"
	"conclave/fsm"
)

// IdentifyBatch determines the sender of a batch. It is about no room, so whether a policy is missing is left to its
// parts.
func (s *Service) IdentifyBatch(ctx context.Context, token SealedToken) (*Principal, error) {
	return s.identify(ctx, Credentials{Token: token})
}

// sharedRead is the one linearizable read of a batch. It begins after all parts have arrived, so it serves each of them.
type sharedRead struct {
	begun atomic.Bool
	done  chan struct{}
	err   error // set before done is closed
}

type sharedReadKey struct{}

// WithSharedRead returns the context for the parts of a batch.
func WithSharedRead(ctx context.Context) context.Context {
	return context.WithValue(ctx, sharedReadKey{}, &sharedRead{done: make(chan struct{})})
}

// SharedReadFailed reports whether a batch has already waited for the leader in vain.
func SharedReadFailed(ctx context.Context) bool {
	shared := ctx.Value(sharedReadKey{}).(*sharedRead)
	select {
	case <-shared.done:
		return shared.err != nil
	default:
		return false
	}
}

// read is Node.Read, but asks the leader only once for all parts of a batch.
func (s *Service) read(ctx context.Context) (*fsm.View, error) {
	shared, ok := ctx.Value(sharedReadKey{}).(*sharedRead)
	switch {
	case !ok:
		return s.node.Read(ctx)
	case shared.begun.CompareAndSwap(false, true):
		_, shared.err = s.node.Read(ctx)
		close(shared.done)
	default:
		began := time.Now()
		<-shared.done
		limit.StopwatchOf(ctx).Waited(began)
	}
	if shared.err != nil {
		return nil, shared.err
	}
	return s.node.View(), nil
}
