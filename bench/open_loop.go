package main

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// timed is one put of an open loop: its time counts from when it was due.
type timed struct {
	due  time.Time
	took time.Duration
}

// openLoop repeats an operation at a fixed rate, however long each one takes.
type openLoop struct {
	begin  time.Time
	end    time.Time // no operation is due after it; zero means never
	every  time.Duration
	random bool // the gaps are exponentially distributed, and every is their mean

	mu      sync.Mutex // guards the fields below
	started int
	nextDue time.Duration // since begin
	all     []timed
}

// run runs the operations that are due, in several goroutines (lanes), until the end, an error, or the end of ctx.
func (o *openLoop) run(ctx context.Context, lanes int, do func(lane, n int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for lane := range lanes {
		group.Go(func() error {
			for {
				n, due := o.next()
				over := ctx.Err() != nil || !o.end.IsZero() && due.After(o.end)
				if over || pause(ctx, time.Until(due)) != nil {
					return nil // the end of ctx is how a caller stops the loop
				}
				if err := do(lane, n); err != nil {
					return err
				}
				took := time.Since(due)
				o.mu.Lock()
				o.all = append(o.all, timed{due, took})
				o.mu.Unlock()
			}
		})
	}
	return group.Wait()
}

// next returns the number of the next operation, and when it is due.
func (o *openLoop) next() (n int, due time.Time) {
	gap := o.every
	if o.random {
		gap = time.Duration(rand.ExpFloat64() * float64(gap))
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	n, due = o.started, o.begin.Add(o.nextDue)
	o.started++
	o.nextDue += gap
	return n, due
}

func (o *openLoop) puts() []timed {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.all
}
