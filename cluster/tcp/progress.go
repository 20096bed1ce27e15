package tcp

import (
	"errors"
	"sync/atomic"
	"time"

	"conclave/cluster"
)

// TCP retransmits with pauses that double up to two minutes, and gives up after a quarter of an hour. So a connection
// stays silent long after a partition has healed, and the channel replaces it instead. Only bytes from the peer count
// as progress, which needs nothing of the operating system:
//
//   - A slow request is no stall. The sender pings, and the peer responds to that at once.
//   - A slow link is no stall. The ping may wait behind a large request, so the peer sends receipts while it reads one.

const (
	// noCall is the id of pings, their responses and receipts. The ids of calls begin at 1.
	noCall = 0
	// tagPing is the method of a ping. The cluster never uses it.
	tagPing byte = 255

	// stallChecks is how often a connection is checked within cluster.StallLimit. Time counts in checks, so that a
	// pause of this process adds nothing.
	stallChecks = 6
)

var (
	errStalled = errors.New("nothing arrives from the peer")
	errMoved   = errors.New("the peer has another address now")
)

// progress is what the goroutines of a dialled connection tell its watch.
type progress struct {
	heard atomic.Bool // bytes have arrived since the last check
	owed  atomic.Bool // a request was sent after the last bytes arrived
	ping  atomic.Bool // a ping is due
}

func (g *progress) arrived() {
	g.owed.Store(false)
	g.heard.Store(true)
}

// watch returns why a connection to an address must be replaced, or nil when broken is closed.
func (p *peer) watch(addr string, g *progress, broken <-chan struct{}) error {
	network := p.channel.network
	ticker := time.NewTicker(cluster.StallLimit(network.opts.Timeout) / stallChecks)
	defer ticker.Stop()
	for silent := 0; silent < stallChecks; {
		select {
		case <-ticker.C:
		case <-broken:
			return nil
		}
		if network.hasMoved(p.id, addr) {
			return errMoved
		}
		if g.heard.Swap(false) || !g.owed.Load() && !p.hasPending() {
			silent = 0
			continue
		}
		if silent++; silent == 1 {
			g.ping.Store(true)
			p.wakeWriter()
		}
	}
	return errStalled
}

func (p *peer) hasPending() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.pending) > 0
}
