//go:build unix

package scenarios

import "time"

// pace measures how soon and where a client reconnects after a proxy step has ended its socket. The proxy's mu guards
// it.
type pace struct {
	roundTrip time.Duration // of the link, which is no part of the client's pause
	nodes     int

	last    time.Time // the end of the socket, or the latest attempt since; zero before
	isFirst bool      // there has been no attempt since the end of the socket
	from    int       // the node of that socket
}

func (p *pace) broke(node int) { p.last, p.isFirst, p.from = time.Now(), true, node }

// describe adds the fields pause_ms, first and step to an attempt.
func (p *pace) describe(attempt map[string]any, node int) {
	if p.last.IsZero() {
		return
	}
	attempt["pause_ms"], attempt["first"] = (time.Since(p.last) - p.roundTrip).Milliseconds(), p.isFirst
	if p.isFirst {
		attempt["step"] = (node - p.from + p.nodes) % p.nodes
	}
	p.last, p.isFirst = time.Now(), false
}
