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
		both.Go(func() { l.carry(client, outer) })
		l.carry(outer, client)
		both.Wait()
	})
	return inner, nil
}

// carry copies one direction. The end of the connection is delayed like its data.
func (l *distantListener) carry(from, to net.Conn) {
	type chunk struct {
		data []byte // nil for the end
		due  time.Time
	}
	underWay := make(chan chunk, maxQueued)
	l.work.Go(func() {
		defer close(underWay)
		buffer := make([]byte, 64<<10)
		for {
			n, err := from.Read(buffer)
			if n > 0 {
				underWay <- chunk{bytes.Clone(buffer[:n]), time.Now().Add(l.oneWay)}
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
