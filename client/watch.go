package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"conclave/client/wire"
)

// watchBytes bounds, about, the size of the events that wait for the consumer of a Watch. If there
// are more, and they also exceed a snapshot, the watch starts anew from a snapshot when the consumer
// comes back. Other watches on the connection do not notice.
const watchBytes = 1 << 20

// watchState is the state of a watch.
type watchState uint8

const (
	dropped watchState = iota // no server knows it; the consumer asks again
	asked                     // the request has no answer yet
	loading                   // accepted; the snapshot has not come yet
	live                      // it gets events
)

// Watch delivers the state of a room and then its changes: first a Snapshot, then every event once
// and in the order of revisions, all events of a transaction together. This holds when the
// connection is lost and the Room moves to another node. If the servers no longer know all events
// since then, or the program was too slow, the next Update is another Snapshot, whose Reset says
// why.
//
// One goroutine at a time may use a Watch. What an Update refers to must not be changed. To keep a
// copy of the state, use a Mirror.
type Watch struct {
	r       *Room
	filters []wire.Filter
	wake    chan struct{} // of capacity 1: there is news for the consumer

	// All below is guarded by mu of the Room.
	state   watchState
	id      uint64 // of the request, or the hello, that made it known to the server
	byHello bool
	reset   string // why it starts anew; "" for the first time
	begun   bool   // the consumer was given a snapshot
	queue   []Update
	bytes   int       // about, of the events in queue
	known   stateSize // after the last snapshot and the events that the consumer has taken
	rev     uint64    // of the last update that the consumer was given

	ephemeral      []wire.Ephemeral // delivered when queue is empty
	ephemeralBytes int              // of their data

	err error // it has ended
}

// Watch watches what the filters select; without filters, everything that the caller may read. If a
// filter names a key that the caller may not read, the error is ErrForbidden; if a pattern is
// malformed, it is ErrBadRequest.
//
// The servers allow 64 filters for all watches of a Room together.
func (r *Room) Watch(ctx context.Context, filters ...Filter) (*Watch, error) {
	if err := checkFilters(filters); err != nil {
		return nil, err
	}
	if len(filters) == 0 {
		filters = []Filter{{}}
	}
	w := &Watch{r: r, filters: slices.Clone(filters), wake: make(chan struct{}, 1)}
	r.mu.Lock()
	if r.err != nil {
		defer r.mu.Unlock()
		return nil, fmt.Errorf("watch: %w", r.err)
	}
	r.stream.watches = append(r.stream.watches, w)
	r.mu.Unlock()
	if err := w.ask(ctx); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// Next waits for the next Update. It returns an error when ctx ends, when the Room has ended, or
// when the Watch was closed (ErrClosed). After the end of ctx, Next can be called again and misses
// nothing.
func (w *Watch) Next(ctx context.Context) (Update, error) {
	for {
		u, state, err := w.pop()
		if err != nil || u != nil {
			return deref(u), err
		}
		if state == dropped {
			if err := w.ask(ctx); err != nil {
				return Update{}, err
			}
			continue
		}
		select {
		case <-w.wake:
		case <-ctx.Done():
			return Update{}, fmt.Errorf("watch: %w", ctx.Err())
		}
	}
}

func deref(u *Update) Update {
	if u == nil {
		return Update{}
	}
	return *u
}

// pop takes the next update out of the queue; it returns nil if there is none. Updates that came
// before the end of the watch are still delivered.
func (w *Watch) pop() (*Update, watchState, error) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if len(w.queue) == 0 && len(w.ephemeral) > 0 {
		u := Update{Rev: w.rev, Ephemeral: w.ephemeral}
		w.ephemeral, w.ephemeralBytes = nil, 0
		return &u, w.state, nil
	}
	if len(w.queue) == 0 {
		return nil, w.state, w.err
	}
	u := w.queue[0]
	w.queue = w.queue[1:]
	w.bytes -= size(&u)
	w.known.follow(u.Events)
	w.rev = u.Rev
	w.begun = w.begun || u.Snapshot != nil
	return &u, w.state, nil
}

// All returns an iterator over the updates. It ends with an error when ctx or the Watch ends.
func (w *Watch) All(ctx context.Context) iter.Seq2[Update, error] { return all(ctx, w.Next) }

// Rev returns the revision up to which everything was delivered.
func (w *Watch) Rev() uint64 {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if w.state == live && len(w.queue) == 0 {
		return w.r.stream.rev
	}
	return w.rev
}

