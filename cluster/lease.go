package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"conclave/fsm"
)

// Renew extends a lease: of a lock, or of a peer without a socket. It returns the time left, counted from when the
// leader recorded the renewal. It returns 0 for a lock without a TTL and a peer with a socket, which do not expire.
// The error is a *fsm.Refusal (not_holder, not_found, session_ended, no_session, limit_exceeded) or an
// *UnavailableError.
func (n *Node) Renew(ctx context.Context, r fsm.LeaseRef) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, n.env.deadline)
	defer cancel()
	var answer renewAnswer
	err := n.link.askLeader(ctx, methodRenew, renewRequest{r}, &answer, func(l *leadership) error {
		left, err := l.renew(ctx, r)
		answer.LeftMs = left.Milliseconds()
		return err
	})
	if err == nil && answer.Refusal != nil {
		err = answer.Refusal
	}
	if err != nil && !terminal(err) { // safe to repeat, so not an UnknownError
		err = &UnavailableError{"no leader confirmed the renewal in time"}
	}
	return time.Duration(answer.LeftMs) * time.Millisecond, err
}

// TimeLeft asks the leader for the time left of leases. Leases that it does not know are absent. If the leader does
// not answer, TimeLeft returns nil.
func (n *Node) TimeLeft(ctx context.Context, refs []fsm.LeaseRef) map[fsm.LeaseRef]time.Duration {
	ctx, cancel := context.WithTimeout(ctx, n.env.timeout)
	defer cancel()
	var answer timeLeftAnswer
	request := timeLeftRequest{refs}
	err := n.link.askLeader(ctx, methodTimeLeft, request, &answer, func(l *leadership) (err error) {
		answer, err = l.timeLeft(ctx, request)
		return err
	})
	if err != nil || len(answer.LeftMs) != len(refs) {
		return nil
	}
	left := make(map[fsm.LeaseRef]time.Duration)
	for i, ms := range answer.LeftMs {
		if ms >= 0 {
			left[refs[i]] = time.Duration(ms) * time.Millisecond
		}
	}
	return left
}

// renew extends a lease, then asks a majority whether this node still leads, then acknowledges the renewal. If the
// end of the lease is proposed, it waits for the result.
func (l *leadership) renew(ctx context.Context, ref fsm.LeaseRef) (time.Duration, error) {
	// The holder may know of the lock before this node has applied the entry that granted it.
	if err := l.awaitAcknowledged(ctx); err != nil {
		return 0, err
	}
	for ctx.Err() == nil {
		left, unsettled, no := l.extend(ref)
		if no != nil { // a refusal is final, and a newer leader may have granted the lease
			return 0, cmp.Or[error](l.confirmLeading(ctx), no)
		}
		if unsettled == nil {
			return left, l.confirmLeading(ctx)
		}
		select {
		case <-unsettled:
		case <-ctx.Done():
		}
	}
	return 0, errNotLeader
}

// extend extends one lease in this leader's memory, without waiting. The result counts only once the leadership has been
// confirmed afterwards. If the lease is about to change, extend returns a channel that is closed when it is worth
// trying again.
func (l *leadership) extend(ref fsm.LeaseRef) (left time.Duration, unsettled <-chan struct{}, no *fsm.Refusal) {
	view := l.machine.View()
	d, ok := view.Lease(ref)
	if !ok || d.Timer.Kind == fsm.ControlDelayEnd { // a delay has no holder
		return 0, nil, refuseLease(view, ref)
	}
	if d.TTL == 0 { // it lasts as long as its peer or the peer's socket: nothing to extend
		return 0, nil, nil
	}
	if no := view.RefuseLease(&d, l.clusterTime()); no != nil {
		return 0, nil, no
	}
	left, unsettled, held := l.timers.renew(d)
	if !held { // the state has changed since the view
		changed := make(chan struct{})
		close(changed)
		return 0, changed, nil
	}
	return left, unsettled, nil
}

// refuseLease returns the reason why there is no lease to renew.
func refuseLease(v *fsm.View, ref fsm.LeaseRef) *fsm.Refusal {
	session := v.Session(ref.Room)
	switch {
	case ref.Session != "" && (session == nil || session.ID != ref.Session):
		return &fsm.Refusal{Code: fsm.CodeSessionEnded, Message: "that session is over"}
	case session == nil:
		return fsm.NoSession()
	case ref.Key == "":
		return &fsm.Refusal{Code: fsm.CodeNotFound, Message: "the session has no such peer, or it is detached"}
	}
	return &fsm.Refusal{
		Code: fsm.CodeNotHolder, Message: "the caller does not hold the lock with this fence",
		Details: fsm.Details{Store: ref.Store, Key: ref.Key},
	}
}

func (l *leadership) timeLeft(ctx context.Context, r timeLeftRequest) (timeLeftAnswer, error) {
	// The node that asks may have applied a grant before this one.
	view := l.machine.View()
	if slices.ContainsFunc(r.Leases, func(ref fsm.LeaseRef) bool { _, ok := view.Lease(ref); return !ok }) {
		if err := l.awaitAcknowledged(ctx); err != nil {
			return timeLeftAnswer{}, err
		}
		view = l.machine.View()
	}
	answer := timeLeftAnswer{LeftMs: make([]int64, len(r.Leases))}
	for i, ref := range r.Leases {
		answer.LeftMs[i] = -1
		if d, ok := view.Lease(ref); ok {
			answer.LeftMs[i] = l.timers.timeLeft(d).Milliseconds()
		}
	}
	return answer, nil
}
