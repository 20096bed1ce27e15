//go:build unix

package scenarios

import (
	"bytes"
	"context"
	"net"
	"sync"
	"time"
)

// phoneRoundTrip is the distance at which the suite runs besides loopback: that of a phone on a mobile network.
const phoneRoundTrip = 150 * time.Millisecond

// distantListener delays every byte of its connections by half a round trip, in both directions. It is between the
// client and the proxy, so a fault acts at the far end of the link, as a node's does.
type distantListener struct {
	net.Listener
	oneWay  time.Duration
	stopped <-chan struct{} // ends all connections
	work    *sync.WaitGroup
	thin    *thinLink // limits what the clients send; may be nil
}

// thinLink limits the rate of all connections of a client together, as its radio does. The zero value has no limit.
type thinLink struct {
	mu      sync.Mutex
	perByte time.Duration
	freeAt  time.Time
}

func (t *thinLink) limit(kbps int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.perByte = 8 * time.Millisecond / time.Duration(kbps)
}

// pass returns when so many bytes have left. It blocks until shortly before, so that connections take turns.
func (t *thinLink) pass(bytes int) time.Time {
	at := time.Now()
	if t == nil {
		return at
	}
	t.mu.Lock()
	at = at.Add(max(0, t.freeAt.Sub(at)) + time.Duration(bytes)*t.perByte)
	t.freeAt = at
	t.mu.Unlock()
	time.Sleep(time.Until(at) - 50*time.Millisecond)
	return at
}

func (l *distantListener) Accept() (net.Conn, error) {
	client, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	inner, outer := net.Pipe()
	ctx, cancel := context.WithCancel(context.Background())
	l.work.Go(func() {
		select {
		case <-l.stopped:
		case <-ctx.Done():
		}
		_, _ = client.Close(), outer.Close() // either may be closed already
	})
	l.work.Go(func() {
		defer cancel()
		var both sync.WaitGroup
		both.Go(func() { l.carry(client, outer, l.thin) })
		l.carry(outer, client, nil)
		both.Wait()
	})
	return inner, nil
}

// carry copies one direction. The end of the connection is delayed like its data.
func (l *distantListener) carry(from, to net.Conn, thin *thinLink) {
	type chunk struct {
		data []byte // nil for the end
		due  time.Time
	}
	underWay := make(chan chunk, maxQueued)
	l.work.Go(func() {
		defer close(underWay)
		buffer := make([]byte, 4<<10)
		for {
			n, err := from.Read(buffer)
			if n > 0 {
				underWay <- chunk{bytes.Clone(buffer[:n]), thin.pass(n).Add(l.oneWay)}
			}
			if err != nil {
				underWay <- chunk{nil, time.Now().Add(l.oneWay)}
				return
			}
		}
	})
	for c := range underWay {
		time.Sleep(time.Until(c.due))
		if c.data != nil {
			_, _ = to.Write(c.data) // the other direction passes on the end of that connection
		}
	}
	_ = to.Close() // it may be closed already
}
