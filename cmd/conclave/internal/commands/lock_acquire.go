package commands

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/cmd/conclave/internal/job"
	"conclave/cmd/conclave/internal/node"
)

// errOtherMode refuses a holder that would wait for itself.
var errOtherMode error = &wire.Error{Code: wire.Locked, Details: map[string]any{"reason": "mode"}}

// untilSignal returns a context that a signal ends. The signal stays in the channel, for a job that starts all the same.
func untilSignal(ctx context.Context, signals chan os.Signal) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, node.InBackground(func(stopped context.Context) {
		select {
		case sig := <-signals:
			cancel(&exitcode.Error{Code: job.SignalCode(sig)})
			select {
			case signals <- sig:
			default: // it is full of others
			}
		case <-stopped.Done():
			cancel(nil)
		}
	})
}

// inheritOrAcquire shares the grant of an outer command with the same owner, or else waits for a new one. The environment
// can outlive that grant, as in a tmux that the outer job has started.
func (o *lockOptions) inheritOrAcquire(
	ctx context.Context, h *client.HTTP, room, key string, stderr io.Writer,
) (*client.Lock, error) {
	until := time.Now().Add(o.wait)
	held, err := inheritedGrants(ctx, h, room)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	switch outer := held.on(o.store, key); {
	case outer.fence == 0:
	case outer.owner == o.owner:
		heir := *o // another TTL would change the lease that the outer command counts on
		heir.instance, heir.ttl, heir.inherited, heir.wait = outer.instance, cmp.Or(outer.ttl, o.ttl), outer.fence, 0
		lock, err := heir.acquire(ctx, h, room, key, until, stderr)
		switch {
		case err == nil && lock.Fence() == outer.fence:
			*o = heir
			return lock, nil
		case err == nil: // every other heir would get this new grant too
			_ = lock.Unlock(ctx) // one of them may have been first
		case !errors.Is(err, client.ErrLocked), errors.Is(err, errOtherMode):
			return nil, err
		}
	case o.wait > 0 && !o.shared && o.permits <= 1:
		limited, cancel := context.WithDeadline(ctx, until)
		defer cancel()
		if live, err := h.Validate(limited, room, key, outer.fence, client.InStore(o.store)); live || err != nil {
			cli.PrintLine(stderr, `warning: this command waits for the lock under which it runs; `+
				`to share that lock, pass --owner "$CONCLAVE_LOCK_OWNER"`)
		}
	}
	if o.owner != "" {
		o.instance = rand.Text()
	}
	return o.acquire(ctx, h, room, key, until, stderr)
}

// acquire waits for the lock. If --patience ends before --wait does, it starts over with the same owner, and so gets a
// grant whose response was lost.
func (o *lockOptions) acquire(
	ctx context.Context, h *client.HTTP, room, key string, until time.Time, stderr io.Writer,
) (*client.Lock, error) {
	opts := []client.LockOption{
		client.InStore(o.store), client.LockOwner(cmp.Or(o.owner, "cli-"+rand.Text())), client.TTL(o.ttl),
		client.Permits(o.permits), client.LockDelay(o.delay), client.LockInherited(o.inherited),
		openOption(o.lasting, o.open),
	}
	if o.shared {
		opts = append(opts, client.Shared())
	}
	for {
		wait := min(o.wait, max(time.Until(until).Round(time.Millisecond), time.Millisecond))
		lock, err := h.Lock(ctx, room, key, append(opts, client.Wait(wait), client.LockInstance(o.instance))...)
		outage := errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrUnknownOutcome)
		switch {
		case err != nil && ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case !outage || time.Until(until) <= time.Millisecond:
			return lock, err
		}
	}
}
