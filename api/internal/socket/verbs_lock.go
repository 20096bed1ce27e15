package socket

import (
	"bytes"
	"strconv"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
)

// acquire asks for a lock. If the lock is taken and wait_ms allows it, the client is told its place in the
// queue, and gets the answer when the wait ends. Meanwhile the request holds up no other request and does
// not count towards the window.
func (k *Socket) acquire(r *request) {
	if !k.requirePeer(r) {
		return
	}
	a := &fsm.Acquire{Store: r.O.Store(), Key: r.O.Key()}
	a.Wait, _ = r.O.Number("wait_ms", 0, protocol.MaxWait)
	a.Lock = *r.O.LockRequest(k.caller)
	a.Lock.Data = bytes.Clone(a.Lock.Data) // the request may wait for long; its message must not stay in memory
	c := k.command(r, fsm.CommandAcquire)
	c.Acquire = a
	if !k.admit(r, c) {
		return
	}
	// Announce the wait before the submit: the grant may be published together with the result.
	w := k.handler.svc.Grants.Announce(k.room, a.Store, a.Key)
	forget := w.Forget
	if a.Wait > 0 { // a request that only tries the lock does not count as a wait
		if full := k.waits.add(r.ID, w); full != nil {
			w.Forget()
			k.handler.svc.Settle(c, r.ticket, nil)
			k.refuse(r, full)
			return
		}
		forget = func() { k.waits.forget(r.ID) }
	}
	k.submitChecked(r.do, c, func(res *fsm.Result, err error) {
		k.handler.svc.Settle(c, r.ticket, res)
		switch err := protocol.Outcome(res, err); {
		case err != nil:
			forget()
			k.refuseCommand(r, err)
		case res.Waiting > 0:
			k.answerWaiting(r, a, w, res)
		default:
			forget()
			k.answerGranted(r, a, res.Fence, res.Repeated)
		}
	})
}

// answerWaiting tells the client its place in the queue, and answers the request when the wait ends.
func (k *Socket) answerWaiting(r *request, a *fsm.Acquire, w *service.Wait, res *fsm.Result) {
	// The notice completes the request for the window. The answer itself then has no weight.
	weight := r.weight
	r.weight = 0
	k.push(item{answer: true, weight: weight, send: func() error { return k.writer.sendPlace(r.ID, w, res.Waiting) }})
	w.Queued(k.caller.LockOwner(), res.Session, res.Waiter, func(g fsm.WaitEnd) {
		defer k.recoverPanic()
		k.waits.forget(r.ID)
		k.window.Reopen() // the notice has already completed the request once
		if g.Refusal != nil {
			k.refuse(r, protocol.Refusal(g.Refusal))
			return
		}
		k.answerGranted(r, a, g.Fence, false)
	})
}

// answerGranted answers an acquire with its fence and the time left. A new lease has its whole TTL left;
// for an older one the leader must be asked.
func (k *Socket) answerGranted(r *request, a *fsm.Acquire, fence uint64, older bool) {
	answer := func(left int64) {
		k.answer(r, func(b []byte) []byte {
			b = strconv.AppendUint(append(b, `{"fence":`...), fence, 10)
			if a.Lock.TTL > 0 {
				b = protocol.AppendNumber(b, "expires_in_ms", uint64(max(left, 0)))
			}
			return append(b, '}')
		})
	}
	if !older || a.Lock.TTL == 0 {
		answer(a.Lock.TTL)
		return
	}
	k.start(func() {
		// If the leader does not answer, the time left is 0, so that the holder renews at once.
		lease := k.lease(a.Store, a.Key, fence)
		answer(k.handler.node.TimeLeft(k.hub.Ctx, []fsm.LeaseRef{lease})[lease].Milliseconds())
	})
}

func (k *Socket) lease(store, key string, fence uint64) fsm.LeaseRef {
	return fsm.LeaseRef{
		Room: k.room, Session: k.session, Store: store, Key: key, Fence: fence, Owner: k.caller.LockOwner(),
	}
}

func (k *Socket) release(r *request) {
	if !k.requirePeer(r) {
		return
	}
	if r.O.Flag("break") {
		k.breakLock(r)
		return
	}
	op := r.O.Operation(r.do, k.caller)
	c := k.command(r, fsm.CommandTxn)
	c.Txn = protocol.SingleOp(op)
	if !k.admit(r, c) {
		return
	}
	k.submitChecked(r.do, c, func(res *fsm.Result, err error) {
		k.handler.svc.Settle(c, r.ticket, res)
		if err := protocol.Outcome(res, err); err != nil {
			k.refuse(r, k.clientError(r,
				k.handler.svc.ExplainNotHolder(&k.caller, k.room, op.Store, op.Key, op.Fence, err)))
			return
		}
		k.answer(r, protocol.RevBody(res.Rev))
	})
}

// renew extends a lease. The leader keeps leases in memory, so this is not a write. It still runs after
// the writes sent before it.
func (k *Socket) renew(r *request) {
	if !k.requirePeer(r) {
		return
	}
	store, key, fence := r.O.Store(), r.O.Key(), r.O.Fence()
	if !r.O.Has("fence") {
		r.O.Refuse("fence", "is missing")
	}
	k.read(r, read{slow: func() {
		err := k.handler.svc.Allowed(k.hub.Ctx, k.room, &k.caller, service.KeepLock(store, key))
		if err != nil {
			k.refuse(r, k.clientError(r, err))
			return
		}
		left, err := k.handler.node.Renew(k.hub.Ctx, k.lease(store, key, fence))
		if err != nil {
			k.refuse(r, k.clientError(r, k.handler.svc.ExplainNotHolder(&k.caller, k.room, store, key, fence, err)))
			return
		}
		k.answer(r, func(b []byte) []byte { return protocol.AppendRenewed(b, left) })
	}})
}

// cancel ends the wait of an earlier acquire. That acquire is answered with lock_timeout, or with its
// fence if it was granted before.
func (k *Socket) cancel(r *request) {
	if !k.requirePeer(r) {
		return
	}
	id := r.O.Counter("request", 1)
	if id == nil {
		r.O.Refuse("request", "is missing")
		id = new(uint64)
	}
	if *id >= r.ID {
		r.O.Refuse("request", "must be the id of an earlier acquire")
	}
	c := k.command(r, fsm.CommandCancel)
	c.Cancel = &fsm.Cancel{Request: *id}
	if w := k.waits.get(*id); w != nil { // it spares the state machine a search
		c.Cancel.Store, c.Cancel.Key = w.At.Store, w.At.Key
	}
	if !k.admit(r, c) {
		return
	}
	k.submitChecked(r.do, c, func(res *fsm.Result, err error) {
		// lock_timeout means that the wait has ended and no grant can follow.
		if err := protocol.Outcome(res, err); err != nil && protocol.WireError(err).Code != wire.LockTimeout {
			k.refuse(r, k.clientError(r, err))
			return
		}
		k.answer(r, emptyBody)
	})
}
