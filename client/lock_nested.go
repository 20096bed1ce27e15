package client

import (
	"context"
	"log/slog"

	"conclave/client/wire"
)

// heldKey names a lock in the context of the work that WithLock runs under it.
type heldKey struct {
	client any // the *Room or *HTTP
	room   string
	name   lockName
}

// enclosing is the value of a heldKey.
type enclosing struct {
	lock *Lock
	done <-chan struct{} // of the work's context
}

// enclose returns the context of the work under l.
func (k heldKey) enclose(ctx context.Context, l *Lock) context.Context {
	if outer, nested := ctx.Value(k).(enclosing); nested && l.borrowed {
		l = outer.lock
	}
	return context.WithValue(ctx, k, enclosing{l, ctx.Done()})
}

// refuseNested refuses a wait that would last until the work under the same lock ends, because that work is waiting
// for it. A call with another context may have a deadline, or come from a goroutine that outlives the work, so it only
// causes a warning.
func (k heldKey) refuseNested(ctx context.Context, log *slog.Logger, o lockOptions) error {
	outer, nested := ctx.Value(k).(enclosing)
	if !nested || o.wait < longestWait || outer.lock.Err() != nil || outer.lock.isAcquiredAgain(o) {
		return nil
	}
	if ctx.Done() == outer.done {
		return errNotReentrant(k.name.key)
	}
	log.Warn("waiting for a lock from the work that holds it: locks are not reentrant", "key", k.name.key)
	return nil
}

func errNotReentrant(key string) error {
	return wire.Errorf(wire.BadRequest, "the lock of %q is already held here: locks are not reentrant", key)
}

// isAcquiredAgain reports whether the servers would answer a request with this grant.
func (l *Lock) isAcquiredAgain(o lockOptions) bool {
	return l.owner == o.request.owner && (l.instance == o.instance || l.instance == "" || o.instance == "")
}
