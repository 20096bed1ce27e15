package load

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"conclave/client"

	"github.com/spf13/cobra"
)

// newBenchJoin makes `bench join`.
func newBenchJoin(b *bench) *cobra.Command {
	var c loadFlags
	cmd := &cobra.Command{
		Use:   "join",
		Short: "Storms of joins, and of reconnects that resume",
		Long: `Let peers join all at once, then cut all their connections at once and let them come
back, then let them leave; again and again until the time is over, and at least once.
A round that has begun is finished, and all of it counts.

"join" is the time to connect and get the response, "resume" the same for a peer that comes
back, "back" the time since its connection was cut: clients wait a random time of up to 100 ms
before they come back, so that they do not all do so in the same moment. The rates are
those of the storms alone. "rejoined" are peers that came back as new ones, "resets"
those whose stream did not go on where it was.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return b.run(cmd, c, func(ctx context.Context, t *tally) (*Report, error) { return b.storms(ctx, t, 1) })
		},
	}
	f := cmd.Flags()
	f.IntVar(&c.connections, "connections", 1000, "peers, each with a socket of its own")
	f.IntVar(&c.rooms, "rooms", 16, "rooms that they share")
	f.Float64Var(&c.rate, "rate", 0, "joins, and cuts, per `second`; 0: all at once")
	return cmd
}

// Join runs the workload of `bench join` for a number of rounds, without a warm-up.
func Join(ctx context.Context, servers []string, peers, rooms, rounds int) (*Report, error) {
	return benchAt(servers, loadFlags{connections: peers, rooms: rooms}).storms(ctx, newTally(), int64(rounds))
}

// storm is what all peers of a run do.
type storm struct {
	b        *bench
	tally    *tally
	measured bool  // this round counts; it does not change while one runs
	rounds   int64 // that counted

	join, resume, back, leave *tallyRow
	resumed, rejoined, resets atomic.Int64
	watching                  sync.WaitGroup
}

// joiner is a peer that comes and goes. It has a client of its own, so that its connection can be cut.
type joiner struct {
	number int
	name   string // of the room
	client *client.Client
	joined *client.Room // nil when it is not in the room
	back   chan reconnection

	mu         sync.Mutex // guards what follows
	conn       net.Conn   // the connection made last
	cut        time.Time  // zero unless it is away
	connecting time.Time  // when it first tried to come back
}

// reconnection has the times of a peer that came back.
type reconnection struct {
	cut, connecting, attached time.Time
	rejoined                  bool // as another peer
}

// storms runs rounds until the time is over, and the least number of them has counted.
func (b *bench) storms(ctx context.Context, t *tally, least int64) (report *Report, err error) {
	rooms, err := b.openRooms(ctx, min(b.rooms, b.connections))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rooms.close()) }()
	s := &storm{b: b, tally: t, join: t.row("join"), resume: t.row("resume"), back: t.row("back"), leave: t.row("leave")}
	joiners, err := b.joiners(ctx, rooms)
	defer func() {
		// Whoever is still in a room leaves.
		_ = InParallel(len(joiners), func(i int) error { return joiners[i].client.Close() })
		s.watching.Wait()
	}()
	if err != nil {
		return nil, err
	}
	t.begins(b)
	for ctx.Err() == nil && (s.rounds < least || time.Now().Before(t.end)) {
		s.measured = !time.Now().Before(t.begin)
		if err := s.round(ctx, joiners); err != nil {
			return nil, err
		}
		if s.measured {
			s.rounds++
		}
	}
	t.end = time.Now()
	report = b.report("join", len(rooms.names), t)
	report.Counts = map[string]int64{
		"rounds": s.rounds, "resumed": s.resumed.Load(), "rejoined": s.rejoined.Load(), "resets": s.resets.Load(),
	}
	return report, nil
}

// joiners makes the peers' clients. After an error, it returns those that it has made.
func (b *bench) joiners(ctx context.Context, rooms *benchRooms) ([]*joiner, error) {
	all := make([]*joiner, b.connections)
	err := InParallel(len(all), func(i int) (err error) {
		c := &joiner{number: i, name: rooms.room(i), back: make(chan reconnection, 1)}
		cfg, err := b.Config()
		if err != nil {
			return err
		}
		server := rooms.server(i)
		cfg.Servers = cfg.Servers[server : server+1]
		cfg.DialContext = c.dial
		if c.client, err = client.Dial(ctx, cfg); err == nil {
			all[i] = c
		}
		return err
	})
	made := all[:0]
	for _, c := range all {
		if c != nil {
			made = append(made, c)
		}
	}
	return made, err
}

// dial remembers the connection that it makes.
func (c *joiner) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{KeepAlive: 10 * time.Second}).DialContext(ctx, network, addr)
	if err == nil {
		c.mu.Lock()
		c.conn = conn
		c.mu.Unlock()
	}
	return conn, err
}

// round is a storm of joins, one of reconnects, and the leaving. After Ctrl-C, the peers end with their rooms.
func (s *storm) round(ctx context.Context, joiners []*joiner) error {
	for _, phase := range []struct {
		do   func(ctx context.Context, c *joiner, due time.Time) error
		rows []*tallyRow
	}{
		{s.joinRoom, []*tallyRow{s.join}},
		{s.watchFeed, nil},
		{s.reconnect, []*tallyRow{s.resume, s.back}},
		{s.leaveRoom, []*tallyRow{s.leave}},
	} {
		if err := s.all(ctx, joiners, phase.do, phase.rows); err != nil {
			return err
		}
	}
	return nil
}

// all lets all peers do one thing, at once or at --rate. The rates of the rows count only this time.
func (s *storm) all(
	ctx context.Context, joiners []*joiner, do func(context.Context, *joiner, time.Time) error, rows []*tallyRow,
) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	begun := time.Now()
	var all sync.WaitGroup
	for i, c := range joiners {
		due := begun
		if s.b.rate > 0 && rows != nil {
			due = begun.Add(time.Duration(float64(i) / s.b.rate * float64(time.Second)))
		}
		all.Go(func() {
			if !wait(ctx, due) {
				return
			}
			if err := do(ctx, c, due); err != nil {
				cancel(fmt.Errorf("peer %d: %w", c.number, err))
			}
		})
	}
	all.Wait()
	for _, r := range rows {
		if s.measured {
			r.busy.Add(int64(time.Since(begun)))
		}
	}
	if cause := context.Cause(ctx); permanent(cause) {
		return cause
	}
	return nil
}

func (s *storm) note(r *tallyRow, c *joiner, took time.Duration) { r.note(c.number, s.measured, took) }

// failed counts what failed, and passes on what will fail every time.
func (s *storm) failed(r *tallyRow, err error) error {
	if permanent(err) {
		return err
	}
	r.failed(err)
	return nil
}

// joinRoom joins the room.
func (s *storm) joinRoom(ctx context.Context, c *joiner, due time.Time) error {
	attempt, done := s.b.attempt(ctx)
	defer done()
	joined, err := c.client.Join(attempt, c.name, client.JoinOptions{OnStatus: c.status})
	if err != nil {
		return s.failed(s.join, err)
	}
	s.note(s.join, c, time.Since(due))
	c.joined = joined
	return nil
}

// watchFeed gives the peer a stream to resume.
func (s *storm) watchFeed(ctx context.Context, c *joiner, _ time.Time) error {
	if c.joined == nil {
		return nil
	}
	attempt, done := s.b.attempt(ctx)
	defer done()
	w, err := c.joined.Watch(attempt, client.Keys(feedKey))
	if err != nil {
		return s.failed(s.join, err)
	}
	s.watching.Go(func() {
		for u, err := range w.All(context.Background()) { // until the peer leaves
			if err == nil && u.Reset != "" {
				s.resets.Add(1)
			}
		}
	})
	return nil
}

// reconnect cuts the connection, and waits until the peer has come back.
func (s *storm) reconnect(ctx context.Context, c *joiner, _ time.Time) error {
	if c.joined == nil {
		return nil
	}
	c.mu.Lock()
	c.cut, c.connecting = time.Now(), time.Time{}
	conn := c.conn
	c.mu.Unlock()
	conn.Close()
	attempt, done := s.b.attempt(ctx)
	defer done()
	select {
	case r := <-c.back:
		if r.rejoined {
			s.rejoined.Add(1)
		} else {
			s.resumed.Add(1)
		}
		s.note(s.resume, c, r.attached.Sub(r.connecting))
		s.note(s.back, c, r.attached.Sub(r.cut))
		return nil
	case <-c.joined.Done():
		return s.failed(s.resume, c.joined.Err())
	case <-attempt.Done():
		return s.failed(s.resume, &client.InterruptedError{Do: "resume", Err: attempt.Err()})
	}
}

// status notes when a peer that was cut off connects again.
func (c *joiner) status(now client.Status) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.cut.IsZero():
	case now.State == client.Connecting && c.connecting.IsZero():
		c.connecting = time.Now()
	case now.State == client.Attached:
		select {
		case c.back <- reconnection{c.cut, c.connecting, time.Now(), now.Rejoined}:
		default: // of a round that did not wait for it
		}
		c.cut = time.Time{}
	}
}

// leaveRoom leaves the room.
func (s *storm) leaveRoom(ctx context.Context, c *joiner, due time.Time) error {
	if c.joined == nil {
		return nil
	}
	attempt, done := s.b.attempt(ctx)
	defer done()
	err := c.joined.Leave(attempt)
	c.joined = nil
	if err != nil {
		return s.failed(s.leave, err)
	}
	s.note(s.leave, c, time.Since(due))
	return nil
}
