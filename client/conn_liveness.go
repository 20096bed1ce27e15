package client

import (
	"context"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

// A server that is silent for the connection's patience after a request, or for longer than its ping interval, gets a
// ping. After as long again the room looks for another server, and after pingLimit the connection is lost.
const (
	minPatience = 400 * time.Millisecond
	maxPatience = 3 * time.Second
	pingLimit   = 5 * time.Second
	// A frame of more than largeFrame may keep the link busy for uploadLimit. Until it is answered there are no pings.
	largeFrame  = 32 << 10
	uploadLimit = time.Minute
)

// liveness notices that the server of a conn has fallen silent. The conn's mu guards its state.
type liveness struct {
	patience, pingEvery time.Duration
	waits               func() bool                       // reports whether a response is due
	search              func(ctx context.Context) *opened // opens another socket, or returns nil

	timer     *time.Timer // nil once the conn is closed
	checkAt   time.Time   // when timer fires; zero if it does not run
	askedAt   time.Time   // when the first request after the last frame was queued
	pingedAt  time.Time   // zero again when a frame arrives
	endSearch context.CancelFunc
	searches  sync.WaitGroup
	successor *opened // it has opened while the server was silent
}

// watch begins to notice silence.
func (c *conn) watch(l *liveness) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.live = l
	l.timer, l.checkAt = time.AfterFunc(l.patience, c.check), time.Now().Add(l.patience)
}

func (l *liveness) checkBy(t time.Time) {
	if l.timer != nil && (l.checkAt.IsZero() || t.Before(l.checkAt)) {
		l.checkAt = t
		l.timer.Reset(time.Until(t))
	}
}

// asked notes a request.
func (l *liveness) asked(heardAt time.Time) {
	if !l.askedAt.After(heardAt) {
		l.askedAt = time.Now()
		l.checkBy(l.askedAt.Add(l.patience))
	}
}

// heard notes a frame.
func (l *liveness) heard(now time.Time) {
	if l.pingedAt.IsZero() {
		return
	}
	l.pingedAt = time.Time{}
	l.checkBy(now.Add(l.patience))
	if l.endSearch != nil {
		l.endSearch()
		l.endSearch = nil
	}
}

// check takes the next step if it is due.
func (c *conn) check() {
	waits := c.live.waits() // it takes the room's lock, which comes before mu
	if c.step(waits) {
		c.put(outgoing{opcode: websocket.PingMessage})
	}
}

// step starts a search or sets the timer, and reports whether to send a ping.
func (c *conn) step(waits bool) (ping bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l, now := c.live, time.Now()
	l.checkAt = time.Time{}
	if l.timer == nil || c.closing || l.endSearch != nil {
		return false
	}
	due := c.heardAt.Add(l.pingEvery + time.Second)
	switch {
	case !l.pingedAt.IsZero():
		due = l.pingedAt.Add(l.patience)
	case now.Sub(c.large) <= uploadLimit:
		due = now.Add(l.patience)
	case l.askedAt.After(c.heardAt): // also if the request was queued after waits was called
		due = l.askedAt.Add(l.patience)
	case waits:
		due = c.heardAt.Add(l.patience)
	}
	switch {
	case now.Before(due):
		l.checkBy(due)
	case l.pingedAt.IsZero():
		l.pingedAt, l.askedAt = now, time.Time{}
		l.checkBy(now.Add(l.patience))
		c.moved = time.Time{} // the next frame moves the deadline at once
		_ = c.ws.SetReadDeadline(now.Add(pingLimit))
		return true
	default:
		ctx, cancel := context.WithCancel(context.Background())
		l.endSearch = cancel
		l.searches.Go(func() { c.replaceBy(ctx, l.search(ctx)) })
	}
	return false
}

// replaceBy ends the connection in favour of a new socket, unless a frame has ended the search meanwhile.
func (c *conn) replaceBy(search context.Context, next *opened) {
	if next == nil {
		return
	}
	c.mu.Lock()
	wanted := search.Err() == nil
	if wanted {
		c.live.successor = next
		c.live.endSearch()
	}
	c.mu.Unlock()
	if wanted {
		c.hangUp()
	} else {
		next.ws.Close()
	}
}

// unwatch ends the checks, and waits for a search. It returns the socket that is to replace this one, if any.
func (c *conn) unwatch() *opened {
	c.mu.Lock()
	l := c.live
	l.timer.Stop()
	l.timer = nil
	if l.endSearch != nil {
		l.endSearch()
	}
	c.mu.Unlock()
	l.searches.Wait()
	return l.successor
}
