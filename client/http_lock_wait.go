package client

import (
	"context"
	"errors"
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
)

var errRoundOver = errors.New("it is time to ask again")

// lockWait is what a call needs to wait for a lock.
type lockWait struct {
	until   time.Time
	request acquireBody
	queued  bool   // a round has passed, so an earlier request may still get the lock
	onRetry func() // only with a key that the caller has chosen
}

func (w *lockWait) giveUp() time.Time { return w.until.Add(lastAttempt) }

func (c *call) isQueued() bool { return c.lock != nil && c.lock.queued }

// waitForLock runs the call of an acquire that waits.
func (h *HTTP) waitForLock(ctx context.Context, c *call, request acquireBody, wait time.Duration) (*Grant, error) {
	waiting, hangUp := context.WithCancel(ctx)
	defer hangUp() // also on the request of the previous round
	c.lock = &lockWait{until: time.Now().Add(wait), request: request}
	if c.ownKey {
		c.askToWait(min(wait, waitRound+waitOverlap))
		return answer[Grant](waiting, h, c)
	}

	// Under the caller's key, retries must be identical, so they ask for the whole time again. Hanging up ends that wait.
	c.askToWait(min(wait, longestWait))
	timer := time.AfterFunc(noLimit, hangUp)
	defer timer.Stop()
	c.lock.onRetry = func() { timer.Reset(max(time.Until(c.lock.giveUp()), 2*lastAttempt)) }
	g, err := answer[Grant](waiting, h, c)
	if ended(waiting, err) && ctx.Err() == nil {
		return nil, wire.Errorf(wire.LockTimeout, "the wait for the lock is over")
	}
	return g, err
}

func (c *call) askToWait(d time.Duration) {
	c.wait, c.lock.request.WaitMs = d, d.Milliseconds()
	c.setBody(c.lock.request)
}

// prepareWait makes the next request of a wait. It needs a new key, because the servers remember how the last one ended.
func (c *call) prepareWait(keys *sequence) {
	if !c.ownKey {
		c.lock.onRetry()
		return
	}
	c.askToWait(min(max(time.Until(c.lock.until), time.Millisecond), waitRound+waitOverlap))
	keys.number(c.header)
}

// attemptOneRound is like attemptUnlessSilent, but returns errRoundOver if a wait has to ask again. The request then stays
// open until it ends by itself, or ctx does. If it still gets the lock, so does the next one.
func (h *HTTP) attemptOneRound(ctx context.Context, c *call, server uint32, token string, out any) error {
	if c.lock == nil || !c.ownKey || time.Until(c.lock.until) <= waitRound+waitOverlap {
		return h.attemptUnlessSilent(ctx, c, server, token, out)
	}
	own, grant := *c, new(Grant)
	own.header = c.header.Clone()
	done, over := make(chan error), make(chan struct{})
	defer close(over)
	go func() {
		err := h.attemptUnlessSilent(ctx, &own, server, token, grant)
		select {
		case done <- err:
		case <-over:
			if errors.Is(err, ErrUnknownOutcome) {
				h.leave(server)
			}
		}
	}()
	timer := time.NewTimer(waitRound)
	defer timer.Stop()
	select {
	case err := <-done:
		*c, *out.(*Grant) = own, *grant
		return err
	case <-timer.C:
		c.lock.queued = true
		return errRoundOver
	}
}
