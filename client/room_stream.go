package client

import (
	"encoding/json"
	"slices"

	"conclave/client/wire"
)

// roomStream passes the changes of the room on to its watches. It belongs to a Room, whose mu guards
// it.
//
// Invariant: every live watch has got everything up to rev that passes its filters, and nothing
// after it. So the stream resumes at rev on another connection.
type roomStream struct {
	rev     uint64
	session string // that rev is of
	watches []*Watch
	pages   pages // received so far of a snapshot
	reset   bool  // the next snapshot is for every watch that the server knows

	// inHello maps the index of each filter in the last hello to its watch, or to nil once the filter is removed.
	inHello []*Watch

	unreadable unreadableFrames

	hasInterval   bool // see StreamOptions.Interval
	tallies       []*Tally
	peerCount     json.RawMessage // nil until a node has sent one
	countsChanged chan struct{}   // see Room.awaitCounts; nil while nobody waits
}

// filters returns what hello asks for: the filters of every watch that a server has accepted
// before, so that a bad one does not have the hello refused. Watches without a snapshot ask for
// one.
func (s *roomStream) filters() []wire.Filter {
	var filters []wire.Filter
	s.inHello = nil
	for _, w := range s.watches {
		if w.state != live && w.state != loading {
			continue
		}
		for _, f := range w.filters {
			f.Snapshot = w.state == loading
			filters, s.inHello = append(filters, f), append(s.inHello, w)
		}
	}
	return filters
}

// attached begins a connection. Its hello has named the filters of all watches. If the stream was
// not resumed, all of them start anew.
func (s *roomStream) attached(hello uint64, session string, w *wire.Welcome) {
	why := "compacted"
	if s.session != session {
		why = "session"
	}
	if s.session = session; !w.StreamResumed {
		s.rev = w.Rev
	}
	for _, watch := range s.watches {
		if watch.state != live && watch.state != loading {
			continue
		}
		watch.id, watch.byHello = hello, true
		if !w.StreamResumed {
			watch.reload(why)
		}
	}
}

// detached ends a connection. It drops the pages of an incomplete snapshot.
func (s *roomStream) detached() {
	s.pages.take()
	s.reset = false
	for _, t := range s.tallies {
		t.accepted = false
	}
	s.wakeCounts()
}

// receive handles a frame that is not an answer.
func (s *roomStream) receive(f *wire.Frame) {
	switch {
	case f.Reset != "":
		s.pages.take()
		s.reset = true
		for _, w := range s.watches {
			if w.state == live || w.state == loading {
				w.reload(f.Reset)
			}
		}
	case f.Snapshot != nil:
		if s.pages.add(f.Snapshot); more(f) || f.Rev == nil {
			return
		}
		whole := s.pages.take()
		s.rev = *f.Rev
		for _, w := range s.watches {
			if w.state == loading && (s.reset || w.id == f.For) {
				w.load(whole, s.rev)
			}
		}
		s.reset = false
		s.session = whole.Session
	case f.Tally != nil:
		s.receiveTally(f)
	case f.PeerCount != nil:
		s.peerCount = f.PeerCount
		s.wakeCounts()
	case len(f.Ephemeral) > 0:
		for _, w := range s.watches {
			if w.state == live {
				w.queueEphemeral(f.Ephemeral)
			}
		}
	case len(f.Events) > 0:
		for _, u := range s.updates(f) {
			s.rev = u.Rev
			for _, w := range s.watches {
				if w.state == live {
					w.event(u)
				}
			}
		}
		s.noteSession(f.Events)
		fallthrough
	default:
		if f.Rev != nil {
			s.rev = max(s.rev, *f.Rev)
		}
	}
}

// isLoading reports whether a watch waits for its snapshot.
func (s *roomStream) isLoading() bool {
	return slices.ContainsFunc(s.watches, func(w *Watch) bool { return w.state == loading })
}

// isFollowing reports whether session has been kept up to date. The servers report the end of a session only while
// they have a watch, so session may be outdated until the first snapshot of a new watch has arrived.
func (s *roomStream) isFollowing() bool {
	return slices.ContainsFunc(s.watches, func(w *Watch) bool {
		return w.state == live || w.state == loading && (w.byHello || s.reset)
	})
}

// noteSession follows the sessions of the room, which an observer sees end and begin.
func (s *roomStream) noteSession(events []wire.Event) {
	for i := range events {
		if e := &events[i]; e.Type == EventSession && e.State == SessionStarted {
			s.session = e.Session
		} else if e.Type == EventSession && e.State == SessionEnded {
			s.session = ""
		}
	}
}

// end ends all watches.
func (s *roomStream) end(err error) {
	for _, w := range s.watches {
		w.fail(err)
	}
	s.watches = nil
}

func (s *roomStream) remove(w *Watch) {
	s.watches = slices.DeleteFunc(s.watches, func(other *Watch) bool { return other == w })
}
