package stack

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"conclave/client"
	"conclave/client/wire"
)

const (
	presence  = "~presence"
	lockedKey = "open/stage"
)

// errTaken matches the refusal of a patch whose test has failed.
var errTaken error = &wire.Error{Code: wire.Conflict, Details: map[string]any{"reason": "test"}}

// everything selects all that a mirror can hold.
var everything = []client.Filter{client.Keys("*"), client.Types(client.EventPeer), client.KeptMessages("*")}

// person is a peer of the hall that uses the Go client.
type person struct {
	*device
	room     *client.Room
	stream   client.StreamOptions
	announce chan struct{} // its presence has to be sent

	seen     sync.Mutex // guards what follows
	value    int        // its own presence
	presence map[string]string
	tally    *client.TallyResult
}

func (w *world) newPerson(user string) *person {
	p := &person{device: w.newDevice(user, guest), announce: make(chan struct{}, 1), presence: map[string]string{}}
	p.stream = client.StreamOptions{
		Deltas: p.rand.IntN(2) == 0, PeerCount: p.rand.IntN(3) == 0, OwnLocks: p.rand.IntN(4) == 0,
		Interval: oneOf(p.rand, 0, 0, 20*time.Millisecond, 300*time.Millisecond),
	}
	return p
}

// live joins after some time, and works until the calm. The person stays in the room until the storm ends.
func (p *person) live(after time.Duration) {
	p.rest(after)
	if err := p.join(); err != nil {
		p.failed(hall, "join", err)
		return
	}
	for p.rest(upTo(p.rand, 250*time.Millisecond)) {
		p.act()
	}
	time.Sleep(upTo(p.rand, 100*time.Millisecond))
	p.changePresence(1)
}

func (p *person) join() error {
	ctx, cancel := context.WithTimeout(p.ctx, callLimit)
	defer cancel()
	c, err := client.Dial(ctx, p.config())
	for err != nil && ctx.Err() == nil { // Dial tries only for a few seconds
		c, err = client.Dial(ctx, p.config())
	}
	if err != nil {
		return err
	}
	p.watching.Go(func() { <-p.ctx.Done(); c.Close() })
	p.room, err = c.Join(ctx, hall, client.JoinOptions{Stream: p.stream, OnStatus: func(s client.Status) {
		if s.State == client.Attached {
			p.changePresence(0) // a peer sends its value again after a reconnect
		}
	}})
	if err != nil {
		return err
	}
	p.watching.Go(p.sendPresence)
	p.watching.Go(func() { p.failed(hall, "watch presence", p.watchPresence()) })
	p.watching.Go(func() { p.failed(hall, "tally", p.watchTally()) })
	filters := oneOf(p.rand, everything, everything, []client.Filter{client.Keys("open/*", "secret/*")},
		[]client.Filter{client.Keys("open/*", "doc/*"), client.KeptMessages("chat", "sta*")})
	m, err := p.room.Mirror(ctx, filters...)
	if err == nil {
		p.rec.follow(p.user, filters, p.stream, m)
	}
	return err
}

// act does one thing.
func (p *person) act() {
	switch n := p.rand.IntN(12); {
	case n < 3:
		key := fmt.Sprint(oneOf(p.rand, "open/", "secret/"), p.rand.IntN(2))
		var opts []client.WriteOption
		if p.rand.IntN(4) == 0 {
			opts = append(opts, oneOf[client.WriteOption](p.rand, client.Bound(), client.TTL(time.Second)))
		}
		_ = p.write(key, func(ctx context.Context, value string) (uint64, error) {
			return revOf(p.room.Put(ctx, key, value, opts...))
		})
	case n < 5:
		topic := oneOf(p.rand, "chat", "staff")
		_ = p.write(topic, func(ctx context.Context, value string) (uint64, error) {
			return p.room.Send(ctx, topic, value)
		})
	case n < 7: // the votes are in the same revision as the value
		vote := client.PutOp("vote/"+p.user, oneOf(p.rand, "pizza", "soup"))
		_ = p.write("open/voter", func(ctx context.Context, value string) (uint64, error) {
			res, err := p.room.Txn(ctx, client.Txn{Then: []client.Op{vote, client.PutOp("open/voter", value)}})
			if err != nil {
				return 0, err
			}
			return res.Rev, nil
		})
	case n < 9: // with a policy that hides the document, the response to this has no value
		_, err := p.room.Update(p.ctx, "doc/plan", map[string]int{p.user: p.rand.Int()})
		p.failed(hall, "update", err)
		p.pushBounds()
		p.takeSeat()
	case n < 10:
		p.changePresence(1)
	default:
		p.hold()
	}
}

