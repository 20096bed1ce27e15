package watch

import (
	"slices"
	"sync"

	"conclave/api/internal/service"
	"conclave/fsm"
)

// prefixStreams tells the streams of prefixes which of their rooms have changed.
type prefixStreams struct {
	mu      sync.Mutex // is never held while a stream writes; it also guards PrefixStream.news
	streams []*PrefixStream

	// view is that of the last publication. The node's own view may be newer, but the streams have not been told yet
	// what has changed in that one.
	view *fsm.View
}

// news is what has happened to the rooms of a stream since it last looked.
type news struct {
	changed  map[*fsm.Ring]source // the live sessions with new frames
	ended    []endedSession
	restored bool // the state was replaced, so any room may have changed
	awaited  bool // the stream waits for the next publication, whatever it changes
}

// source is where the events of a session come from.
type source struct {
	room    string
	ring    *fsm.Ring
	started uint64 // the revision of the session's first frame
}

// since returns the revision after which a reader that has reached rev lacks frames. A ring's floor begins just before
// its session, so an earlier revision would look like a gap.
func (s source) since(rev uint64) uint64 { return max(rev, s.started-1) }

// hasAllAfter reports whether the ring still has all frames after a revision.
func (s source) hasAllAfter(rev uint64) bool { return s.ring.Floor() <= s.since(rev) }

// endedSession is a session that the node has forgotten, but whose last events a stream has yet to send.
type endedSession struct {
	source
	rev   uint64 // of its end
	bytes int64  // about how much memory it keeps alive
}

// observe receives each publication, on the goroutine that applies the log.
func (all *prefixStreams) observe(p *fsm.Published, node service.Node) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.view = p.View
	for _, s := range all.streams {
		wake := s.news.awaited || p.Restored
		s.news.awaited = false
		s.news.restored = s.news.restored || p.Restored
		for i := 0; i < len(p.Changed) && !p.Restored; i++ {
			if c := &p.Changed[i]; s.rooms.Has(c.Room) {
				s.note(c, p.View.Session(c.Room), node.Ring(c.Room))
				wake = true
			}
		}
		if wake {
			s.stream.watcher.Wake(nil)
		}
	}
}

// note adds a change to the news. live is the room's session, which may be nil, and ring is its ring.
func (s *PrefixStream) note(c *RoomChange, live *fsm.Session, ring *fsm.Ring) {
	rings := c.EndedRings
	for _, f := range c.Departures {
		if f.Ended {
			e := endedSession{source: source{c.Room, rings[0], f.Last.StartedRev}, rev: f.Frame.Rev}
			_, bytes := oldPart(e.ring, 0, 0)
			e.bytes = int64(bytes + endedSessionBytes)
			s.stream.inbox.results.Add(e.bytes) // so that the hub's bound on slow readers applies
			s.news.ended = append(s.news.ended, e)
			delete(s.news.changed, e.ring)
			rings = rings[1:]
		}
	}
	if live != nil {
		if s.news.changed == nil {
			s.news.changed = map[*fsm.Ring]source{}
		}
		s.news.changed[ring] = source{c.Room, ring, live.StartedRev}
	}
}

// endedSessionBytes is the memory of an empty session with its ring.
const endedSessionBytes = 2 << 10

// take returns the news of a stream, and the view up to which they are complete. It returns no view while that is older
// than rev, and the stream is then woken by the next publication.
func (all *prefixStreams) take(s *PrefixStream, rev uint64) (news, *fsm.View) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.view.Rev() < rev {
		s.news.awaited = true
		return news{}, nil
	}
	taken := s.news
	s.news = news{}
	return taken, all.view
}

// start takes the node's view, unless there has been a publication since the hub began to observe.
func (all *prefixStreams) start(node service.Node) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.view == nil {
		all.view = node.View()
	}
}

func (all *prefixStreams) add(s *PrefixStream) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.streams = append(all.streams, s)
}

func (all *prefixStreams) remove(s *PrefixStream) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.streams = slices.DeleteFunc(all.streams, func(other *PrefixStream) bool { return other == s })
}
