package client

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"conclave/client/wire"
)

// StreamOptions reduce what the servers send to the watches and mirrors of a Room. They are meant for large rooms and
// large values.
type StreamOptions struct {
	// Deltas lets the servers send only the changed parts of large objects and arrays. Events still have whole values.
	// The Room keeps the latest value of each watched object and array for this.
	Deltas bool
	// Interval asks for at most one Update per interval, from 10 ms to 10 s. It has only the last put or delete of each
	// key, and all other events. Any response of the servers ends the interval early.
	Interval time.Duration
	// PeerCount replaces the other peers with their number: see Room.PeerCount.
	PeerCount bool
	// OwnLocks leaves out the other holders and waiters of locks.
	OwnLocks bool
}

// ObserveWith is Observe with StreamOptions.
func (c *Client) ObserveWith(ctx context.Context, room string, o StreamOptions, onStatus func(Status)) (*Room, error) {
	return c.open(ctx, room, JoinOptions{Stream: o, OnStatus: onStatus}, true)
}

// PeerCount returns the number of peers as the servers have last reported it, which they do up to ten times per
// second. It needs StreamOptions.PeerCount, and fails with ErrForbidden if the caller may not see peers.
func (r *Room) PeerCount(ctx context.Context) (int, error) { return r.NextPeerCount(ctx, -1) }

// NextPeerCount is PeerCount, but waits until the number differs from the known one.
func (r *Room) NextPeerCount(ctx context.Context, known int) (n int, err error) {
	waited := r.awaitCounts(ctx, func() bool {
		switch s := &r.stream; {
		case !r.opts.Stream.PeerCount:
			err = wire.Errorf(wire.BadRequest, "join the room with StreamOptions.PeerCount")
		case s.peerCount == nil:
			return false
		case string(s.peerCount) == "null":
			err = wire.Errorf(wire.Forbidden, "the caller's role does not allow this: peers").With("action", "peers")
		default:
			err = json.Unmarshal(s.peerCount, &n)
		}
		return err != nil || n != known
	})
	if waited != nil {
		err = waited
	}
	if err != nil {
		return 0, fmt.Errorf("peer count: %w", err)
	}
	return n, nil
}

// awaitCounts waits until done returns true. It calls done with mu held, now and whenever the peer count, a tally or
// the connection has changed.
func (r *Room) awaitCounts(ctx context.Context, done func() bool) error {
	for r.ctx.Err() == nil {
		r.mu.Lock()
		if r.stream.countsChanged == nil {
			r.stream.countsChanged = make(chan struct{})
		}
		ok, changed := done(), r.stream.countsChanged
		r.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-r.ctx.Done():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return r.Err()
}

func (s *roomStream) wakeCounts() {
	if s.countsChanged != nil {
		close(s.countsChanged)
		s.countsChanged = nil
	}
}

// updates returns the events of a frame as updates. With an interval only the whole frame is a consistent state.
func (s *roomStream) updates(f *wire.Frame) []Update {
	if s.hasInterval && f.Rev != nil {
		return []Update{{Rev: *f.Rev, Events: f.Events}}
	}
	return byRevision(f.Events)
}

// deltaBases has the objects and arrays that one connection has delivered, by store and key.
type deltaBases map[[2]string]json.RawMessage

// expand replaces the deltas of a frame with whole values, and remembers the values for the next ones.
func (b deltaBases) expand(f *wire.Frame) (err error) {
	if f.Reset != "" {
		clear(b)
	}
	if f.Snapshot != nil {
		for store, entries := range f.Snapshot.Stores {
			for i := range entries {
				b.set(store, entries[i].Key, entries[i].Value)
			}
		}
	}
	for i := range f.Events {
		switch e := &f.Events[i]; e.Type {
		case EventPut, EventDelete:
			if e.Delta != nil {
				if e.Value, err = wire.ApplyDelta(b[[2]string{e.Store, e.Key}], e.Delta); err != nil {
					return fmt.Errorf("connection: %w: key %q: %w", errUnreadable, e.Key, err)
				}
				e.Delta = nil
			}
			b.set(e.Store, e.Key, e.Value)
		case EventSession:
			clear(b)
		}
	}
	return nil
}

func (b deltaBases) set(store, key string, value json.RawMessage) {
	if len(value) > 0 && (value[0] == '{' || value[0] == '[') {
		b[[2]string{store, key}] = value
	} else {
		delete(b, [2]string{store, key})
	}
}
