package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"conclave/client/wire"
)

// A long wait for a lock consists of rounds, each with a request of its own, because behind a proxy nothing else tells a
// silent node from a busy lock. A new request gets its owner's grant, or its owner's place in the queue. The rounds
// overlap, so that the lock cannot pass the waiter by between two of them.
const (
	waitRound   = 13 * time.Second
	waitOverlap = 2 * time.Second
	// lastAttempt is how long after the end of a wait another server may still be asked for its outcome.
	lastAttempt = time.Second
	// maxWaits bounds the calls of one client that wait for a lock, because each needs a connection.
	maxWaits = 4096
)

// lockWait acquires one lock over HTTP, with as many requests as that takes. They go through the client's queue and do
// not wait, until one finds the lock taken.
type lockWait struct {
	h         *HTTP
	room, key string
	o         lockOptions
	until     time.Time
	confirms  bool     // a late grant is renewed before it is returned
	use       *lockUse // nil unless the grant gets a handle

	undoesFor time.Duration // if it only looks for a grant to release: how long it tries. It then queues as a release

	call      *call
	waits     bool      // the requests wait at the server
	keys      *sequence // each of those needs a new key, because the servers remember how the last one ended
	pending   bool      // a request that was left unanswered may still be granted
	leaseFrom time.Time // the lease has not begun before this
}

func (h *HTTP) newLockWait(room, key string, o lockOptions) *lockWait {
	now := time.Now()
	return &lockWait{h: h, room: room, key: key, o: o, until: now.Add(o.wait), leaseFrom: now}
}

// run returns a grant together with an error if it could not confirm it.
func (w *lockWait) run(ctx context.Context) (*Grant, error) {
	w.newCall()
	if w.o.wait <= 0 || w.call.ownKey { // the caller's key can stand for only one request
		g, err := w.acquire(ctx)
		if w.o.wait <= 0 || g != nil || !errors.Is(err, ErrLocked) {
			return g, err
		}
		w.queueAgain()
	}
	defer w.h.waits.Add(-1)
	if w.h.waits.Add(1) > maxWaits {
		return nil, wire.Errorf(wire.LimitExceeded, "%d calls of this client already wait for locks; "+
			"start fewer at once, use TryLock, or join the room", maxWaits).With("limit", "waiting_acquires")
	}
	w.waits, w.keys = true, w.h.sequences.take()
	g, err := w.acquire(ctx)
	w.h.sequences.giveBack(w.keys, err)
	return g, err
}

// acquire sends requests until one has a final outcome.
func (w *lockWait) acquire(ctx context.Context) (*Grant, error) {
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp() // on the request of the previous round
	timeouts := 0
	for {
		left := max(time.Until(w.until), time.Millisecond) // 0 would turn a timeout into ErrLocked
		server := w.h.current.Load()
		g, err := w.ask(ctx, server, left)
		switch {
		case g != nil && w.isAbandoned(g):
			err = w.h.release(ctx, w.call.path, g.Fence, w.o.request.owner, false)
			if err != nil && !errors.Is(err, ErrNotHolder) {
				return nil, err
			}
			w.queueAgain()
		case g != nil:
			err = w.confirm(ctx, g)
			if !errors.Is(err, ErrNotHolder) || !w.mayQueueAgain() {
				return g, err
			}
			w.queueAgain()
		case err == nil: // the round is over
			w.pending, w.call.failures = true, 0
		case errors.Is(err, ErrLockTimeout): // it comes early if the connection that held the place in the queue broke
			if !w.mayQueueAgain() || sleep(ctx, min(backoff(timeouts), time.Until(w.until))) != nil {
				return nil, err
			}
			timeouts++
			w.queueAgain()
		case errors.Is(err, ErrNotHolder) && w.call.ownKey: // a response was lost, and its grant has ended
			w.newCall()
		case !w.waits: // HTTP.do has made the retries
			return nil, err
		case errors.As(err, new(silentError)):
			w.pending = true
			w.newCall()
		default:
			if err := w.h.backOff(ctx, w.call, server, err, w.mayRetry); err != nil {
				return nil, w.verdict(err)
			}
		}
	}
}

// newCall forgets the failed attempts so far.
func (w *lockWait) newCall() {
	w.call = newCall(http.MethodPost, roomPath(w.room, "locks", storeName(w.o.store), w.key), nil)
	request := w.o.request
	request.owner = ""   // it is in the body
	if w.undoesFor > 0 { // a clean-up depends on no fence
		request.set(w.call)
	} else {
		w.h.asChange(w.call, request)
	}
	w.call.settledBy, w.call.acquires, w.call.ofWait = settleLocks, true, w.o.wait > 0
	w.call.releases, w.call.patience = w.undoesFor > 0, w.undoesFor
	w.call.giveUp = time.Now().Add(max(w.h.patience, time.Until(w.until)+lastAttempt))
}

// mayQueueAgain is false under a key that the caller chose, because the servers would repeat their response.
func (w *lockWait) mayQueueAgain() bool {
	return w.call.ownKey && time.Until(w.until) >= time.Millisecond
}

