package fsm

import (
	"strconv"

	"conclave/lock"
)

// grantOver is the answer to a repeated acquire whose grant has ended: its fence would name a lock that the caller does
// not hold.
func grantOver(a *Acquire) *Refusal {
	return &Refusal{
		Code:    CodeNotHolder,
		Message: "this request got the lock, but does not hold it any more; acquire it with a new request",
		Details: Details{Store: a.Store, Key: a.Key},
	}
}

// grantEndedWithSession is the answer to a repeated acquire of a session that has ended.
func grantEndedWithSession(a *Acquire) *Refusal {
	no := grantOver(a)
	no.Message = "the session of this request has ended, and its locks with it; acquire the lock with a new request"
	return no
}

// reasonGone is the reason of a wait that ended because nobody was there to be told: the connection had ended, or the
// node that served it had. The client may repeat the request, which then asks again: see runsAgain.
const reasonGone = "gone"

// waitOver is the answer to an acquire that will not be granted any more.
func waitOver(store, key, reason string) *Refusal {
	return &Refusal{
		Code: CodeLockTimeout, Message: "the wait for the lock is over",
		Details: Details{Store: store, Key: key, Reason: reason},
	}
}

// locked refuses a write or an acquire and names the oldest holder. The caller adds the time that is left: the
// state does not have the renewals.
func (s *Session) locked(store, key string, l *lock.Lock) *Refusal {
	no := &Refusal{Code: CodeLocked, Message: "the key is locked", Details: Details{Store: store, Key: key}}
	if h := l.Oldest(); h != nil {
		no.Details.Owner, no.Details.Fence = s.ShowOwner(h.Owner), h.Fence
	}
	return no
}

// refuseAcquire refuses an acquire. If the caller holds the lock in another mode, the refusal names its own
// grant: the caller would wait for itself.
func (c *change) refuseAcquire(store, key string, l *lock.Lock, w *lock.Waiter) *Refusal {
	no := c.ses.locked(store, key, l)
	switch h := l.HolderFor(w.Owner, w.Instance); {
	case h != nil:
		no.Message, no.Details.Reason = "the caller holds the lock in a mode that does not cover this one", "mode"
		no.Details.Owner, no.Details.Fence = c.ses.ShowOwner(h.Owner), h.Fence
	case l.Delayed(c.s.now):
		no.Message, no.Details.Reason = "a lease on the lock has expired, and its delay is not over", "delay"
	case c.has(otherModesAreNamed) && l.Held() && !l.Shared && !w.Shared && l.Permits != max(w.Permits, 1):
		no.Message, no.Details.Reason = "the lock is held with another number of permits", "permits"
		if c.mayRead(store, key) {
			no.Message = "the lock is held with permits = " + strconv.Itoa(l.Permits)
		}
		no.Message += "; all owners must ask for the same number"
	}
	return no
}

// currentFence returns the fence for the refusal of a wrong one: that of the caller's grant, otherwise that of
// the newest grant, or 0 if nobody holds the lock.
func (c *change) currentFence(l *lock.Lock) uint64 {
	h := l.Holder(c.caller.LockOwner())
	if h == nil {
		h = l.Newest()
	}
	if h == nil {
		return 0
	}
	return h.Fence
}

// staleFence refuses a wrong fence and names the current one, which is no secret. current is 0 if nobody holds
// the lock.
func staleFence(store, key string, current uint64) *Refusal {
	return &Refusal{
		Code: CodeStaleFence, Message: "the fence is not the caller's current grant",
		Details: Details{Store: store, Key: key, Fence: current},
	}
}
