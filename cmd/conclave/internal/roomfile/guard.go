package roomfile

import (
	"context"
	"errors"

	"conclave/client"
	"conclave/client/wire"
)

const lockIsLost = "the lock is not held any more, so nothing was written"

// Guard has locks of one owner on which a command's writes depend, because it runs under conclave lock. The zero value
// has none.
type Guard struct {
	Client *client.HTTP // it sends no fences of its own
	Owner  string
	Held   []wire.Fence
}

// Txn runs a transaction without conditions of its own, if all locks are still held. There must be at least one.
func (g Guard) Txn(
	ctx context.Context, room string, t client.Txn, opts ...client.RequestOption,
) (*client.TxnResult, error) {
	for _, held := range g.Held {
		t.If = append(t.If, client.Cond{Room: held.Room, Store: held.Store, Key: held.Key, Fence: &held.Fence})
	}
	done, err := g.Client.Txn(ctx, room, t, append(opts, client.LockOwner(g.Owner))...)
	if err == nil && !done.Applied {
		return nil, g.whyRefused(ctx)
	}
	for _, held := range g.Held {
		if held.Room == room && errors.Is(err, client.ErrNoSession) { // the lock has ended with its session
			return nil, staleFence(held, lockIsLost)
		}
	}
	return done, err
}

// whyRefused explains a failed condition. A fence applies only to the user who has acquired its lock.
func (g Guard) whyRefused(ctx context.Context) error {
	for _, held := range g.Held {
		live, err := g.Client.Validate(ctx, held.Room, held.Key, held.Fence, client.InStore(held.Store))
		if err != nil || !live {
			return staleFence(held, lockIsLost)
		}
	}
	return staleFence(g.Held[0], "another user's token has acquired the lock, so nothing was written; "+
		"give the job the same token, for example in CONCLAVE_TOKEN_FILE")
}

func staleFence(held wire.Fence, message string) error {
	return wire.Errorf(wire.StaleFence, "%s", message).
		With("room", held.Room).With("store", held.Store).With("key", held.Key).With("fence", held.Fence)
}
