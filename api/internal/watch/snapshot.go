package watch

import (
	"strconv"

	"conclave/access"
	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/fsm"
	"conclave/lock"
)

// pageBytes bounds a page of a snapshot. A page with a single entry may be larger.
const pageBytes = 256 << 10

// The sections of a page, in their order on the wire. Every page has the first three, even if they are empty.
const (
	sectionStores = iota
	sectionPeers
	sectionLocks
	sectionMessages // only if the page has kept messages
)

// snapshot writes what filters let through of one view, page by page. It makes a page only when the
// watcher has taken the one before, and keeps nothing but the view in between.
type snapshot struct {
	session *fsm.Session  // nil if the room has none; then the snapshot is empty
	sight   service.Sight // of the watcher
	id      string        // of the session
	options Options
	self    string // the watcher's peer, "" for an observer
	match   *protocol.Matcher
	request uint64 // id of the hello or watch that it answers; 0 after a reset
	rev     uint64
	out     sink
	remote  limit.Remote

	b       []byte
	section int
	store   string // the store whose array is open, in sectionStores
	items   int    // on this page
	listed  int    // in the array that is open
}

// pageSize is about how large a page can be. A lock has no bound of its own, and is never divided.
func (s *snapshot) pageSize() int {
	largest := 0
	s.match.Locks(s.session, func(_, _ string, l *lock.Lock) bool {
		largest = max(largest, fsm.LockBytes(l))
		return true
	})
	all := s.session.SnapshotBytes()
	if len(s.match.Kept) > 0 {
		all += s.session.KeptBytes()
	}
	return min(all, pageBytes+largest)
}

// send writes all pages. It fails if the sink fails.
func (s *snapshot) send() error {
	s.begin()
	if s.session != nil {
		if err := s.contents(); err != nil {
			return err
		}
	}
	return s.end(false)
}

