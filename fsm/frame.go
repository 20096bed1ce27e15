package fsm

import (
	"sync"

	"conclave/access"
)

// Frame has all events of one revision in one room.
type Frame struct {
	Rev    uint64
	Events []*Event
	Policy *access.Policy // of the room at this revision, nil for the default: it decides who may see the events

	// Most frames are a single put, and many are never read on this node. An Event takes nearly 400 bytes, so
	// fill makes it for the first reader. Until then nobody may look at Events.
	only     stored
	fillOnce sync.Once

	encodeOnce sync.Once
	encoded    []byte
}

// stored is an entry that was put into a store. Its event can be made from it.
type stored struct {
	store    string
	entry    *Entry
	replaced *Replaced
}

func (s stored) event() Event {
	e := s.entry
	return Event{Type: EventPut, Rev: e.Rev, At: e.At, By: e.By, Store: s.store, Key: e.Key, Entry: e, Replaced: s.replaced}
}

// newFrame makes a frame. One with a single event takes one allocation.
func newFrame(rev uint64, events []*Event) *Frame {
	if len(events) == 1 {
		one := &struct {
			Frame
			list [1]*Event
		}{list: [1]*Event{events[0]}}
		one.Rev, one.Events = rev, one.list[:]
		return &one.Frame
	}
	return &Frame{Rev: rev, Events: append([]*Event(nil), events...)}
}

// isSinglePut reports whether the frame is a single put, whose Events may be missing.
func (f *Frame) isSinglePut() bool { return f.only.entry != nil }

// fill makes Events if they are missing. Call it before other packages get the frame.
func (f *Frame) fill() {
	if f.isSinglePut() {
		f.fillOnce.Do(func() { f.Events = []*Event{new(f.only.event())} })
	}
}

// count returns the number of events.
func (f *Frame) count() int {
	if f.isSinglePut() {
		return 1
	}
	return len(f.Events)
}

// wall returns the wall time of the events. There must be one.
func (f *Frame) wall() int64 {
	if f.isSinglePut() {
		return f.only.entry.At
	}
	return f.Events[0].At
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
	n := 32
	if e := f.only.entry; e != nil {
		return n + eventBytes + len(e.Key) + len(e.Value)
	}
	for _, e := range f.Events {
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
