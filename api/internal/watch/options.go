package watch

import (
	"time"

	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// The bounds of interval_ms.
const (
	minIntervalMs = 10
	maxIntervalMs = 10_000
)

// Options are the fields of hello that shape a stream. Most narrow or shorten what the filters select.
type Options struct {
	Deltas    bool          // puts of large values may carry only the difference
	Interval  time.Duration // at most one frame of events per interval; 0 sends every revision
	PeerCount bool          // the number of peers in place of the other peers
	OwnLocks  bool          // only the locks that the watcher's peer holds or waits for
	Rights    bool          // the watcher gets its own rules: see Stream.Hints
}

// ParseOptions takes the options from a hello. Errors are left in the object.
func ParseOptions(o *protocol.Object) Options {
	ms, _ := o.Number("interval_ms", minIntervalMs, maxIntervalMs)
	return Options{
		Deltas: o.Flag("deltas"), Interval: time.Duration(ms) * time.Millisecond,
		PeerCount: o.Flag("peer_count"), OwnLocks: o.Flag("own_locks"), Rights: o.Flag("rights"),
	}
}

// Names returns the fields that are set, for the response to hello.
func (o Options) Names() (names []string) {
	for _, option := range [...]struct {
		name string
		set  bool
	}{{"deltas", o.Deltas}, {"interval_ms", o.Interval > 0}, {"own_locks", o.OwnLocks}, {"peer_count", o.PeerCount}} {
		if option.set {
			names = append(names, option.name)
		}
	}
	return names
}

// hides reports whether the options leave out an event for the peer self, which is "" for an observer.
func (o Options) hides(e *fsm.Event, self string) bool {
	return (o.PeerCount && e.Type == fsm.EventPeer || o.OwnLocks && e.Type == fsm.EventLock) &&
		(self == "" || subject(e) != self)
}

// subject returns the peer that an event is about: the peer itself, or the owner of a lock. It is "" for all others.
func subject(e *fsm.Event) string {
	if e.Type == fsm.EventPeer {
		return e.Peer.ID
	}
	return e.Owner.Peer
}

// SetOptions sets the options before the stream has filters. w is the watcher that owns the stream.
func (s *Stream) SetOptions(o Options, w Watcher) {
	s.options, s.watcher = o, w
	s.hub.behind.add(s)
	if o.Interval > 0 || o.PeerCount || o.OwnLocks {
		s.joinFeed()
	}
}

// Close ends the stream. No other method may run at the same time, or later.
func (s *Stream) Close() {
	s.Watch(nil)
	s.hub.behind.remove(s)
	if s.follower != nil {
		for _, t := range s.tallies {
			s.follower.feed.dropTally(t)
		}
		s.hub.leaveFeed(s.follower)
	}
}