func (s *snapshot) contents() (err error) {
	for _, info := range s.session.Stores() {
		if len(s.match.Patterns(protocol.TypePut, info.Store)) == 0 {
			continue
		}
		// The name of a store is told only to those who may read something in it.
		opened := s.sight.May.MayAll(access.Read, info.Store, "", nil)
		if opened {
			s.openStore(info.Store)
		}
		s.match.Entries(s.session, info.Store, func(e *fsm.Entry) bool {
			if e = s.sight.SeenEntry(info.Store, e); e != nil {
				if !opened {
					s.openStore(info.Store)
					opened = true
				}
				err = s.item(func(b []byte) []byte { return protocol.AppendEntry(b, e) })
			}
			return err == nil
		})
		if err != nil {
			return err
		}
	}
	s.openSection(sectionPeers)
	if s.match.Types&protocol.TypePeer != 0 {
		s.peers(func(p *fsm.Peer) bool {
			if !s.sight.SeesPeer(p.ID) {
				return true
			}
			err = s.item(func(b []byte) []byte { return protocol.AppendPeer(b, p) })
			return err == nil
		})
		if err != nil {
			return err
		}
	}
	s.openSection(sectionLocks)
	s.match.Locks(s.session, func(store, key string, l *lock.Lock) bool {
		switch l = s.sight.SeenLock(store, key, l); {
		case l == nil:
		case !s.options.OwnLocks:
			err = s.item(func(b []byte) []byte { return protocol.AppendLock(b, s.session, store, key, l, nil) })
		case s.self != "" && protocol.HasPeer(l, s.self):
			err = s.item(func(b []byte) []byte { return protocol.AppendOwnLock(b, s.session, store, key, l, s.self) })
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	return s.keptMessages()
}

func (s *snapshot) keptMessages() (err error) {
	s.match.Kept.Topics(s.session, func(topic string) bool {
		if s.sight.Receives(topic) {
			s.openSection(sectionMessages)
			s.session.KeptMessages(topic, s.match.Cuts.After(s.session, topic), func(m *fsm.KeptMessage) bool {
				err = s.item(func(b []byte) []byte { return protocol.AppendKept(b, m) })
				return err == nil
			})
		}
		return err == nil
	})
	return err
}

// peers calls f for the peers that the watcher has asked for, until f returns false.
func (s *snapshot) peers(f func(*fsm.Peer) bool) {
	if !s.options.PeerCount {
		s.session.Peers(f)
	} else if p := s.session.Peer(s.self); p != nil {
		f(p)
	}
}

// begin starts a page with its stores section. Every page names the session, so it can be read by itself.
func (s *snapshot) begin() {
	s.b = append(s.b[:0], `{"snapshot":{"session":`...)
	if s.id == "" {
		s.b = append(s.b, "null"...)
	} else {
		s.b = protocol.AppendString(s.b, s.id)
	}
	s.b = append(s.b, `,"stores":{`...)
	s.section, s.store, s.items, s.listed = sectionStores, "", 0, 0
}

// openStore opens the array of a store.
func (s *snapshot) openStore(store string) {
	if s.store != "" {
		s.b = append(s.b, `],`...)
	}
	s.b = append(protocol.AppendString(s.b, store), `:[`...)
	s.store, s.listed = store, 0
}

// openSection closes the open sections before this one, and opens it.
func (s *snapshot) openSection(section int) {
	for ; s.section < section; s.section++ {
		switch s.section {
		case sectionStores:
			if s.store != "" {
				s.b = append(s.b, ']')
			}
			s.b = append(s.b, `},"peers":[`...)
		case sectionPeers:
			s.b = append(s.b, `],"locks":[`...)
		default:
			s.b = append(s.b, `],"messages":[`...)
		}
		s.listed = 0
	}
}

// item appends an element to the open array. If the page would become too large, the element starts a new
// page.
func (s *snapshot) item(appendTo func([]byte) []byte) error {
	// Append the element, then measure. If the page is too large, cut the element off and append it to the next
	// page. 64 bytes are for the end of the page.
	mark := len(s.b)
	if s.listed > 0 {
		s.b = append(s.b, ',')
	}
	s.b = appendTo(s.b)
	if len(s.b)+64 > pageBytes && s.items > 0 {
		store, section := s.store, s.section
		s.b = s.b[:mark]
		if err := s.end(true); err != nil {
			return err
		}
		s.begin()
		if section == sectionStores {
			s.openStore(store)
		}
		s.openSection(section)
		s.b = appendTo(s.b)
	}
	s.items++
	s.listed++
	return nil
}

// end closes the page and sends it. Only the last page has a revision: a client that resumed from an earlier one would
// never get the rest.
func (s *snapshot) end(more bool) error {
	s.openSection(sectionLocks)
	s.b = append(s.b, `]}`...)
	if s.request != 0 {
		s.b = protocol.AppendNumber(s.b, "for", s.request)
	}
	if !more {
		s.b = protocol.AppendNumber(s.b, "rev", s.rev)
	}
	s.b = strconv.AppendBool(protocol.AppendName(s.b, "more"), more)
	s.b = append(s.b, '}')
	s.remote.Charge(len(s.b))
	if more {
		return s.out.Frame(0, s.b)
	}
	return s.out.Frame(s.rev, s.b)
}

// Reset tells the watcher to drop what it has, and sends a new snapshot.
func (s *Stream) Reset(why protocol.Reset) error {
	if err := s.SendReset(why); err != nil {
		return err
	}
	v, session, ring := s.View()
	if err := s.Rights.look(v, s.room, session, ring); err != nil {
		return err
	}
	s.Rights.shown()
	if s.Rights.PeerIsGone() { // the cursor skips the frame in which it has left
		s.Rights.shutOut()
	}
	s.Cursor, s.Session, s.resumedAt = v.Rev(), "", 0
	s.setRing(ring)
	if session != nil {
		s.Session = session.ID
	}
	return s.Snapshot(v, session, s.Filters, 0)
}

// Snapshot sends what fs let through of v.
func (s *Stream) Snapshot(v *fsm.View, session *fsm.Session, fs protocol.Filters, request uint64) error {
	snap := snapshot{
		session: session, sight: s.Rights.atView(), match: fs.Matcher(), request: request, rev: v.Rev(), out: s.out,
		remote: s.remote, options: s.options, self: s.Self,
	}
	if session != nil {
		snap.id = session.ID
		s.holds.keep(v.Rev()+1, stateBytes(session)) // a ring that has dropped the next frame has turned over
		defer s.holds.keep(0, 0)
		done, err := s.reserve(snap.pageSize())
		if err != nil {
			return err
		}
		defer done()
	}
	if err := snap.send(); err != nil {
		return err
	}
	s.presenceDue = false
	return s.sendPresence(v, session, snap.match)
}

func (s *Stream) SendReset(why protocol.Reset) error {
	s.metrics.Resets.WithLabelValues(string(why)).Inc()
	return s.out.Frame(0, []byte(`{"reset":"`+why+`"}`))
}
