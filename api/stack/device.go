package stack

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"conclave/access/token"
	"conclave/client"
	"conclave/internal/memnet"
)

// device is a user with a token, and with a network connection that fails now and then.
type device struct {
	*world
	user, token string
	rand        *rand.Rand // for the goroutine that does the user's work
	calls       int

	mu      sync.Mutex
	conns   []*memnet.Conn
	offline bool
}

func (w *world) sign(user, role string) string {
	claims := token.Claims{User: user, Role: role, Rooms: []string{"*"}, Lifetime: time.Hour}
	signed, err := token.Sign(w.keys, "app", "", claims, token.Options{})
	if err != nil {
		w.t.Fatal(err)
	}
	return signed
}

func (w *world) newDevice(user, role string) *device {
	d := &device{world: w, user: user, token: w.sign(user, role), rand: w.rng(user)}
	w.working.Go(d.roam)
	return d
}

func (d *device) config() client.Config {
	cfg := d.Config()
	cfg.Token, cfg.DialContext, cfg.Patience = client.StaticToken(d.token), d.dial, callLimit
	return cfg
}

// http returns a client for requests over HTTP, which is closed after the storm.
func (d *device) http() *client.HTTP {
	h, err := client.NewHTTP(d.config())
	if err != nil {
		panic(err) // the addresses are constants
	}
	d.t.Cleanup(func() { h.Close() })
	return h
}

func (d *device) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.offline {
		return nil, &net.OpError{Op: "dial", Net: network, Err: errors.New("network is unreachable")}
	}
	conn, err := d.Clients.DialContext(ctx, network, addr)
	if err == nil {
		d.conns = append(d.conns, conn.(*memnet.Conn))
	}
	return conn, err
}

// roam injects the faults of the device's own network.
func (d *device) roam() {
	rng := d.rng(d.user + " roams")
	for d.rest(upTo(rng, 5*time.Second)) {
		switch rng.IntN(5) {
		case 0:
			d.cut(false, (*memnet.Conn).Reset)
		case 1: // the node still believes in the old connection when the new one arrives
			d.cut(false, (*memnet.Conn).Abandon)
		case 2: // requests of the old connection arrive after those of the new one
			late := upTo(rng, time.Second)
			d.cut(false, func(c *memnet.Conn) {
				c.Hold(true)
				d.watching.Go(func() { time.Sleep(50 * time.Millisecond); c.Close(); time.Sleep(late); c.Hold(false) })
			})
		case 3: // the response is lost
			d.cut(false, func(c *memnet.Conn) {
				c.Delay(30 * time.Millisecond)
				d.watching.Go(func() { time.Sleep(200 * time.Millisecond); c.Reset() })
			})
		case 4: // sometimes for longer than the grace period
			d.cut(true, (*memnet.Conn).Reset)
			d.rest(upTo(rng, hallGrace*3/2))
			d.cut(false, (*memnet.Conn).Reset)
		}
	}
}

// cut ends all connections of the device in some way.
func (d *device) cut(offline bool, end func(*memnet.Conn)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.conns {
		end(c)
	}
	d.conns, d.offline = nil, offline
}

// write makes a call in the hall that stores or sends a value which no other call has, and records the outcome.
// Some calls are impatient, and so are interrupted at any step.
func (d *device) write(name string, do func(ctx context.Context, value string) (rev uint64, err error)) error {
	d.calls++
	c := call{user: d.user, name: name, value: fmt.Sprint(d.user, "#", d.calls), began: d.rec.now()}
	ctx, cancel := context.WithTimeout(d.ctx, oneOf(d.rand, callLimit, callLimit, upTo(d.rand, 200*time.Millisecond)))
	defer cancel()
	c.rev, c.err = do(ctx, c.value)
	c.ended = d.rec.now()
	add(d.rec, &d.rec.calls, c)
	return c.err
}

func revOf(w *client.Written, err error) (uint64, error) {
	if err != nil {
		return 0, err
	}
	return w.Rev, nil
}

// observe follows the hall over Server-Sent Events.
func (d *device) observe() {
	m, err := d.http().Mirror(d.ctx, hall, everything...)
	if err == nil {
		d.rec.follow(d.user, everything, client.StreamOptions{}, m)
		select {
		case <-m.Done():
			err = m.Err()
		case <-d.ctx.Done():
			m.Close()
		}
	}
	d.failed(hall, "watch", err)
}

// failed records an error of something that no fault may break. The end of the storm is no error.
func (d *device) failed(room, what string, err error) {
	if err != nil && d.ctx.Err() == nil {
		add(d.rec, &d.rec.failures, failure{user: d.user, room: room, what: what, err: err})
	}
}