func (w *lockWait) queueAgain() {
	w.pending, w.leaseFrom = false, time.Now()
	w.newCall()
}

// ask sends the next request. It returns neither a grant nor an error if that is still waiting at the end of its round.
func (w *lockWait) ask(ctx context.Context, server uint32, left time.Duration) (g *Grant, err error) {
	limited := ctx
	switch {
	case !w.waits:
		w.setWait(0)
		return answer[Grant](ctx, w.h, w.call)
	case w.call.ownKey:
		w.setWait(min(left, waitRound+waitOverlap))
	case w.call.failures == 0:
		w.setWait(min(w.o.wait, longestWait))
	default: // a retry under the caller's key must be identical, so only hanging up ends it in time
		var hangUp func()
		limited, hangUp = context.WithTimeout(ctx, max(left, lastAttempt)+lastAttempt)
		defer hangUp()
	}
	if w.call.err != nil {
		return nil, w.call.err
	}
	err = w.h.cfg.withToken(limited, func(token string) error {
		if w.call.ownKey { // also for another token, because the servers remember that a revocation has ended a wait
			w.call.header.Set("Idempotency-Key", w.keys.nextKey())
		}
		g, err = w.round(limited, server, token, !w.call.ownKey || left <= w.call.wait)
		return err
	})
	if ended(limited, err) && ctx.Err() == nil {
		return nil, wire.Errorf(wire.LockTimeout, "the wait for the lock is over")
	}
	return g, err
}

func (w *lockWait) setWait(d time.Duration) {
	w.call.wait = d
	w.call.setBody(acquireBody{
		Owner: w.o.request.owner, TTLMs: w.o.ttl.Milliseconds(), WaitMs: d.Milliseconds(), Data: w.o.data,
		Mode: w.o.mode(), Permits: w.o.permits, DelayMs: w.o.delay.Milliseconds(), Instance: w.o.instance,
		Passive: w.o.passive,
	})
}

// round makes one attempt. Unless it is the last, it returns after waitRound, and leaves the request open until that
// ends by itself, or ctx does. If it still gets the lock, so does the next one.
func (w *lockWait) round(ctx context.Context, server uint32, token string, last bool) (*Grant, error) {
	own, grant := *w.call, new(Grant)
	own.header = own.header.Clone()
	done, over := make(chan error), make(chan struct{})
	defer close(over)
	go func() {
		err := w.h.attemptUnlessSilent(ctx, &own, server, token, grant)
		select {
		case done <- err:
		case <-over:
			if errors.Is(err, ErrUnknownOutcome) {
				w.h.leave(server)
			}
		}
	}()
	var next <-chan time.Time
	if !last {
		next = time.After(waitRound)
	}
	select {
	case err := <-done:
		w.call = &own
		if err != nil {
			return nil, err
		}
		return grant, nil
	case <-next:
		return nil, nil
	}
}

// isAbandoned reports whether a named owner has got back a grant that it has tried to release. That release could end it
// at any moment.
func (w *lockWait) isAbandoned(g *Grant) bool {
	_, abandoned := w.h.abandoned.Load(grantID{w.call.path, g.Fence})
	return abandoned || w.use != nil && w.call.ownKey && w.h.handles.wasReleased(w.use, g.Fence)
}

// confirm renews a lease that began with the grant, which may be as old as the first request.
func (w *lockWait) confirm(ctx context.Context, g *Grant) error {
	for done := 0; w.confirms && needsConfirmation(w.leaseFrom, w.o.ttl, done); done++ {
		w.leaseFrom = time.Now()
		if _, err := w.h.Renew(ctx, w.room, w.key, g.Fence, w.o.request.owner, InStore(storeName(w.o.store))); err != nil {
			return fmt.Errorf("confirm lock %q: %w", w.key, err)
		}
	}
	return nil
}

// mayRetry lets a waiter outlast a restart of its proxy. Its own earlier request may be what has filled the queue.
func (w *lockWait) mayRetry(err error) bool {
	queued := w.pending || w.call.unsure
	return queued && (!isFinalRefusal(err) || errors.Is(err, ErrLimitExceeded)) || w.call.mayRetry(err)
}

// mayHold reports whether a call that has failed may still have got the lock. Each request of a wait has its own key, so
// the refusal of a later one's fences says nothing about an earlier one.
func (w *lockWait) mayHold(err error) bool {
	return MayHaveApplied(err) || errors.Is(err, ErrStaleFence) && w.waits && (w.pending || w.call.unsure)
}

// verdict turns "not applied" into "unknown" while an earlier request may still be granted.
func (w *lockWait) verdict(err error) error {
	if interrupted, ok := errors.AsType[*InterruptedError](err); ok && w.pending {
		interrupted.MayHaveApplied = true
	}
	if w.pending && (!isFinalRefusal(err) || isStop(err)) {
		w.call.unsure = true
		return w.call.verdict(err)
	}
	return err
}
