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
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/cmd/conclave/internal/job"
	"conclave/cmd/conclave/internal/node"
)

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

// inheritOrAcquire shares the grant of an outer command with the same owner, or else waits for a new one. Both are
// refused if an outer lock is lost.
func (o *lockOptions) inheritOrAcquire(
	ctx context.Context, h *roomClient, room, key string, stderr io.Writer,
) (*client.Lock, error) {
	until := time.Now().Add(o.wait)
	switch outer := h.held.on(room, o.store, key); {
	case outer.fence == 0:
	case outer.owner == o.owner: // another TTL would change the lease that the outer command counts on
		o.instance, o.ttl, o.inherited, o.wait = outer.instance, cmp.Or(outer.ttl, o.ttl), outer.fence, 0
		return o.acquire(ctx, h.HTTP, room, key, until, stderr)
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
	return o.acquire(ctx, h.HTTP, room, key, until, stderr)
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
