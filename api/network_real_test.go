package api

import (
	"context"
	"net"
	"net/netip"
	"testing"
)

// realSockets is the machine's loopback, for the tests that need the kernel or real time, or that measure the heap.
// They are in files named *_real_test.go, and not in a bubble.
type realSockets struct{}

// useRealSockets puts the servers of a top-level test, and those of its subtests, on real sockets.
func useRealSockets(t *testing.T) {
	networks.Store(t.Name(), realSockets{})
	t.Cleanup(func() { networks.Delete(t.Name()) })
}

func (realSockets) listen() (net.Listener, error) {
	return new(net.ListenConfig).Listen(context.Background(), "tcp", "127.0.0.1:0")
}

func (realSockets) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	var d net.Dialer
	if from, ok := ctx.Value(fromKey{}).(netip.Addr); ok {
		d.LocalAddr = &net.TCPAddr{IP: from.AsSlice()}
	}
	return d.DialContext(ctx, network, addr)
}