// Close ends the watch. It may be called twice, and always returns nil.
func (w *Watch) Close() error {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if w.err == nil {
		w.r.stream.remove(w)
		w.unwatch()
		w.queue, w.ephemeral = nil, nil
		w.fail(fmt.Errorf("watch: %w", ErrClosed))
	}
	return nil
}

// ask asks the server for the watch.
func (w *Watch) ask(ctx context.Context) error {
	req, err := newRequest("watch", struct {
		Do    string        `json:"do"`
		Watch []wire.Filter `json:"watch"`
		Kept  bool          `json:"kept,omitempty"`
		Last  int           `json:"kept_last,omitempty"`
	}{"watch", w.filters, asksForKept(w.filters), keptLast(w.filters)})
	if err != nil {
		return err
	}
	req.read = true
	req.queued = func(id uint64) { w.state, w.id, w.byHello = asked, id, false }
	req.accepted = func() {
		if w.state == asked && w.id == req.id {
			w.state = loading
		}
	}
	if err = w.r.ask(ctx, req, nil); err == nil {
		return nil
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	var refused *wire.Error
	if errors.As(err, &refused) {
		w.state = dropped
	} else if w.state != dropped {
		w.unwatch()
	}
	return err
}

// unwatch tells the server, if there is a connection, that the watch is not wanted any more. The caller holds mu.
func (w *Watch) unwatch() {
	state := w.state
	w.state = dropped
	switch {
	case state == dropped:
	case w.byHello:
		w.r.unwatchHelloFilters()
	default:
		w.r.unwatchRequest(w.id)
	}
}

// unwatchHelloFilters removes those filters of the connection's hello that no watch needs any more. The caller holds
// mu.
func (r *Room) unwatchHelloFilters() {
	if r.conn == nil {
		return // attach does it, if a hello is under way
	}
	var unused []int
	inHello := r.stream.inHello
	for i, w := range inHello {
		if w != nil && (w.state == dropped || !w.byHello) {
			unused, inHello[i] = append(unused, i), nil
		}
	}
	if len(unused) > 0 && !slices.ContainsFunc(inHello, func(w *Watch) bool { return w != nil }) {
		r.unwatchRequest(r.hello)
		return
	}
	for _, i := range unused {
		r.post("unwatch", struct {
			Do     string `json:"do"`
			Watch  uint64 `json:"watch"`
			Filter int    `json:"filter"`
		}{"unwatch", r.hello, i})
	}
}

// reload marks a watch that the server knows: it starts anew. The caller holds mu, as for all
// methods below.
func (w *Watch) reload(why string) {
	w.state = loading
	w.reset = why
}

// load starts the watch from a snapshot. It drops the updates that the consumer has not taken.
func (w *Watch) load(whole *wire.Snapshot, rev uint64) {
	u := Update{Rev: rev, Snapshot: only(w.filters, whole)}
	if w.begun {
		u.Reset = w.reset
	}
	w.queue, w.bytes = []Update{u}, 0
	w.known = sizeOfSnapshot(u.Snapshot)
	w.state, w.reset = live, ""
	w.wakeConsumer()
}

// event queues the events of one revision that pass. An empty queue takes any number of events; a
// queue that becomes too long is dropped.
func (w *Watch) event(u Update) {
	if u.Events = withoutOwn(w.filters, passing(w.filters, u.Events), w.r.peer); len(u.Events) == 0 {
		return
	}
	n := size(&u)
	if len(w.queue) > 0 && w.bytes+n > w.maxBytes() {
		w.queue, w.bytes = nil, 0
		w.unwatch()
		w.reset = "slow"
		w.wakeConsumer()
		return
	}
	w.queue = append(w.queue, u)
	w.bytes += n
	w.wakeConsumer()
}

// size returns about how much memory an update of events takes. A snapshot does not count: the
// limits of the session bound it.
func size(u *Update) int {
	n := 0
	for i := range u.Events {
		e := &u.Events[i]
		n += eventBytes + len(e.Key) + len(e.Value) + len(e.Data)
		if e.Peer != nil {
			n += 200 + len(e.Peer.Data)
		}
	}
	return n
}

// fail ends the watch.
func (w *Watch) fail(err error) {
	w.err = err
	w.wakeConsumer()
}

// wakeConsumer wakes the goroutine that waits in Next.
func (w *Watch) wakeConsumer() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}
