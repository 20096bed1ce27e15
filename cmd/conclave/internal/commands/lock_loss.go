package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"conclave/client"
	"conclave/client/wire"
)

const (
	watchLossAfter = 100 * time.Millisecond // shorter jobs are not worth a stream
	pollLossEvery  = time.Second            // for a caller that may not watch the lock
)

// errExpired is the refusal to renew or release a lease that has expired.
var errExpired error = &wire.Error{Code: wire.NotHolder, Details: map[string]any{"reason": client.LockExpired}}

// whileHeld returns a context that ends as soon as a lock is lost, with the reason as its cause.
func (o *lockOptions) whileHeld(
	ctx context.Context, h *client.HTTP, room string, l *client.Lock,
) (_ context.Context, stop func()) {
	renewed, cancel := l.Context(ctx)
	held, lose := context.WithCancelCause(renewed)
	var watcher sync.WaitGroup
	watcher.Go(func() { lose(o.awaitLoss(held, h, room, l)) })
	return held, func() {
		cancel()
		watcher.Wait()
	}
}

// awaitLoss returns the refusal that shows a lock to be lost, without waiting for its next renewal. It returns nil when
// ctx ends. The stream's node may be behind, so it only says when to ask the leader.
func (o *lockOptions) awaitLoss(ctx context.Context, h *client.HTTP, room string, l *client.Lock) error {
	stream := h.Watch(room, client.Filter{Store: l.Store(), Keys: []string{l.Key()}, Types: []string{client.EventLock}})
	defer stream.Close()
	concerns := func(e client.Event) bool { return e.Fence == l.Fence() || e.Type == client.EventSession }
	for pause := watchLossAfter; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
		if pause != pollLossEvery {
			u, err := stream.Next(ctx)
			if pause = 0; err != nil {
				pause = pollLossEvery
			} else if u.Snapshot == nil && !slices.ContainsFunc(u.Events, concerns) {
				continue
			}
		}
		_, err := h.Renew(ctx, room, l.Key(), l.Fence(), l.Owner(), client.InStore(l.Store()))
		if lost := o.lossIn(err); lost != nil {
			return lost
		}
	}
}

// lossOf returns the error that tells the user of a loss. Of a refusal only the message is shown, so that has to say it.
func lossOf(key string, why error) error {
	if no, refused := errors.AsType[*wire.Error](why); refused {
		shown := *no
		shown.Message = fmt.Sprintf("lock on %s lost: %s", key, no.Message)
		return errors.Join(&shown, why)
	}
	return fmt.Errorf("lock on %s lost: %w", key, why)
}

// lossIn returns the loss that the error of a renewal or release shows, nil if it shows none. Only the job itself knows
// a random owner, so it was the job that released such a lock.
func (o *lockOptions) lossIn(err error) error {
	no, refused := errors.AsType[*wire.Error](err)
	switch {
	case errors.Is(err, client.ErrStaleFence):
		return err
	case !refused:
	case no.Code == wire.NoSession:
		return wire.Errorf(no.Code, "the room's session has ended")
	case no.Code == wire.NotHolder && (no.Details["reason"] != client.LockReleased || o.owner != ""):
		return err
	}
	return nil
}
