package watch

import (
	"context"
	"runtime"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/service"
	"conclave/fsm"
)

// cause tracks who is charged for the work on some frames: the author of the largest frame. The zero value stands for
// the room's writers that are not peers.
type cause struct {
	peer  string
	bytes int

	logged bool // some of the frames are from the log, and so not ephemeral
}

func (c *cause) note(peer string, bytes int) {
	if bytes > c.bytes {
		c.peer, c.bytes = peer, bytes
	}
}

// noteFrames notes frames, and returns about how much memory they take when they are encoded.
func (c *cause) noteFrames(frames []*fsm.Frame) (memory int) {
	const perEvent = 640
	for _, f := range frames {
		size := f.Size()
		if memory += 2*size + perEvent*len(f.Events); len(f.Events) > 0 {
			c.note(f.Events[0].By.Peer, size)
			c.logged = true
		}
	}
	return memory
}

// authorOf returns the caller behind a peer of a room, as limit.Throttle names it. peer may be "".
func authorOf(node service.Node, room, peer string) string {
	if session := node.View().Session(room); session != nil && session.Peer(peer) != nil {
		return session.Peer(peer).Address
	}
	return limit.WritersOf(room)
}

// author returns who is charged. Ephemeral messages do not make their sender a heavy user: they are thinned out.
func (c *cause) author(node service.Node, room string) limit.User {
	u := limit.User{Caller: authorOf(node, room, c.peer), Room: room}
	if c.logged {
		u.Name = c.peer
	}
	return u
}

// ChargeAuthor charges the time that sending events has taken since the last call. A watcher does not pay for the
// writes of others.
func (s *Stream) ChargeAuthor(took time.Duration) {
	s.chargeCause(took)
	s.cause = cause{}
}

func (s *Stream) chargeCause(took time.Duration) {
	s.hub.limits.Throttle.CausedBy(func() limit.User { return s.cause.author(s.node, s.room) }, took)
}

// manyEvents take a stream about a tenth of a millisecond to look at.
const manyEvents = 1000

// inTurn calls scan, which looks at so many events and must not wait for the client. Only one long scan runs per CPU.
// If all watchers of a huge frame were runnable at once, heartbeats and other rooms would wait for seconds behind them.
//
// If the author pays, a long scan is charged at once, because a stalled watcher can put off the end of its round.
func (s *Stream) inTurn(events int, scan func()) {
	if events < manyEvents {
		scan()
		return
	}
	queued := time.Now()
	s.hub.turns <- struct{}{}
	defer func() { <-s.hub.turns }()
	runtime.Gosched() // or the scans would hand their CPU to each other, ahead of goroutines that the network has woken
	s.Work.Waited(queued)
	began := time.Now()
	scan()
	if s.authorPays {
		s.chargeCause(time.Since(began))
		s.Work.Waited(began) // or the round would be charged for it again
	}
}

// reserve waits for a place in the node's budget of responses.
func (s *Stream) reserve(bytes int) (done func(), _ error) {
	if bytes <= limit.FreeBytes {
		return func() {}, nil
	}
	done, bad := s.remote.Reserve(s.Work.In(context.Background()), bytes)
	if bad != nil {
		return nil, ErrSlow
	}
	return done, nil
}
