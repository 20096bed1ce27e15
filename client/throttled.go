package client

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	"conclave/client/wire"
)

// throttledFor is how long a rate limit must keep refusing requests before the client warns. A pause of the same length
// starts the count again.
const throttledFor = 3 * time.Second

// throttleWarning logs one warning when a rate limit slows a client down. The client repeats such requests, so the
// program would otherwise only see that it is slow.
type throttleWarning struct {
	mu     sync.Mutex
	since  time.Time
	until  time.Time // when the last refused request may be repeated
	warned bool
}

// note takes the error of a request that is about to be repeated.
func (t *throttleWarning) note(log *slog.Logger, err error) {
	e, ok := errors.AsType[*wire.Error](err)
	if ok && e.Code == wire.RateLimited && t.isDue(retryAfter(err)) {
		log.Warn("a rate limit of the servers is slowing this client down", "limit", e.Details["limit"], "err", err)
	}
}

func (t *throttleWarning) isDue(wait time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if now.Sub(t.until) >= throttledFor {
		t.since = now
	}
	t.until = now.Add(wait)
	due := !t.warned && now.Sub(t.since) >= throttledFor
	t.warned = t.warned || due
	return due
}
