package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"conclave/client"
)

const (
	// maxPersonRate bounds --writes and --presence.
	maxPersonRate = 1000
	// maxUnanswered bounds the scheduled requests of one kind that wait for a response. Further ones count as failed.
	maxUnanswered = 200_000
	// appDeadline is the time after which the clients for apps give up on a write by default.
	appDeadline = 10 * time.Second
)

var errTooManyUnanswered = errors.New("too many requests have no response")

// activity is one thing that a person does in a call. round counts how often that person's turn has come.
type activity func(c *call, ctx context.Context, person, round int) error

func (c *calls) areInUse() bool { return c.writes+c.presence > 0 }

// use lets the people write and send presence for --duration, and waits for all responses.
func (c *calls) use(ctx context.Context) {
	var both sync.WaitGroup
	both.Go(func() { c.schedule(ctx, c.rows["change"], c.writes, (*call).change) })
	both.Go(func() { c.schedule(ctx, c.rows["presence"], c.presence, (*call).showPresence) })
	both.Wait()
}

// schedule starts an activity of each person so often in a second, however slow the cluster is. Latency counts from
// the time at which it was due. A call that is being replaced misses its turn.
func (c *calls) schedule(ctx context.Context, row *tallyRow, perSecond float64, do activity) {
	if perSecond == 0 {
		return
	}
	people := c.atOnce * peoplePerCall
	pacer := Pacer{Start: time.Now(), Rate: perSecond * float64(people)}
	unanswered := make(chan struct{}, maxUnanswered)
	var requests sync.WaitGroup
	for i := range int(pacer.Rate * c.duration.Seconds()) {
		due := pacer.Start.Add(pacer.at(int64(i)))
		if !wait(ctx, due) {
			break
		}
		if len(unanswered) == maxUnanswered {
			row.failed(errTooManyUnanswered)
			continue
		}
		slot := &c.slots[i%c.atOnce]
		if !slot.mu.TryRLock() {
			continue
		}
		unanswered <- struct{}{}
		requests.Go(func() {
			defer func() { <-unanswered }()
			defer slot.mu.RUnlock()
			if slot.call == nil {
				return
			}
			attempt, cancel := c.attempt(ctx)
			defer cancel()
			attempt, giveUp := context.WithDeadline(attempt, due.Add(appDeadline))
			defer giveUp()
			if err := do(slot.call, attempt, i/c.atOnce%peoplePerCall, i/people); err == nil {
				c.tally.note(row, i, true, due)
			} else {
				row.failed(err)
			}
		})
	}
	requests.Wait()
	row.busy.Store(int64(time.Since(pacer.Start)))
}

// change writes a small value to the person's own key, or adds to the room's counter, in turn.
func (c *call) change(ctx context.Context, person, round int) (err error) {
	if room := c.people[person].room; (person+round)%2 == 0 {
		_, err = room.Put(ctx, fmt.Sprint(changedKeys, person), round)
	} else {
		_, err = room.Add(ctx, changedKeys+"count", 1)
	}
	if err == nil {
		c.changed.Add(1)
	} else {
		c.unsure.Add(1)
	}
	return err
}

func (c *call) showPresence(ctx context.Context, person, round int) error {
	_, err := c.people[person].room.Send(ctx, "~presence", [2]int{person, round}, client.Ephemeral())
	return err
}

// countLosses returns an OnStatus that counts one person's broken sockets and lost peers.
func (c *calls) countLosses(p *participant) func(client.Status) {
	var was client.State
	return func(now client.Status) {
		if was == client.Attached && now.State == client.Backoff {
			c.brokenSockets.Add(1)
		}
		if now.Rejoined && !p.leaving.Load() { // a client that has missed the response to its leave rejoins to learn it
			c.lostPeers.Add(1)
		}
		was = now.State
	}
}
