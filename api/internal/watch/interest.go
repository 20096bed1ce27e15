package watch

import (
	"slices"
	"strings"

	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// maxInterests bounds the memory of one follower in an index. With more patterns it is woken for all names.
const maxInterests = 32

// interest is a set of events for which a follower is woken. It may be larger than what the follower is sent, since the
// stream applies the filters and rights itself.
type interest struct {
	class  eventClass
	store  string // "" for all stores, and for events without one
	name   string // a key, topic, peer or user
	prefix bool   // every name that starts with name
}

type eventClass uint8

const (
	classEntry eventClass = iota
	classLock
	classMessage
	classPeer
	classSelf // the events of the follower's own peer and locks; they are never delayed
	classUser // the peers of an observer's user, whose role and ban apply to the observer too, and its member keys
)

// hasPatterns reports whether followers can select names of the class by a prefix.
func (c eventClass) hasPatterns() bool { return c < classPeer }

// eachInterest calls f for the narrowest interests that an event matches. It returns false if the event concerns
// everybody.
func eachInterest(e *fsm.Event, f func(interest)) bool {
	switch e.Type {
	case fsm.EventPut, fsm.EventDelete:
		f(interest{class: classEntry, store: e.Store, name: e.Key})
	case fsm.EventLock:
		f(interest{class: classLock, store: e.Store, name: e.Key})
		f(interest{class: classSelf, name: subject(e)})
	case fsm.EventMessage, fsm.EventMessageDeleted:
		f(interest{class: classMessage, name: e.Topic})
	case fsm.EventPeer:
		f(interest{class: classPeer, prefix: true})
		f(interest{class: classSelf, name: subject(e)})
		f(interest{class: classUser, name: e.Peer.User})
	default:
		return false
	}
	return true
}

// interests returns what the stream must be woken for.
func (s *Stream) interests() (list []interest) {
	add := func(class eventClass, store string, patterns []string) {
		if patterns == nil {
			list = append(list, interest{class, store, "", true})
		}
		for _, p := range patterns {
			name, prefix := strings.CutSuffix(p, "*")
			list = append(list, interest{class, store, name, prefix})
		}
	}
	for _, f := range s.Filters {
		if f.Types&(protocol.TypePut|protocol.TypeOf(fsm.EventDelete)) != 0 {
			add(classEntry, f.Store, f.Keys)
		}
		if f.Types&protocol.TypeOf(fsm.EventLock) != 0 && !s.options.OwnLocks {
			add(classLock, f.Store, f.Keys)
		}
		if f.Types&protocol.TypeMessage != 0 {
			add(classMessage, "", f.Topics)
		}
		if f.Types&protocol.TypePeer != 0 && !s.options.PeerCount {
			add(classPeer, "", nil)
		}
	}
	if len(list) > maxInterests {
		for i := range list {
			list[i] = interest{class: list[i].class, prefix: true}
		}
		slices.SortFunc(list, func(a, b interest) int { return int(a.class) - int(b.class) })
		list = slices.Compact(list)
	}
	if s.Self != "" {
		list = append(list, interest{class: classSelf, name: s.Self})
	} else if s.Rights != nil {
		list = append(list, interest{class: classUser, name: s.Rights.by.User})
	}
	return list
}

// revisions is a range of revisions, including both ends. It is empty if first is 0.
type revisions struct{ first, last uint64 }

func (r *revisions) include(other revisions) {
	if r.first == 0 || other.first < r.first {
		r.first = other.first
	}
	r.last = max(r.last, other.last)
}

// group has the followers with one interest.
type group struct {
	followers map[*follower]struct{}
	urgent    bool
	found     revisions // of the matching events since the last call of index.report
}

// index finds the followers that an event may concern, at a cost that does not depend on how many others there are.
type index struct {
	groups  map[interest]*group
	lengths map[int]int // how many groups have a prefix of each length
	found   []*group
}

func newIndex() index { return index{groups: map[interest]*group{}, lengths: map[int]int{}} }

// set replaces the interests of a follower.
func (x *index) set(f *follower, interests []interest) {
	for _, in := range f.interests {
		g := x.groups[in]
		if g == nil {
			continue // the list had it twice
		}
		if delete(g.followers, f); len(g.followers) == 0 {
			delete(x.groups, in)
			x.countPrefix(in, -1)
		}
	}
	for _, in := range interests {
		g := x.groups[in]
		if g == nil {
			g = &group{followers: map[*follower]struct{}{}, urgent: in.class >= classSelf}
			x.groups[in] = g
			x.countPrefix(in, 1)
		}
		g.followers[f] = struct{}{}
	}
	f.interests = interests
}

func (x *index) countPrefix(in interest, n int) {
	if !in.prefix {
		return
	}
	if x.lengths[len(in.name)] += n; x.lengths[len(in.name)] == 0 {
		delete(x.lengths, len(in.name))
	}
}

// match notes the groups that an event concerns. It returns false if the event concerns everybody.
func (x *index) match(e *fsm.Event) bool {
	return eachInterest(e, func(in interest) {
		if in.class.hasPatterns() {
			x.matchName(in.class, in.store, in.name, e.Rev)
		} else {
			x.note(in, e.Rev)
		}
	})
}

func (x *index) matchName(class eventClass, store, name string, rev uint64) {
	x.note(interest{class, "", "", true}, rev)
	x.note(interest{class, store, name, false}, rev)
	for n := range x.lengths {
		if n <= len(name) {
			x.note(interest{class, store, name[:n], true}, rev)
		}
	}
}

func (x *index) note(in interest, rev uint64) {
	g := x.groups[in]
	if g == nil {
		return
	}
	if g.found.first == 0 {
		x.found = append(x.found, g)
	}
	g.found.include(revisions{rev, rev})
}

// report calls f for the followers of the groups that have matched, and forgets these matches.
func (x *index) report(f func(_ *follower, found revisions, urgent bool)) {
	for _, g := range x.found {
		for follower := range g.followers {
			f(follower, g.found, g.urgent)
		}
		g.found = revisions{}
	}
	clear(x.found)
	x.found = x.found[:0]
}
