package load

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"conclave/access/token"
	"conclave/client"
)

const peoplePerCall = 4

// dialsAtOnce bounds the new clients that ask for the server's version. Each opens another connection for every second
// that it waits, so hundreds of TLS handshakes at once would only slow each other down.
const dialsAtOnce = 8

// changedKeys is the prefix of the keys that --writes changes.
const changedKeys = "live/"

// call is one call of `bench calls`.
type call struct {
	*calls
	number  int
	people  [peoplePerCall]participant
	devices *[peoplePerCall]device

	changed, unsure atomic.Uint64 // scheduled writes that have succeeded, and that have failed
}

// device is a client that successive participants reuse, each with a new socket. A new client would first ask for the
// server's version, which browsers do not.
type device struct {
	client *client.Client
	token  atomic.Pointer[string]
}

// participant is a person in a call.
type participant struct {
	room     *client.Room
	joinedAs string // its first peer
	watch    *client.Watch
	versions map[string]uint64 // of the entries that its watch has shown; nil before the snapshot
	followed chan error        // gets the result of follow, which owns versions until then
	leaving  atomic.Bool
}

// timed runs one step of the call within --patience, and records its time in a row of the report.
func (c *call) timed(ctx context.Context, row string, step func(context.Context) error) error {
	ctx, cancel := c.attempt(ctx)
	defer cancel()
	began := time.Now()
	if err := step(ctx); err != nil {
		return fmt.Errorf("%s in the room %s: %w", row, c.roomOf(c.number), err)
	}
	c.tally.note(c.rows[row], c.number, true, began)
	return nil
}

// update is a write of the backend.
func (c *call) update(ctx context.Context, key string, value any) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return c.timed(ctx, "update", func(ctx context.Context) error {
		_, err := c.backend.Put(ctx, c.roomOf(c.number), key, value)
		return err
	})
}

// begin opens the room, and returns when each person has had a turn.
func (c *call) begin(ctx context.Context) error {
	err := c.timed(ctx, "open", func(ctx context.Context) error {
		_, err := c.backend.OpenRoom(ctx, c.roomOf(c.number), client.Profile(c.profile))
		return err
	})
	if err != nil {
		return err
	}
	if err := c.update(context.WithoutCancel(ctx), "agenda", c.value("")); err != nil {
		return err
	}
	return InParallel(peoplePerCall, func(i int) error {
		p := &c.people[i]
		if err := c.timed(ctx, "join", func(ctx context.Context) error { return c.join(ctx, i) }); err != nil {
			return err
		}
		err := c.timed(ctx, "write", func(ctx context.Context) error {
			_, err := p.room.Put(ctx, fmt.Sprint("ready/", i), true)
			return err
		})
		if err != nil {
			return err
		}
		return c.timed(ctx, "lock", p.takeTurn)
	})
}

// join connects a person with its own token, and starts its watch.
func (c *call) join(ctx context.Context, i int) (err error) {
	p, d, person, room := &c.people[i], &c.devices[i], c.number*peoplePerCall+i, c.roomOf(c.number)
	cfg := c.config
	if key := c.AppKey(); key.ID != "" {
		claims := token.Claims{User: UserOf(person), Role: c.role, Rooms: []string{room}, Lifetime: maxBenchTime}
		signed, err := token.SignWithSecret(key.ID, key.Secret, claims, token.Options{})
		if err != nil {
			return err
		}
		d.token.Store(&signed)
		cfg.Token = func(context.Context) (string, error) { return *d.token.Load(), nil }
	}
	if d.client == nil {
		first := person % len(cfg.Servers)
		cfg.Servers = slices.Concat(cfg.Servers[first:], cfg.Servers[:first])
		dialer := new(net.Dialer)
		if len(c.from) > 0 {
			dialer.LocalAddr = &net.TCPAddr{IP: c.from[person%len(c.from)]}
			cfg.DialContext = dialer.DialContext
		}
		if c.areInUse() {
			cfg.DialContext = c.handshakes.dialWith(dialer)
		}
		c.dialing <- struct{}{}
		d.client, err = client.Dial(ctx, cfg)
		for errors.Is(err, client.ErrUnavailable) && ctx.Err() == nil { // Dial gives up sooner than --patience
			d.client, err = client.Dial(ctx, cfg)
		}
		<-c.dialing
		if err != nil {
			return err
		}
	}
	if p.room, err = d.client.Join(ctx, room, client.JoinOptions{OnStatus: c.countLosses(p)}); err != nil {
		return err
	}
	p.joinedAs = p.room.Peer()
	if p.watch, err = p.room.Watch(ctx, client.Filter{}); err != nil {
		return err
	}
	p.followed = make(chan error, 1)
	c.watches.Go(func() { p.followed <- p.follow(context.WithoutCancel(ctx), c.areInUse()) })
	return nil
}

// takeTurn counts a turn under a lock.
func (p *participant) takeTurn(ctx context.Context) error {
	floor, err := p.room.Lock(ctx, "turns")
	if err != nil {
		return err
	}
	if _, err := p.room.Add(ctx, "turns", 1, client.Under(floor)); err != nil {
		return err
	}
	return floor.Unlock(ctx)
}

// finish lets the backend announce the end. Each person leaves when it has seen that. It does nothing if c is nil.
func (c *call) finish(ctx context.Context) error {
	if c == nil {
		return nil
	}
	if err := c.update(context.WithoutCancel(ctx), "over", true); err != nil {
		return err
	}
	return InParallel(peoplePerCall, func(i int) error {
		if err := c.timed(ctx, "see", func(ctx context.Context) error { return c.seeEnd(ctx, &c.people[i]) }); err != nil {
			return err
		}
		c.people[i].leaving.Store(true)
		return c.timed(ctx, "leave", c.people[i].room.Leave)
	})
}

// seeEnd waits until a person has seen the end of the call, and checks that it has seen each scheduled write once.
func (c *call) seeEnd(ctx context.Context, p *participant) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-p.followed:
		if err != nil {
			return err
		}
	}
	var seen uint64
	for key, version := range p.versions {
		if strings.HasPrefix(key, changedKeys) {
			seen += version
		}
	}
	if changed, unsure := c.changed.Load(), c.unsure.Load(); seen < changed || seen > changed+unsure {
		return fmt.Errorf("a person has seen %d writes, but %d have succeeded and %d have failed", seen, changed, unsure)
	}
	return nil
}

// follow reads a person's watch up to the end of the call, and fails if it has skipped or repeated a change.
// With mayRejoin, a person who has lost its peer continues from a snapshot.
func (p *participant) follow(ctx context.Context, mayRejoin bool) error {
	for p.versions["over"] == 0 {
		u, err := p.watch.Next(ctx)
		switch {
		case err != nil:
			return err
		case u.Reset != "" && (!mayRejoin || p.room.Peer() == p.joinedAs):
			return fmt.Errorf("events are missing: the watch was reset (%s)", u.Reset)
		case u.Snapshot != nil:
			p.versions = map[string]uint64{}
			for _, e := range u.Snapshot.Stores["default"] {
				p.versions[e.Key] = e.Version
			}
		}
		for i := range u.Events {
			e := &u.Events[i]
			if e.Type != "put" {
				continue
			}
			if before := p.versions[e.Key]; e.Version != before+1 {
				return fmt.Errorf("an event is missing or repeated: %s has version %d after %d", e.Key, e.Version, before)
			}
			p.versions[e.Key] = e.Version
		}
	}
	if turns := p.versions["turns"]; turns != peoplePerCall {
		return fmt.Errorf("a person has seen %d turns, want %d", turns, peoplePerCall)
	}
	return nil
}
