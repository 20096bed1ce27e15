package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"conclave/client/wire"
)

// renewalsOutcome is what has become of one attempt of a renewal.
type renewalsOutcome struct {
	number     int
	sent       time.Time
	notRenewed []int
	err        error
}

// renew sends one request for these locks, and repeats it until it has a response that decides, or all of them have
// ended. Earlier attempts stay open, because a late response still counts.
func (r *renewer) renew(locks []*sharedLock, token string) {
	h := r.h
	ctx, cancel := context.WithCancel(h.ctx)
	defer cancel()
	body := renewalsBody(locks)
	outcomes := make(chan renewalsOutcome)
	var (
		server   uint32
		attempts int
		repeatAt time.Time
		silent   bool // the latest attempt has no outcome
		repeated bool // an attempt has gone unanswered
	)
	for {
		left, shortest := untilFirstExpiry(locks)
		if left == never {
			return
		}
		if !time.Now().Before(repeatAt) {
			if attempts > 0 {
				endanger(locks)
				h.leave(server)
			}
			repeated, silent = repeated || silent, true
			server, repeatAt = h.current.Load(), time.Now().Add(h.untilRepeat(shortest, repeated))
			attempts++
			at, number := server, attempts
			h.work.Go(func() { h.attemptRenewals(ctx, at, token, body, number, outcomes) })
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(min(left, time.Until(repeatAt), clockCheck)):
		case o := <-outcomes:
			silent = silent && o.number != attempts
			switch {
			case o.err == nil && isIndexList(o.notRenewed, len(locks)):
				h.renewalTook.Store(int64(time.Since(o.sent)))
				r.confirm(locks, o)
				return
			case !isNodeUnavailable(o.err):
				handBack(locks...)
				return
			case o.number != attempts:
			case attempts%max(2, len(h.bases)) == 0: // all nodes have had their chance
				repeatAt = time.Now().Add(min(shortest/30, time.Second))
			default:
				repeatAt = time.Now()
			}
		}
	}
}

// renewalsBody returns the request for some locks.
func renewalsBody(locks []*sharedLock) []byte {
	body := append(make([]byte, 0, len(locks)*(len(locks[0].item)+16)), `{"locks":[`...)
	for _, s := range locks {
		body = append(append(body, s.item...), ',')
	}
	return append(body[:len(body)-1], "]}"...)
}

// untilFirstExpiry ends the locks whose lease has run out, and returns when the next one will, and the shortest lease
// that is still held. Both are never if all have ended.
func untilFirstExpiry(locks []*sharedLock) (first, shortest time.Duration) {
	first, shortest = never, never
	for _, s := range locks {
		if s.held.Err() != nil {
			continue
		}
		if left := trusted(s.lease) - s.age(); left > 0 {
			first, shortest = min(first, left), min(shortest, s.lease)
		} else {
			s.expire()
		}
	}
	return first, shortest
}

func (h *HTTP) attemptRenewals(
	ctx context.Context, server uint32, token string, body []byte, number int, to chan<- renewalsOutcome,
) {
	o := renewalsOutcome{number: number, sent: time.Now()}
	var result wire.RenewalsResult
	c := newCall(http.MethodPost, "/v1/renewals", nil)
	c.body = body
	c.header.Set("Content-Type", "application/json")
	o.err = h.attempt(ctx, c, h.base(server), token, &result)
	o.notRenewed = result.NotRenewed
	select {
	case to <- o:
	case <-ctx.Done():
	}
}

// isIndexList reports whether a response has the required field, with ascending indexes of n locks.
func isIndexList(list []int, n int) bool {
	return list != nil && slices.IsSorted(list) && (len(list) == 0 || list[0] >= 0 && list[len(list)-1] < n)
}

// isNodeUnavailable reports whether a node has said so itself, or could not be reached. A proxy may refuse only this
// route.
func isNodeUnavailable(err error) bool {
	return errors.Is(err, ErrUnavailable) && !errors.As(err, new(foreignError))
}

// confirm applies a success. A lock whose lease has run out meanwhile stays lost.
func (r *renewer) confirm(locks []*sharedLock, o renewalsOutcome) {
	renewed := make([]*sharedLock, 0, len(locks))
	for i, s := range locks {
		if _, listed := slices.BinarySearch(o.notRenewed, i); listed {
			handBack(s)
		} else if s.Err() == nil {
			if s.confirm(o.sent) {
				s.notify()
			}
			renewed = append(renewed, s)
		}
	}
	r.list(renewed...)
}

func endanger(locks []*sharedLock) {
	for _, s := range locks {
		s.mu.Lock()
		s.jeopardy = true
		s.mu.Unlock()
		s.notify()
	}
}

func (s *sharedLock) notify() {
	select {
	case s.news <- struct{}{}:
	default:
	}
}
