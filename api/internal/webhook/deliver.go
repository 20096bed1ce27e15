package webhook

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"conclave/fsm"
)

// Node is what delivery needs of a cluster node. cluster.Node documents the methods.
type Node interface {
	View() *fsm.View
	Observe(f func(*fsm.Published)) (remove func())
	AwaitLeadership(ctx context.Context) context.Context
	Do(ctx context.Context, c *fsm.Command) (*fsm.Result, error)
}

// Config configures Deliver.
type Config struct {
	Node    Node
	Sender  *Sender
	Message func(webhook string, n *fsm.Notice) Message
	// Pause is the time after the first failed attempt. Each further one doubles it.
	Pause time.Duration
	Log   *slog.Logger
	// Failures is where failed attempts are noted. It may be nil if nobody reads them.
	Failures *Failures
}

// Deliver sends what waits whenever the node leads, until ctx ends.
func Deliver(ctx context.Context, cfg Config) {
	cfg.Failures = cmp.Or(cfg.Failures, new(Failures))
	for ctx.Err() == nil {
		term := cfg.Node.AwaitLeadership(ctx)
		if term == nil {
			return
		}
		leading, cancel := context.WithCancel(term)
		stop := context.AfterFunc(ctx, cancel)
		cfg.lead(leading)
		cfg.Failures.forgetAll()
		stop()
		cancel()
	}
}

// lead runs a courier for each webhook, until the term is over.
func (cfg *Config) lead(ctx context.Context) {
	changed := newSignal()
	seen := cfg.Node.View()
	lost := newLostStates()
	defer cfg.Node.Observe(func(p *fsm.Published) {
		lost.note(p.Results)
		if !p.View.SameWebhooks(seen) {
			changed.send()
		}
		seen = p.View
	})()
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { lost.run(ctx, cfg.Log) })
	couriers := map[string]*courier{}
	for {
		for name, c := range couriers {
			select {
			case <-c.done:
				delete(couriers, name)
			default:
				c.changed.send()
			}
		}
		for _, w := range cfg.Node.View().Webhooks() {
			if couriers[w.Name] == nil {
				c := newCourier(cfg, w)
				couriers[w.Name] = c
				running.Go(func() {
					c.run(ctx)
					changed.send()
				})
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// signal wakes one goroutine. Sending never blocks.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}
