package client

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

// rotatingDialer begins with another of a name's IP addresses each time that a client comes back to a server that it has
// left. net.Dialer would always choose the first one that accepts connections, even if that node cannot serve.
type rotatingDialer struct {
	moves   *atomic.Uint32 // HTTP.current
	servers int
	lookUp  func(ctx context.Context, network, host string) ([]netip.Addr, error)
	dial    func(ctx context.Context, network, addr string) (net.Conn, error)
}

func newRotatingDialer(moves *atomic.Uint32, servers int) *rotatingDialer {
	plain := &net.Dialer{Timeout: 3 * time.Second, KeepAlive: 10 * time.Second}
	return &rotatingDialer{moves, servers, net.DefaultResolver.LookupNetIP, plain.DialContext}
}

// DialContext tries the address whose turn it is for a second, and then leaves the choice to net.Dialer.
func (d *rotatingDialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if round := int(d.moves.Load()) / d.servers; round > 0 {
		brief, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		host, port, _ := net.SplitHostPort(addr) // net/http has joined them
		if ips, _ := d.lookUp(brief, "ip", host); len(ips) > 1 {
			slices.SortFunc(ips, netip.Addr.Compare) // name servers shuffle them
			if conn, err := d.dial(brief, network, net.JoinHostPort(ips[round%len(ips)].Unmap().String(), port)); err == nil {
				return conn, nil
			}
		}
	}
	return d.dial(ctx, network, addr)
}
