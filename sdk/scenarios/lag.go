//go:build unix

package scenarios

import (
	"context"
	"io"
	"net"
	"sync"
	"time"
)

// The node that lags, and how late it gets what the others send.
const (
	laggingNode = nodeCount - 1
	lagTime     = 15 * time.Millisecond
)

// laggingLink is a proxy that delays the connections to a node's peer port.
type laggingLink struct {
	net.Listener
	stopped chan struct{}
	work    sync.WaitGroup
}

func newLaggingLink(ctx context.Context, to string) (*laggingLink, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l := &laggingLink{stopped: make(chan struct{})}
	l.Listener = &distantListener{Listener: listener, oneWay: lagTime, stopped: l.stopped, work: &l.work}
	l.work.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			l.work.Go(func() { l.forward(near, to) })
		}
	})
	return l, nil
}

// forward copies in both directions until one side ends.
func (l *laggingLink) forward(near net.Conn, to string) {
	defer near.Close()
	far, err := new(net.Dialer).DialContext(context.Background(), "tcp", to)
	if err != nil {
		return
	}
	l.work.Go(func() {
		defer far.Close()
		_, _ = io.Copy(far, near)
	})
	_, _ = io.Copy(near, far)
}

func (l *laggingLink) close() {
	_ = l.Close()
	close(l.stopped)
	l.work.Wait()
}
