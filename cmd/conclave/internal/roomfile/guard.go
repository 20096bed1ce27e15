package roomfile

import (
	"context"
	"errors"

	"conclave/client"
	"conclave/client/wire"
)

// Guard has the locks on which a command's writes depend, because it runs under conclave lock. The zero value has none.
type Guard struct {
	Owner string
	Held  []client.Cond // each has a fence of Owner
}

// Txn runs a transaction without conditions of its own, if all locks are still held.
func (g Guard) Txn(
	ctx context.Context, h *client.HTTP, room string, t client.Txn, opts ...client.RequestOption,
) (*client.TxnResult, error) {
	t.If = g.Held
	done, err := h.Txn(ctx, room, t, append(opts, client.LockOwner(g.Owner))...)
	if len(g.Held) > 0 && (errors.Is(err, client.ErrNoSession) || err == nil && !done.Applied) {
		return nil, g.whyRefused(ctx, h, room)
	}
	return done, err
}

// whyRefused explains a failed condition. A fence applies only to the user who has acquired its lock.
func (g Guard) whyRefused(ctx context.Context, h *client.HTTP, room string) error {
	for _, held := range g.Held {
		if live, err := h.Validate(ctx, room, held.Key, *held.Fence, client.InStore(held.Store)); err != nil || !live {
			return LostLock(g.Held...)
		}
	}
	return wire.Errorf(wire.StaleFence, "this command runs under a lock that another user's token has acquired, so "+
		"nothing was written; give the job the same token as conclave lock, for example in CONCLAVE_TOKEN_FILE")
}

// LostLock returns the refusal of a write because one of these locks is lost.
func LostLock(held ...client.Cond) error {
	which := "a lock"
	if len(held) == 1 {
		which = "the lock on " + held[0].Key
	}
	return wire.Errorf(wire.StaleFence, "this command runs under %s that is not held any more, so nothing was written; "+
		"to write without it, unset CONCLAVE_LOCK_HELD", which)
}
