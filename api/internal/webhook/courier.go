package webhook

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"conclave/fsm"
)

const (
	// GiveUpAfter is how long a notice is tried.
	GiveUpAfter = 72 * time.Hour
	// KeepFor is how long a state that was left out of a message can be fetched after the delivery. A full outbox
	// drops it sooner.
	KeepFor = time.Hour
	// leastTrying is how long a courier tries before it gives anything up. The cluster may have been down for days.
	leastTrying = time.Hour

	sweepEvery = time.Minute
)

// courier delivers the notices of one webhook. It ends when an operator changes the webhook. The next one begins with
// the outbox and without any pause, as after a change of leader.
type courier struct {
	*Config
	hook    *fsm.Webhook // as it was when the courier began
	log     *slog.Logger
	changed signal        // the outbox or the webhook may have changed
	done    chan struct{} // closed when run has returned

	// Only run uses the rest.
	plan    schedule
	seen    uint64 // the number of the last notice in plan
	began   time.Time
	failing bool           // a warning was logged
	counts  fsm.Deliveries // as of the last warning
	toldAt  time.Time
}

// outcome is the end of one attempt.
type outcome struct {
	room   *room
	answer Answer
	over   bool // the notice no longer waits
}

func newCourier(cfg *Config, w *fsm.Webhook) *courier {
	return &courier{
		Config: cfg, hook: w, log: cfg.Log.With("webhook", w.Name), changed: newSignal(), done: make(chan struct{}),
		plan: schedule{pause: cfg.Pause, rooms: map[string]*room{}}, began: time.Now(), counts: w.Counts,
	}
}

// run delivers until the term is over, or the webhook is changed.
func (c *courier) run(term context.Context) {
	defer close(c.done)
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(term)
	defer cancel()
	outcomes := make(chan outcome, atOnce)
	sweep, due := time.NewTicker(sweepEvery), time.NewTimer(sweepEvery)
	defer sweep.Stop()
	defer due.Stop()
	if c.hook.Paused {
		c.log.Warn("a webhook is paused, and sends nothing until: conclave webhook start " + c.hook.Name)
	}
	for {
		w := c.Node.View().Webhook(c.hook.Name)
		if w == nil || w.Rev != c.hook.Rev {
			c.Failures.forgetDropped(c.hook.Name, w)
			return
		}
		c.logDrops(w)
		w.Waiting(c.seen, func(n *fsm.Notice) bool {
			c.plan.add(n)
			c.seen = n.Number
			return true
		})
		for !w.Paused {
			r, again := c.plan.next(time.Now())
			if r == nil {
				if !again.IsZero() {
					due.Reset(time.Until(again))
				}
				break
			}
			if n := w.Notice(r.numbers[0]); n == nil {
				c.plan.advance(r, false)
			} else {
				requests.Go(func() { outcomes <- c.attempt(ctx, term, r, n) })
			}
		}
		select {
		case o := <-outcomes:
			c.note(o)
		case <-sweep.C:
			c.sweep(ctx)
		case <-c.changed:
		case <-due.C:
		case <-ctx.Done():
			return
		}
	}
}

// attempt sends a notice, and commits the outcome to raft. Only then is the room's next notice sent, so that no
// later leader sends this one after it.
func (c *courier) attempt(ctx, term context.Context, r *room, n *fsm.Notice) outcome {
	m := c.Message(c.hook.Name, n)
	a := c.Sender.Send(ctx, &c.hook.Settings, m)
	report := &fsm.Report{Numbers: []uint64{n.Number}, Last: &a.Attempt}
	switch {
	case a.OK() && m.Partial:
		report.Fate = fsm.FateKept
	case a.OK():
		report.Fate = fsm.FateDelivered
	case a.Status == http.StatusGone:
		// Standard Webhooks suggests switching the webhook off. Then one wrong answer would stop all notices, and only
		// an operator could notice.
		report.Fate = fsm.FateGone
	case ctx.Err() != nil || c.showsAlready(a.Attempt):
		return outcome{r, a, false}
	}
	over := report.Fate != fsm.FateWaits
	for c.report(term, report) != nil && over {
		select {
		case <-time.After(c.Pause):
		case <-term.Done():
			return outcome{r, a, false}
		}
	}
	return outcome{r, a, over}
}

// showsAlready reports whether the state has the same failure from the last minute. Another costs no write then.
func (c *courier) showsAlready(a fsm.Attempt) bool {
	w := c.Node.View().Webhook(c.hook.Name)
	return w != nil && w.Last.Status == a.Status && w.Last.Error == a.Error && a.At-w.Last.At < sweepEvery.Milliseconds()
}

// report commits a report to raft. A refusal is no error: the webhook was deleted.
func (c *courier) report(ctx context.Context, r *fsm.Report) error {
	_, err := c.Node.Do(ctx, &fsm.Command{
		Kind: fsm.CommandWebhook, Caller: fsm.Caller{Kind: fsm.CallerSystem},
		Webhook: &fsm.WebhookChange{Do: fsm.WebhookReport, Name: c.hook.Name, Report: r},
	})
	return err
}

// note updates the schedule. It logs when a receiver begins to fail, and when it has caught up.
func (c *courier) note(o outcome) {
	c.Failures.note(c.hook.Name, o)
	if o.over {
		if c.plan.advance(o.room, true); c.failing && len(c.plan.rooms) == 0 {
			c.failing = false
			c.log.Info("a webhook's receiver has caught up")
		}
		return
	}
	c.plan.failed(o.room, time.Now(), o.answer.RetryAfter)
	if !c.failing {
		c.failing = true
		c.log.Warn("a webhook's receiver fails; it is tried again for three days",
			"status", o.answer.Status, "error", o.answer.Error)
	}
}

// logDrops says what was dropped, at most once between two sweeps.
func (c *courier) logDrops(w *fsm.Webhook) {
	now, told := w.Counts, c.counts
	full, large := now.Full-told.Full, now.TooLarge-told.TooLarge
	expired, gone := now.Expired-told.Expired, now.Gone-told.Gone
	evicted := now.Evicted - told.Evicted
	if full+large+expired+gone+evicted > 0 && time.Since(c.toldAt) >= sweepEvery {
		c.counts, c.toldAt = now, time.Now()
		c.log.Warn("a webhook has dropped results", "full", full, "too_large", large, "expired", expired, "gone", gone,
			"evicted", evicted)
	}
}

// sweep gives up what is too old. What one report cannot hold, or loses, is left to the next sweep.
func (c *courier) sweep(ctx context.Context) {
	w := c.Node.View().Webhook(c.hook.Name)
	if w == nil {
		return
	}
	c.plan.forgetDropped(w)
	c.Failures.forgetDropped(w.Name, w)
	report := &fsm.Report{Fate: fsm.FateExpired}
	add := func(n *fsm.Notice, since int64, limit time.Duration) bool {
		old := time.Since(time.UnixMilli(since)) > limit && len(report.Numbers) < fsm.MaxReportNotices
		if old {
			report.Numbers = append(report.Numbers, n.Number)
		}
		return old
	}
	w.Kept(func(n *fsm.Notice) bool {
		add(n, n.KeptAt, KeepFor)
		return true // they were not delivered in the order of their numbers
	})
	if !w.Paused && time.Since(c.began) > leastTrying {
		w.Waiting(0, func(n *fsm.Notice) bool { return add(n, n.At, GiveUpAfter) })
	}
	if report.Numbers != nil {
		_ = c.report(ctx, report)
	}
}
