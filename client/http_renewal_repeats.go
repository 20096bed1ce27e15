package client

import (
	"context"
	"errors"
	"net/http"
	"time"
)

// A load balancer may send any attempt of a renewal to a frozen node, so many attempts must fit into a lease. Earlier
// ones stay open, because a late response still counts. This is the rule N3 of writing-a-client.md.

// longestSilence is more than a node takes before it gives up on a request.
const longestSilence = 5 * time.Second

// untilRepeat returns how long the latest attempt of a renewal may go unanswered before the next one is sent.
// wasRepeated says that an earlier attempt has gone unanswered. A frozen node leaves the other nodes fast, whereas an
// overload slows all responses. So repeats are no faster than the last response, or they would add to the overload.
func (h *HTTP) untilRepeat(lease time.Duration, wasRepeated bool) time.Duration {
	first := min(lease/5, longestSilence)
	if !wasRepeated {
		return first
	}
	return min(first, max(lease/20, time.Duration(h.renewalTook.Load())))
}

// singleRenewal is the state of a call that renews a lock by its own request.
type singleRenewal struct {
	lease time.Duration
	sent  time.Time // of the attempt that has succeeded
}

// renew confirms a lease by the lock's own request, and returns when the attempt was sent that has succeeded. The lock
// is in jeopardy if that takes long.
func (k httpKeeper) renew(ctx context.Context, l *Lock) (sent time.Time, err error) {
	c := renewCall(k.room, l.key, l.fence, l.owner, []StoreOption{InStore(l.store)})
	c.renewal = &singleRenewal{lease: l.lease}
	done := make(chan error)
	go func() { done <- k.h.do(ctx, c, nil) }()
	select {
	case err = <-done:
	case <-time.After(l.lease / 5):
		l.endanger()
		err = <-done
	}
	return c.renewal.sent, err
}

func renewCall(room, key string, fence uint64, owner string, in []StoreOption) *call {
	body := struct {
		Fence uint64 `json:"fence"`
		Owner string `json:"owner"`
	}{fence, owner}
	c := lockCall(http.MethodPut, room, key, in, body)
	c.repeat = true // renewing twice is renewing
	c.settledBy = settleRenewals
	return c
}

// attemptRenewal is an attempt of a single renewal with its repeats, which share its slot in the queue. It fails when a
// node refuses one of them for good, or when none is left open.
func (h *HTTP) attemptRenewal(ctx context.Context, c *call, server uint32, token string) error {
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	outcomes := make(chan renewalsOutcome)
	open := 0
	send := func(server uint32) {
		own := *c
		open++
		go func() {
			o := renewalsOutcome{sent: time.Now()}
			o.err = h.attempt(ctx, &own, h.base(server), token, new(Grant))
			outcomes <- o
		}()
	}
	defer func() {
		for hangUp(); open > 0; open-- {
			<-outcomes
		}
	}()
	send(server)
	repeat := time.NewTimer(h.untilRepeat(c.renewal.lease, false))
	defer repeat.Stop()
	for {
		select {
		case <-repeat.C:
			h.leave(server)
			server = h.current.Load()
			send(server)
			repeat.Reset(h.untilRepeat(c.renewal.lease, true))
		case o := <-outcomes:
			open--
			if o.err == nil {
				c.renewal.sent = o.sent
				h.renewalTook.Store(int64(time.Since(o.sent)))
			}
			if o.err == nil || open == 0 || isFinalRefusal(o.err) || errors.Is(o.err, ErrRateLimited) {
				return o.err
			}
		}
	}
}
