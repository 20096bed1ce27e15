package client

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"conclave/client/wire"
)

// acquire is the body of the verb.
type acquire struct {
	Do       string          `json:"do"`
	Store    string          `json:"store,omitempty"`
	Key      string          `json:"key"`
	TTLMs    int64           `json:"ttl_ms,omitempty"`
	WaitMs   int64           `json:"wait_ms,omitempty"`
	OnDetach bool            `json:"release_on_detach,omitempty"`
	Mode     string          `json:"mode,omitempty"`
	Permits  int             `json:"permits,omitempty"`
	DelayMs  int64           `json:"delay_ms,omitempty"`
	Data     json.RawMessage `json:"data,omitempty"`
}

// Confirmations cannot keep up with a grace below shortestGrace. A lock then ends with the connection, or when it has
// not been confirmed for gracelessLease.
const (
	shortestGrace  = time.Second
	gracelessLease = 3 * time.Second
)

// fenced is the body of renew, release and validate.
type fenced struct {
	Do    string `json:"do"`
	Store string `json:"store,omitempty"`
	Key   string `json:"key"`
	Fence uint64 `json:"fence"`
}

// Lock waits for a lock and takes it. The lock is granted in the order in which peers, and
// goroutines of this Room, have asked for it. The wait ends with ctx, or after Wait with
// ErrLockTimeout. If no server responds, that error comes one second later.
//
// The lock ends when this peer leaves the room, so its lease is the peer's grace, or the TTL if that is shorter. It is
// renewed until Unlock, and survives a lost connection within the lease, unless ReleaseOnDetach is given.
//
// If the call fails while the lock may have been granted, the Room releases it in the background.
func (r *Room) Lock(ctx context.Context, key string, opts ...LockOption) (*Lock, error) {
	return r.lock(ctx, key, noLimit, opts)
}

// TryLock takes a lock if nobody holds it. Otherwise the error is ErrLocked. Like every call, it waits for a connection
// until ctx ends.
func (r *Room) TryLock(ctx context.Context, key string, opts ...LockOption) (*Lock, error) {
	return r.lock(ctx, key, 0, opts)
}

func (r *Room) lock(ctx context.Context, key string, wait time.Duration, opts []LockOption) (*Lock, error) {
	o, err := newLockOptions(wait, opts)
	if err == nil {
		err = o.request.refuseInRoom()
	}
	if err == nil && (o.instance != "" || o.passive) {
		err = wire.Errorf(wire.BadRequest, "LockInstance and Passive are for locks of HTTP, not of a Room")
	}
	if err != nil {
		return nil, err
	}
	name := lockName{storeName(o.store), key}
	if err := (heldKey{r, r.name, name}).refuseNested(ctx, r.log, o); err != nil {
		return nil, err
	}
	until := time.Now().Add(o.wait)
	for left := o.wait; ; {
		if err := r.takeTurn(ctx, name, left); err != nil {
			return nil, err
		}
		l, err := r.grantInTime(ctx, name, o, until)
		var undo *undoing
		if !errors.As(err, &undo) {
			if err != nil {
				r.giveTurn(name)
			}
			return l, err
		}
		if left = time.Until(until); !errors.Is(undo.error, ErrNotHolder) || left <= 0 {
			return nil, undo.error
		}
	}
}

// errWaitOver is the ErrLockTimeout of a request that has waited for its whole time.
var errWaitOver error = &wire.Error{Code: wire.LockTimeout, Details: map[string]any{"reason": "timeout"}}

// cancelAgain is how long to wait for the end of an acquire that was cancelled before it is
// cancelled again.
const cancelAgain = time.Second

// undoing is the error of an acquire that is being undone in the background. The caller must not
// give the turn back: that happens at the end of the undoing.
type undoing struct{ error }

// responseMargin is how long after the end of a wait the servers' response may arrive.
const responseMargin = time.Second

// grantInTime is like grant, but it also ends a wait that the servers cannot end because they are unreachable.
func (r *Room) grantInTime(ctx context.Context, name lockName, o lockOptions, until time.Time) (*Lock, error) {
	if o.wait <= 0 || o.wait == noLimit {
		return r.grant(ctx, name, o, until)
	}
	limited, cancel := context.WithDeadline(ctx, until.Add(responseMargin))
	defer cancel()
	l, err := r.grant(limited, name, o, until)
	undo, isUndoing := errors.AsType[*undoing](err)
	cause := err
	if isUndoing {
		cause = undo.error
	}
	if ctx.Err() != nil || !errors.Is(cause, context.DeadlineExceeded) {
		return l, err
	}
	err = unansweredWait(name)
	if isUndoing {
		return nil, &undoing{err}
	}
	return nil, err
}

