package protocol

import "time"

// Pace has the intervals and timeouts of sockets and event streams. Zero means the default.
type Pace struct {
	// Ping is the longest time between two messages to a watcher, and how long a client may be silent before the
	// server pings it; 20 s. After three times that without any sign of life the socket is closed.
	Ping time.Duration
	// Greeting is how long a client may take to send hello; 10 s.
	Greeting time.Duration
	// Stall is how long a watcher may read nothing at all while the server writes; 15 s. Then it is disconnected
	// without a close frame.
	Stall time.Duration
	// Leaderless is how long sockets stay open while there is no leader; 10 s.
	Leaderless time.Duration
}

// defaultPing is also the longest silence of a stream of events.
const defaultPing = 20 * time.Second

// StreamPing is Ping for streams of events. Their readers are not told the setting, so they rely on the default.
func (p *Pace) StreamPing() time.Duration { return min(p.Ping, defaultPing) }

// PaceWithDefaults returns a pace in which nothing is zero.
func PaceWithDefaults(p Pace) Pace {
	p.Ping = positive(p.Ping, defaultPing)
	p.Greeting = positive(p.Greeting, 10*time.Second)
	p.Stall = positive(p.Stall, 15*time.Second)
	p.Leaderless = positive(p.Leaderless, 10*time.Second)
	return p
}

func positive(n, otherwise time.Duration) time.Duration {
	if n > 0 {
		return n
	}
	return otherwise
}