// pushBounds moves a sum and a list towards their bounds, which no fault may let them pass.
func (p *person) pushBounds() {
	const key = "doc/bounded"
	initial := client.Initial(map[string]int{"n": 2})
	got, err := p.room.Add(p.ctx, key, oneOf(p.rand, -1, 1), initial, client.Path("n"), client.Min(1), client.Max(3))
	if err == nil && got.Value != nil && !slices.Contains([]string{"1", "2", "3"}, string(got.Value)) {
		err = fmt.Errorf("the sum is %s", got.Value)
	}
	if err == nil {
		got, err = p.room.Append(p.ctx, key, []string{"x"}, initial, client.Path("list"), client.MaxLength(2))
	}
	if err == nil && bytes.Count(got.Value, []byte("x")) > 2 {
		err = fmt.Errorf("the value is %s", got.Value)
	}
	if errors.Is(err, client.ErrBound) && p.rand.IntN(2) == 0 {
		got, err = p.room.Remove(p.ctx, key, []string{"x"}, initial, client.Path("list"))
		if err == nil && bytes.Contains(got.Value, []byte("x")) {
			err = fmt.Errorf("after a remove, the value is %s", got.Value)
		}
	}
	if !errors.Is(err, client.ErrBound) && !errors.Is(err, client.ErrForbidden) { // some policies hide the document
		p.failed(hall, "bounds", err)
	}
}

// takeSeat sets a field if it is absent, and notes that in a list. No fault may give a seat away twice.
func (p *person) takeSeat() {
	const key = "doc/seats"
	seat := fmt.Sprint(p.rand.IntN(8))
	got, err := p.room.Update(p.ctx, key, struct{}{}, client.Initial(map[string][]string{"taken": {}}))
	steps := []map[string]string{
		{"op": "absent", "path": "/" + seat},
		{"op": "add", "path": "/" + seat, "value": p.user},
		{"op": "add", "path": "/taken/-", "value": "seat " + seat},
	}
	if err == nil && p.rand.IntN(2) == 0 { // the test is a condition, and the patch below only fetches the value
		free := client.Cond{Key: key, Tests: client.JSONPatchOp(key, steps[:1]).Ops}
		_, err = p.room.Txn(p.ctx, client.Txn{If: []client.Cond{free}, Then: []client.Op{client.JSONPatchOp(key, steps[1:])}})
		steps = steps[:0]
	}
	if err == nil {
		got, err = p.room.JSONPatch(p.ctx, key, steps)
	}
	if err == nil && bytes.Count(got.Value, []byte("seat "+seat)) > 1 {
		err = fmt.Errorf("the value is %s", got.Value)
	}
	if !errors.Is(err, errTaken) && !errors.Is(err, client.ErrForbidden) {
		p.failed(hall, "seat", err)
	}
}

// hold takes the lock, writes under it, and records for how long it has believed that it holds it.
func (p *person) hold() {
	opts := []client.LockOption{client.Wait(500 * time.Millisecond)}
	if p.rand.IntN(2) == 0 {
		opts = append(opts, client.TTL(time.Second))
	}
	l, err := p.room.Lock(p.ctx, lockedKey, opts...)
	if err != nil {
		if !errors.Is(err, client.ErrLockTimeout) && !errors.Is(err, client.ErrNotHolder) {
			p.failed(hall, "lock", err)
		}
		return
	}
	b := belief{user: p.user, fence: l.Fence(), from: p.rec.now()}
	var holding sync.WaitGroup
	holding.Go(func() {
		_ = p.write(lockedKey, func(ctx context.Context, value string) (uint64, error) {
			return revOf(p.room.Put(ctx, lockedKey, value, client.Fence(l.Fence()))) // only the servers decide
		})
	})
	select {
	case <-l.Done():
	case <-time.After(oneOf(p.rng(fmt.Sprint(p.user, b.fence)), 20*time.Millisecond, 300*time.Millisecond, 2*time.Second)):
	}
	b.to = p.rec.now()
	add(p.rec, &p.rec.beliefs, b)
	holding.Wait()
	_ = l.Unlock(p.ctx) // it may have been lost
}

func (p *person) changePresence(by int) {
	p.seen.Lock()
	p.value += by
	p.seen.Unlock()
	select {
	case p.announce <- struct{}{}:
	default:
	}
}

func (p *person) sendPresence() {
	for {
		select {
		case <-p.announce:
		case <-p.room.Done():
			return
		}
		p.seen.Lock()
		value := p.value
		p.seen.Unlock()
		if _, err := p.room.Send(p.ctx, presence, value, client.Ephemeral()); err != nil {
			time.Sleep(100 * time.Millisecond)
			p.changePresence(0)
		}
	}
}

func (p *person) watchPresence() error {
	w, err := p.room.Watch(p.ctx, client.Messages(presence))
	if err != nil {
		return err
	}
	for {
		u, err := w.Next(p.ctx)
		if err != nil {
			return err
		}
		p.seen.Lock()
		for _, e := range u.Ephemeral {
			p.presence[e.From.Peer] = string(e.Data)
		}
		p.seen.Unlock()
	}
}

func (p *person) watchTally() error {
	t, err := p.room.Tally(p.ctx, "vote/")
	if err != nil {
		return err
	}
	for {
		result, err := t.Next(p.ctx)
		if err != nil {
			return err
		}
		p.seen.Lock()
		p.tally = &result
		p.seen.Unlock()
	}
}
