package client

import "time"

// lockToken is what the TokenSource has returned for a lock.
type lockToken struct {
	lock  *sharedLock
	token string
	err   error
}

// groupByToken asks for the token of each lock in that lock's context, and sends those with equal tokens together. A
// token that fails or is slow holds up only its own lock, which then renews itself.
func (r *renewer) groupByToken(due []*sharedLock) {
	if r.h.cfg.Token == nil {
		r.send(due, "")
		return
	}
	left, shortest := untilFirstExpiry(due)
	late := time.After(min(left, shortest/5, clockCheck)) // nobody else watches these leases
	tokens := make(chan lockToken, len(due))
	waiting := make(map[*sharedLock]struct{}, len(due))
	for _, s := range due {
		waiting[s] = struct{}{}
		r.h.work.Go(func() {
			token, err := r.h.cfg.token(s.held)
			tokens <- lockToken{s, token, err}
		})
	}
	ready := map[string][]*sharedLock{}
	flush := func() {
		for token, locks := range ready {
			r.send(locks, token)
		}
		clear(ready)
	}
	defer flush()
	tick := time.NewTicker(shortestStep)
	defer tick.Stop()
	for len(waiting) > 0 {
		select {
		case got := <-tokens:
			delete(waiting, got.lock)
			if got.err != nil {
				handBack(got.lock)
			} else {
				ready[got.token] = append(ready[got.token], got.lock)
			}
		case <-tick.C:
			flush()
		case <-late:
			for s := range waiting {
				handBack(s)
			}
			return
		}
	}
}