// unansweredWait is the error of a wait that has ended without a response, so the lock may be free.
func unansweredWait(name lockName) error {
	return wire.Errorf(wire.LockTimeout, "the wait for %q is over, and no server has responded", name.key).
		With("reason", "timeout")
}

// grant asks the servers for the lock until it is certain that the lock is held.
func (r *Room) grant(ctx context.Context, name lockName, o lockOptions, until time.Time) (*Lock, error) {
	for {
		left := min(max(time.Until(until), 0), longestWait)
		req, err := newRequest("acquire", acquire{
			Do: "acquire", Store: name.store, Key: name.key, TTLMs: o.ttl.Milliseconds(),
			WaitMs: left.Milliseconds(), OnDetach: o.onDetach, Data: o.data,
			Mode: o.mode(), Permits: o.permits, DelayMs: o.delay.Milliseconds(),
		})
		if err != nil {
			return nil, err
		}
		req.acquire = true
		r.mu.Lock()
		r.turns[name].endedFence = 0 // after a restore, fences can be smaller
		r.turns[name].asking = req
		r.mu.Unlock()
		sent := time.Now()
		fence, err := r.acquire(ctx, req, name)
		if errors.Is(err, ErrNotHolder) && !req.orphaned {
			continue // the response was lost, and the grant ended before the request was repeated
		}
		if left == longestWait && errors.Is(err, errWaitOver) && time.Now().Before(until) {
			continue
		}
		if errors.Is(err, ErrLocked) && o.wait > 0 {
			return nil, wire.Errorf(wire.LockTimeout, "%q is held, and the wait is over", name.key)
		}
		if err != nil {
			return nil, err
		}
		l, err := r.confirmed(ctx, req, name, o, fence, sent)
		if l != nil || !saysLost(err) || time.Now().After(until) || r.Err() != nil {
			return l, err
		}
		// The lock was lost before it could be used: queue again.
	}
}

// acquire sends an acquire and waits for its answer. If ctx ends first, or the outcome stays unknown, it is undone in
// the background.
func (r *Room) acquire(ctx context.Context, req *request, name lockName) (fence uint64, err error) {
	var ok wire.Grant
	err = r.ask(ctx, req, &ok)
	var interrupted *InterruptedError
	if errors.As(err, &interrupted) && interrupted.MayHaveApplied && r.Err() == nil {
		r.background(func() {
			r.undo(req, name)
			r.giveTurn(name)
		})
		return 0, &undoing{err}
	}
	if interrupted == nil && hidesGrant(err) {
		r.background(func() {
			r.releaseStray(name)
			r.giveTurn(name)
		})
		return 0, &undoing{err}
	}
	return ok.Fence, err
}

// hidesGrant reports whether an acquire with this error may have been granted, as when its response is forgotten.
func hidesGrant(err error) bool {
	e, ok := errors.AsType[*wire.Error](err)
	return ok && (e.Code == wire.UnknownOutcome || e.Code == wire.Internal)
}

// releaseStray releases this peer's grant of a lock, if it has one. The caller has the lock's turn.
func (r *Room) releaseStray(name lockName) {
	var page LocksPage
	if r.query(r.ctx, "locks", map[string]string{"do": "locks", "store": name.store, "key": name.key}, &page) != nil {
		return // the Room has ended, or the peer has no grant: it may always read its own
	}
	r.mu.Lock()
	self := r.peer
	r.mu.Unlock()
	for _, l := range page.Locks {
		for _, h := range l.Holders {
			if h.Owner == self {
				_ = r.do(r.ctx, "release", fenced{"release", name.store, name.key, h.Fence}, nil)
			}
		}
	}
}

// undo ends an acquire for which nobody waits any more: it cancels the wait, and releases the lock
// if it was granted. It repeats the cancel until the acquire is answered, because an acquire that
// is sent again on a new connection may queue again.
func (r *Room) undo(req *request, name lockName) {
	for known := false; !known; {
		err := r.do(r.ctx, "cancel", struct {
			Do      string `json:"do"`
			Request uint64 `json:"request"`
		}{"cancel", req.id}, nil)
		if r.ctx.Err() != nil {
			return
		}
		select {
		case <-req.done:
			known = true
		case <-r.ctx.Done():
			return
		case <-time.After(cancelAgain):
			r.log.Debug("cancelling again", "key", name.key, "err", err)
		}
	}
	var ok wire.Grant
	if req.err == nil && json.Unmarshal(req.ok, &ok) == nil {
		_ = r.do(r.ctx, "release", fenced{"release", name.store, name.key, ok.Fence}, nil)
	} else if hidesGrant(req.err) {
		r.releaseStray(name)
	}
}

