package tcp

import (
	"fmt"
	"net"
	"sync"
	"time"

	"conclave/cluster"
)

// server is the serving side of one channel connection. It passes on requests in the order of arrival, and sends
// answers as they come.
type server struct {
	conn       net.Conn
	wake       chan struct{} // has capacity 1; says that answers may have frames
	unanswered chan struct{} // holds one for each request that was read and not answered yet

	mu      sync.Mutex
	broken  bool // no more answers are sent
	answers []frame
	bytes   int  // in answers
	receipt bool // one is due
}

// serveConn serves a connection until it breaks or the channel closes.
func (c *channel) serveConn(conn net.Conn, from cluster.Identity, kind connKind) {
	if !c.begin() {
		conn.Close()
		return
	}
	defer c.running.Done()
	conn, err := c.conns.add(conn)
	if err != nil {
		return
	}
	defer conn.Close()
	select {
	case <-c.serving:
	case <-c.ctx.Done():
		return
	}
	s := &server{conn: conn, wake: make(chan struct{}, 1), unanswered: make(chan struct{}, maxCalls)}
	served := make(chan struct{})
	stopped := make(chan struct{})
	c.running.Go(func() {
		defer close(stopped)
		if err := writeFrames(conn, c.network.patience(), s.takeAnswers, s.wake, served); err != nil {
			conn.Close() // this also ends reading
		}
	})
	r := newFrameReader(conn, c.network.opts.Timeout)
	if kind == kindChannel { // after a first contact, the dialler takes any frame for the response
		r.arrived = s.receipts(r, cluster.StallLimit(c.network.opts.Timeout)/stallChecks)
	}
	isMember := func() bool { return c.network.isMember(from.ServerID()) } // it may become one meanwhile
	err = s.read(func() (frame, error) { return r.next(isMember) }, func(f frame) {
		if f.id == noCall && f.tag == tagPing {
			s.reply(noCall, nil, nil)
			return
		}
		c.serve(from, cluster.Method(f.tag), f.payload, s.replyFunc(f.id))
	}, stopped, c.ctx.Done())
	s.mu.Lock()
	s.broken, s.answers = true, nil
	s.mu.Unlock()
	close(served)
	conn.Close()
	<-stopped
	c.network.opts.Logger.Debug("peer channel ended", "from", from.ServerID(), "error", err)
}

// read passes requests to serve until the connection breaks, writing has stopped or the channel closes. It waits while
// too many requests have no answer yet.
func (s *server) read(next func() (frame, error), serve func(frame), stopped, closing <-chan struct{}) error {
	for {
		select {
		case s.unanswered <- struct{}{}:
		case <-stopped:
			return errConnBroken
		case <-closing:
			return errChannelClosed
		}
		f, err := next()
		if err != nil {
			return err
		}
		serve(f)
	}
}

// receipts returns the function that confirms the arrival of bytes, at most once in an interval, while r is in the
// middle of a request.
func (s *server) receipts(r *frameReader, interval time.Duration) func() {
	var last time.Time
	return func() {
		if !r.begun || time.Since(last) < interval {
			return
		}
		last = time.Now()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.receipt = true
		s.wakeWriter()
	}
}

// replyFunc returns the function that answers a request. Only its first call has an effect.
func (s *server) replyFunc(id uint64) func([]byte, error) {
	var once sync.Once
	return func(answer []byte, err error) {
		once.Do(func() { s.reply(id, answer, err) })
	}
}

func (s *server) reply(id uint64, answer []byte, err error) {
	f := frame{id: id, tag: tagAnswer, payload: answer}
	if err == nil && len(answer) > maxPayload {
		err = fmt.Errorf("response: %w: %d bytes", errFrameLength, len(answer))
	}
	if err != nil {
		text := err.Error()
		f.tag, f.payload = tagError, []byte(text[:min(len(text), maxErrorText)])
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken {
		return
	}
	s.answers = append(s.answers, f)
	s.bytes += len(f.payload)
	if s.bytes > maxQueued {
		// The peer sends requests but does not read the answers.
		s.broken, s.answers = true, nil
		s.conn.Close()
		return
	}
	s.wakeWriter()
}

func (s *server) wakeWriter() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// maxErrorText limits the length of an error's text in an answer.
const maxErrorText = 4096

// takeAnswers returns the waiting answers, and makes room for as many further requests.
func (s *server) takeAnswers() []frame {
	s.mu.Lock()
	defer s.mu.Unlock()
	frames := s.answers
	s.answers, s.bytes = nil, 0
	for range frames {
		<-s.unanswered
	}
	if s.receipt {
		frames = append(frames, frame{id: noCall, tag: tagAnswer})
		s.receipt = false
	}
	return frames
}
