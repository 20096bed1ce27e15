package fsm

import (
	"slices"
	"sync"
	"sync/atomic"

	"conclave/access"
)

// Frame has all events of one revision in one room.
type Frame struct {
	Rev    uint64
	Events []*Event
	Policy *access.Policy // of the room at this revision, nil for the default: it decides who may see the events

	// Most events are puts, and many are never read on this node. An Event takes nearly 400 bytes, so fill makes
	// theirs for the first reader. Until then nobody may look at Events.
	only     [1]stored // if the frame is a single put
	several  *unfilled // if it has more events, and some are puts
	fillOnce sync.Once

	encodeOnce sync.Once
	encoded    []byte

	sortedWrites atomic.Pointer[[]int] // see writesByKey
}

// stored is an entry that was put into a store. Its event can be made from it.
type stored struct {
	entry       packedEntry
	replaced    *Replaced
	previousRev uint64
}

func (s stored) event() Event {
	e, store := s.entry.peek() // the frame keeps all of the entry anyway
	var entry *Entry
	if w := s.entry.whole(); w != nil {
		entry = &w.Entry
	} else {
		entry = new(e)
	}
	return Event{
		Type: EventPut, Rev: e.Rev, At: e.At, By: e.By, Store: store, Key: e.Key, Entry: entry, Replaced: s.replaced,
		previousRev: s.previousRev,
	}
}

// unfilled has what the events of a frame are made from.
type unfilled struct {
	puts   []stored
	others []*Event
	places []int // of others among all events
}

// frameOf makes a frame. One with a single event takes one allocation.
func frameOf(rev uint64, events []emitted) *Frame {
	puts := 0
	for _, e := range events {
		if e.Event == lazyPut {
			puts++
		}
	}
	switch {
	case puts == 0:
		f := &struct {
			Frame
			list [1]*Event
		}{}
		f.Rev, f.Events = rev, slices.Grow(f.list[:0], len(events))
		for _, e := range events {
			f.Events = append(f.Events, e.Event)
		}
		return &f.Frame
	case len(events) == 1:
		return &Frame{Rev: rev, only: [1]stored{events[0].put}}
	}
	u := &unfilled{puts: make([]stored, 0, puts)}
	for i, e := range events {
		if e.Event == lazyPut {
			u.puts = append(u.puts, e.put)
		} else {
			u.others, u.places = append(u.others, e.Event), append(u.places, i)
		}
	}
	return &Frame{Rev: rev, several: u}
}

// parts returns the contents of the frame, whether it is filled or not.
func (f *Frame) parts() unfilled {
	switch {
	case f.only[0].entry.exists():
		return unfilled{puts: f.only[:]}
	case f.several != nil:
		return *f.several
	}
	return unfilled{others: f.Events}
}

// fill makes Events if they are missing. Call it before other packages get the frame.
func (f *Frame) fill() {
	u := f.parts()
	if u.puts == nil {
		return
	}
	f.fillOnce.Do(func() {
		f.Events = make([]*Event, f.count())
		for i, at := range u.places {
			f.Events[at] = u.others[i]
		}
		for i, e := range f.Events {
			if e == nil {
				f.Events[i] = new(u.puts[0].event())
				u.puts = u.puts[1:]
			}
		}
	})
}

// count returns the number of events.
func (f *Frame) count() int {
	u := f.parts()
	return len(u.puts) + len(u.others)
}

// wall returns the wall time of the events. There must be one.
func (f *Frame) wall() int64 {
	u := f.parts()
	if u.puts != nil {
		e, _ := u.puts[0].entry.peek()
		return e.At
	}
	return u.others[0].At
}

// Encoded returns the encoding of the whole frame, for watchers that see all of its events. encode is called once.
func (f *Frame) Encoded(encode func(*Frame) []byte) []byte {
	f.encodeOnce.Do(func() { f.encoded = encode(f) })
	return f.encoded
}

// eventBytes is about how many bytes an event has on the wire, without what users sent. It is not more than the
// shortest event has.
const eventBytes = 160

// Size returns about how many bytes the frame has when it is encoded.
func (f *Frame) Size() int {
	n, u := 32, f.parts()
	for _, put := range u.puts {
		e, _ := put.entry.peek()
		n += eventBytes + size(e.Key, e.Value)
	}
	for _, e := range u.others {
		n += eventBytes + len(e.Key) + len(e.Data)
		for _, owner := range e.Next {
			n += 16 + len(owner)
		}
		if e.Entry != nil {
			n += len(e.Entry.Value)
		}
		if e.To != nil {
			n += len(e.Topic) + e.To.bytes()
		}
		if e.Peer != nil {
			n += len(e.Peer.Data) + len(e.Peer.Name) + len(e.Peer.Ref)
		}
	}
	return n
}

// bytes returns about how much memory the names of recipients take. They are in two lists: as given, and sorted.
func (to *Recipients) bytes() (n int) {
	for _, list := range to.lists() {
		for _, who := range list {
			n += 32 + len(who)
		}
	}
	return n
}