// confirmed makes the Lock of a grant. A grant is never older than its acquire, so the lease counts
// from when that was first sent. If that is long ago, or the wait has spanned connections, or an event has ended the
// grant, it first asks for a confirmation, from which the lease counts. See L3 in writing-a-client.md.
func (r *Room) confirmed(
	ctx context.Context, req *request, name lockName, o lockOptions, fence uint64, sent time.Time,
) (*Lock, error) {
	r.mu.Lock()
	inDoubt := req.waited && req.unsure || r.turns[name].endedFence >= fence
	owner, grace := r.peer, r.grace
	r.mu.Unlock()
	lease := peerLease(o.ttl, grace)
	k := &roomKeeper{r: r, bound: o.ttl == 0, outlastsDetach: !o.onDetach, delay: o.delay}
	o.onDetach = o.onDetach || grace < shortestGrace
	probe := &Lock{store: name.store, key: name.key, fence: fence, lease: lease}
	for done := 0; done == 0 && inDoubt || needsConfirmation(sent, lease, done); done++ {
		sent = time.Now()
		if err := k.confirm(ctx, probe); err != nil {
			if !saysLost(err) {
				r.background(func() { _ = k.release(r.ctx, probe) })
				return nil, &undoing{err}
			}
			return nil, err
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return nil, r.err
	}
	if r.epoch != req.epoch || o.onDetach && r.conn == nil {
		ended := wire.Errorf(wire.NotHolder, "the lock has ended with the connection that it was granted to").
			With("reason", "detached")
		if r.epoch != req.epoch || !k.outlastsDetach {
			return nil, ended
		}
		r.work.Go(func() { _ = k.release(r.ctx, probe) }) // the peer may resume, and the servers then still have it
		return nil, &undoing{ended}
	}
	if r.turns[name].endedFence >= fence {
		return nil, wire.Errorf(wire.NotHolder, "the lock is not held with fence %d any more", fence)
	}
	l := &Lock{
		store: name.store, key: name.key, owner: owner, holder: owner, fence: fence, lease: lease, onStatus: o.onStatus,
	}
	r.locks[l], r.turns[name].held = o.onDetach, l
	l.group = r.groups.join(sent)
	l.begin(context.Background(), &r.work, k, sent)
	r.work.Go(func() { r.watchForLoss(l) })
	return l, nil
}

// peerLease returns for how long a confirmation shows that a peer's lock is held. ttl is 0 if the lock has none.
func peerLease(ttl, grace time.Duration) time.Duration {
	if grace < shortestGrace {
		grace = gracelessLease
	}
	if ttl == 0 {
		return grace
	}
	return min(ttl, grace)
}

// noteEndedGrants ends the locks whose end the events report, and records it for grants that have no Lock yet. The
// caller holds mu.
func (r *Room) noteEndedGrants(events []wire.Event) {
	for i := range events {
		e := &events[i]
		if e.Type != EventLock || e.State == LockAcquired || e.State == "queue" || e.Owner != r.peer {
			continue
		}
		t := r.turns[lockName{e.Store, e.Key}]
		if t == nil {
			continue
		}
		t.endedFence = max(t.endedFence, e.Fence)
		if t.held != nil && t.held.fence == e.Fence {
			t.held.endAs(e.State)
		}
	}
}

// noteReleases marks the locks that these operations release, so that WithLock does not take their end for a loss.
func (r *Room) noteReleases(ops []Op) {
	for i := range ops {
		if op := &ops[i]; op.Do == "release" {
			r.mu.Lock()
			if t := r.turns[lockName{storeName(op.Store), op.Key}]; t != nil && t.held != nil {
				t.held.releasedInTxn.Store(true)
			}
			r.mu.Unlock()
		}
	}
}

// loseLocks ends all locks of the peer. The caller holds mu.
func (r *Room) loseLocks(why error) {
	for l := range r.locks {
		delete(r.locks, l)
		l.end(why)
	}
}

// Validate reports whether a lock is held with this fence now.
func (r *Room) Validate(ctx context.Context, key string, fence uint64, in ...StoreOption) (bool, error) {
	store, err := storeOf(in)
	if err != nil {
		return false, err
	}
	var ok wire.Valid
	err = r.query(ctx, "validate", fenced{"validate", store, key, fence}, &ok)
	return ok.Valid, err
}
