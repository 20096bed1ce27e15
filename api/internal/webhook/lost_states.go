package webhook

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"conclave/fsm"
)

// The log names at most lostPerSecond rooms a second. Up to maxLostWaiting rooms are queued for the log, and any others
// are only counted.
const (
	lostPerSecond  = 100
	maxLostWaiting = 4096
)

// lostStates logs the rooms whose final state a receiver will never get, so that an operator can tell their owners.
type lostStates struct {
	waiting chan fsm.ResultFate
	unnamed atomic.Int64
}

func newLostStates() *lostStates {
	return &lostStates{waiting: make(chan fsm.ResultFate, maxLostWaiting)}
}

// note runs on the goroutine that applies the log, and never blocks.
func (l *lostStates) note(results []fsm.ResultFate) {
	for _, r := range results {
		if lossReason(r) == "" {
			continue
		}
		select {
		case l.waiting <- r:
		default:
			l.unnamed.Add(1)
		}
	}
}

// lossReason returns the name of the counter for a lost state, and "" for a state that is not lost.
func lossReason(r fsm.ResultFate) string {
	switch {
	case r.Dropped:
		return "full"
	case r.Fate == fsm.FateExpired:
		return "expired"
	case r.Fate == fsm.FateGone:
		return "gone"
	}
	return ""
}

// run logs until ctx ends. Rooms that are still queued at that point are only counted.
func (l *lostStates) run(ctx context.Context, log *slog.Logger) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
		for range min(len(l.waiting), lostPerSecond) {
			r := <-l.waiting
			log.Warn("a webhook has dropped the final state of a room",
				"webhook", r.Webhook, "room", r.Room, "session", r.Session, "reason", lossReason(r))
		}
		unnamed := l.unnamed.Swap(0)
		if ctx.Err() != nil {
			unnamed += int64(len(l.waiting))
		}
		if unnamed > 0 {
			log.Warn("webhooks have dropped more final states than the log can name", "count", unnamed)
		}
	}
}
