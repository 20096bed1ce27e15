package watch

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/fsm"
)

// mergeBytes is about how many bytes of frames are merged into one at most.
const mergeBytes = 2 << 20

// maxSharedMerges bounds the merged frames that a cadence keeps for its other followers.
const maxSharedMerges = 16

// merged is the one frame that a watcher with an interval gets in place of several.
type merged struct {
	events [][]byte

	// What decides whether another watcher with the same filters may be sent the same events.
	sight      service.Sight
	personal   bool            // nobody else may
	involved   map[string]bool // the peers that would get other events than everybody else
	oldestBase uint64          // the revision of the oldest value to which one of the deltas applies
}

// Merging takes about so much memory for each event, and the result keeps so much.
const (
	mergingBytes = 200
	mergedBytes  = 24
)

// sendMerged sends frames as one, and moves the cursor past them.
// With shared, other followers of the cadence are sending the same frames.
func (s *Stream) sendMerged(frames []*fsm.Frame, shared bool) error {
	key := mergeKey{frames[0].Rev, frames[len(frames)-1].Rev, s.selectionKey()}
	cache := &s.follower.cadence.merged
	var m *merged
	if shared {
		m = cache.find(key, s)
	}
	if m == nil {
		done, err := s.reserve(mergingBytes * s.matching(frames))
		if err != nil {
			return err
		}
		defer done()
		if shared {
			m = s.sharedMerge(frames, key)
		} else {
			m = s.merge(frames)
		}
	}
	if len(m.events) > 0 {
		if err := s.sendEvents(key.last, len(m.events), slices.Values(m.events)); err != nil {
			return err
		}
	}
	s.Cursor = key.last
	return nil
}

// matching returns at least as many events as pass.
func (s *Stream) matching(frames []*fsm.Frame) (n int) {
	for _, f := range frames {
		s.inTurn(len(f.Events), func() {
			for _, e := range f.Events {
				if !s.options.hides(e, s.Self) && (s.match.Kept.Passes(e) || s.match.Passes(e)) {
					n++
				}
			}
		})
	}
	return n
}

// selectionKey is equal for streams whose filters and options are equal.
func (s *Stream) selectionKey() string {
	if s.selection == "" {
		filters := slices.Clone(s.Filters)
		for i := range filters {
			filters[i].Watch, filters[i].Snapshot = 0, false
		}
		s.selection = fmt.Sprintf("%v %#v", s.options, filters)
	}
	return s.selection
}

// merge encodes the events that pass, but of the puts and deletes of each key only the last one.
func (s *Stream) merge(frames []*fsm.Frame) *merged {
	type passed struct {
		frame *fsm.Frame
		event *fsm.Event    // nil if a later one has replaced it
		base  *fsm.Replaced // the value that the watcher has, if it can be sent a delta
		own   []byte        // see watcherRights.ownPart
	}
	m := &merged{sight: s.Rights.atFrame(), involved: map[string]bool{}, oldestBase: math.MaxUint64}
	var list []passed
	latest := map[[2]string]int{} // indexes of list, by store and key
	for _, f := range frames {
		s.Rights.reach(f)
		m.personal = m.personal || m.sight.May.Bound() && !m.sight.May.IsUnder(f.Policy)
		for _, e := range f.Events {
			m.noteInvolved(e, s)
			if !s.passes(e) {
				continue
			}
			p := passed{f, e, nil, s.Rights.ownPart(e)}
			if s.hasValue(e.Replaced) {
				p.base = e.Replaced
			} else if e.Replaced != nil && s.options.Deltas {
				m.personal = true // others may have the value
			}
			if e.Type == fsm.EventPut || e.Type == fsm.EventDelete {
				key := [2]string{e.Store, e.Key}
				if i, ok := latest[key]; ok {
					p.base, list[i].event = list[i].base, nil
				}
				latest[key] = len(list)
			}
			list = append(list, p)
		}
	}
	for _, p := range list {
		if p.event != nil && p.own != nil {
			m.events = append(m.events, p.own)
		} else if p.event != nil {
			m.add(p.frame, p.event, p.base, s)
		}
	}
	return m
}

func (m *merged) noteInvolved(e *fsm.Event, s *Stream) {
	for _, peer := range [...]string{e.Owner.Peer, e.Entry.Binding().Peer, e.FormerBinding().Peer} {
		if peer != "" && !m.sight.SeesEvent(e) { // that peer may see its own part
			m.involved[peer] = true
		}
	}
	switch {
	case e.Type == fsm.EventPeer, e.Type == fsm.EventLock && s.options.OwnLocks:
		m.involved[subject(e)] = true
	case e.To != nil && s.match.Passes(e):
		m.involved[e.To.Sender] = true
		m.personal = m.personal || !e.For(nil) // it names its recipients
	}
}

// add encodes an event, as a delta to base if that is not nil.
func (m *merged) add(f *fsm.Frame, e *fsm.Event, base *fsm.Replaced, s *Stream) {
	var b []byte
	switch {
	case base == nil || e.Type != fsm.EventPut:
	case base == e.Replaced:
		b = s.encoded(f, e)
	default:
		b = s.follower.feed.deltas.encode(e, base.Entry)
	}
	if b == nil {
		b = protocol.EncodedEvent(f, e)
	} else {
		m.oldestBase = min(m.oldestBase, base.Rev)
	}
	m.events = append(m.events, b)
}

// suits reports whether a stream would merge the same frames to the same events.
func (m *merged) suits(s *Stream) bool {
	sight := s.Rights.atFrame()
	return !m.personal && (s.Self == "" || s.Peer != nil && !m.involved[s.Self]) && s.resumedAt < m.oldestBase &&
		(s.Rights == nil || !s.Rights.moved) && sight.May.SeesAlike(&m.sight.May)
}

// mergeCache has the frames that the followers of a cadence have merged since they were last woken.
type mergeCache struct {
	mu     sync.Mutex // held while merging, so that the others wait for the result
	merges []sharedMerge
	bytes  int
}

type sharedMerge struct {
	mergeKey
	*merged
}

type mergeKey struct {
	first, last uint64
	selection   string
}

// sharedMerge is merge, unless another stream has done the same work.
func (s *Stream) sharedMerge(frames []*fsm.Frame, key mergeKey) *merged {
	c := &s.follower.cadence.merged
	c.mu.Lock()
	if m := c.findLocked(key, s); m != nil {
		c.mu.Unlock()
		return m
	}
	if len(c.merges) == maxSharedMerges || c.bytes > mergeBytes {
		c.mu.Unlock()
		return s.merge(frames)
	}
	defer c.mu.Unlock()
	m := s.merge(frames)
	if m.suits(s) {
		c.merges = append(c.merges, sharedMerge{key, m})
		for _, e := range m.events {
			c.bytes += mergedBytes + len(e)
		}
	}
	return m
}

// find returns what another stream has merged, if it suits s.
func (c *mergeCache) find(key mergeKey, s *Stream) *merged {
	defer s.Work.Waited(time.Now())
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.findLocked(key, s)
}

func (c *mergeCache) findLocked(key mergeKey, s *Stream) *merged {
	for _, m := range c.merges {
		if m.mergeKey == key && m.suits(s) {
			return m.merged
		}
	}
	return nil
}

func (c *mergeCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.merges, c.bytes = nil, 0
}
