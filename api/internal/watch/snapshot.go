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

// Snapshot writes what filters let through of one view, page by page. It makes a page only when the
// watcher has taken the one before, and keeps nothing but the view in between.
type Snapshot struct {
	Session *fsm.Session  // nil if the room has none; then the snapshot is empty
	sight   service.Sight // of the watcher
	id      string        // of the session
	options Options
	self    string // the watcher's peer, "" for an observer
	Match   *protocol.Matcher
	request uint64 // id of the hello or watch that it answers; 0 after a reset
	rev     uint64
	Out     sink
	Remote  limit.Remote

	b       []byte
	section int
	store   string // the store whose array is open, in sectionStores
	items   int    // on this page
	listed  int    // in the array that is open
}

// pageSize is about how large a page can be. A lock has no bound of its own, and is never divided.
func (s *Snapshot) pageSize() int {
	largest := 0
	s.Match.Locks(s.Session, func(_, _ string, l *lock.Lock) bool {
		largest = max(largest, fsm.LockBytes(l))
		return true
	})
	all := s.Session.SnapshotBytes()
	if len(s.Match.Kept) > 0 {
		all += s.Session.KeptBytes()
	}
	return min(all, pageBytes+largest)
}

// Send writes all pages. It fails if the sink fails.
func (s *Snapshot) Send() error {
	s.begin()
	if s.Session != nil {
		if err := s.contents(); err != nil {
			return err
		}
	}
	return s.end(false)
}

func (s *Snapshot) contents() (err error) {
	for _, info := range s.Session.Stores() {
		if len(s.Match.Patterns(protocol.TypePut, info.Store)) == 0 {
			continue
		}
		// The name of a store is told only to those who may read something in it.
		opened := s.sight.May.MayAll(access.Read, info.Store, "", nil)
		if opened {
			s.openStore(info.Store)
		}
		s.Match.Entries(s.Session, info.Store, func(e *fsm.Entry) bool {
			if s.sight.Reads(info.Store, e.Key) {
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
	if s.Match.Types&protocol.TypePeer != 0 {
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
	s.Match.Locks(s.Session, func(store, key string, l *lock.Lock) bool {
		switch {
		case !s.sight.Reads(store, key):
		case !s.options.OwnLocks:
			err = s.item(func(b []byte) []byte { return protocol.AppendLock(b, s.Session, store, key, l, nil) })
		case s.self != "" && protocol.HasPeer(l, s.self):
			err = s.item(func(b []byte) []byte { return protocol.AppendOwnLock(b, s.Session, store, key, l, s.self) })
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	return s.keptMessages()
}

func (s *Snapshot) keptMessages() (err error) {
	s.Match.Kept.Topics(s.Session, func(topic string) bool {
		if s.sight.Receives(topic) {
			s.openSection(sectionMessages)
			s.Session.KeptMessages(topic, s.Match.Cuts.After(s.Session, topic), func(m *fsm.KeptMessage) bool {
				err = s.item(func(b []byte) []byte { return protocol.AppendKept(b, m) })
				return err == nil
			})
		}
		return err == nil
	})
	return err
}

// peers calls f for the peers that the watcher has asked for, until f returns false.
func (s *Snapshot) peers(f func(*fsm.Peer) bool) {
	if !s.options.PeerCount {
		s.Session.Peers(f)
	} else if p := s.Session.Peer(s.self); p != nil {
		f(p)
	}
}

// begin starts a page with its stores section. Every page names the session, so it can be read by itself.
func (s *Snapshot) begin() {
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
func (s *Snapshot) openStore(store string) {
	if s.store != "" {
		s.b = append(s.b, `],`...)
	}
	s.b = append(protocol.AppendString(s.b, store), `:[`...)
	s.store, s.listed = store, 0
}

// openSection closes the open sections before this one, and opens it.
func (s *Snapshot) openSection(section int) {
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
func (s *Snapshot) item(appendTo func([]byte) []byte) error {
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
func (s *Snapshot) end(more bool) error {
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
	s.Remote.Charge(len(s.b))
	if more {
		return s.Out.Frame(0, s.b)
	}
	return s.Out.Frame(s.rev, s.b)
}
