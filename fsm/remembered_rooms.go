package fsm

import (
	"cmp"
	"math"
)

// The responses to idempotency keys belong to the name of a room, because a late copy of a request may arrive after its
// session has ended, or before one has begun. The live session holds them. While there is none, a memory does: a Session
// without an ID, which has only these responses. It is counted, bounded and tidied like any session. The room's next
// session inherits it.
//
// A multi-room write belongs to no room. Its response is in the memory of a name that never has a session.

// sharedMemoryRoom is the name under which multi-room writes are remembered, in timers too. No command can name it.
const sharedMemoryRoom = "\x00"

// memoryHead is about the size of a memory without its responses, including its timer on the leader.
const memoryHead = 1600

// isMemory reports whether the session only holds the responses of a room that has no live session.
func (s *Session) isMemory() bool { return s.ID == "" }

// holderOfResponses returns the live session of a room, or else its memory. It is nil if the room has neither.
func (s *State) holderOfResponses(room string) *Session {
	if live, ok := s.rooms.get(room); ok {
		return live
	}
	memory, _ := s.memories.get(room)
	return memory
}

// withResponses runs f with the holder of a room's responses as the session of the change. The caller and the cost stay
// as they are. A memory exists only while it has responses.
func (c *change) withResponses(room string, f func()) {
	if c.ses != nil && room == c.room {
		f()
		return
	}
	outer, live := c.room, c.ses
	c.room, c.ses = room, c.s.holderOfResponses(room)
	if c.ses == nil {
		c.ses = &Session{Room: room} // the first write adds it to the state
	}
	f()
	c.settleMemory()
	c.room, c.ses = outer, live
}

// settleMemory makes sure that the memory of the change is paid for and will be tidied, or drops it if it is empty.
func (c *change) settleMemory() {
	switch memory := c.ses; {
	case memory.remembered.idems.len() > 0:
		if memory.Opener == "" && c.room != sharedMemoryRoom {
			_, first, _ := memory.remembered.idems.m.Min()
			c.chargeMemory(first.payer)
		}
		c.scheduleTidy()
	case memory.tidyAt == 0 && c.s.memories.has(c.room):
		c.dropMemory()
	}
}

// chargeMemory counts the head of the change's memory for one of the callers whose responses it holds.
func (c *change) chargeMemory(payer string) {
	c.write().Opener = payer
	c.pay(payer, memoryHead+len(c.room))
}

// dropMemory removes the memory of the change from the state. Its responses are still counted.
func (c *change) dropMemory() {
	if payer := c.ses.Opener; payer != "" {
		c.pay(payer, -memoryHead-len(c.room))
	}
	writable(&c.s.memories, c.s.gen).Delete(c.room)
}

// responses returns the part that outlives the session. It shares the trees, so it takes constant time.
func (mem *remembered) responses() remembered {
	return remembered{
		idems: mem.idems, expiring: mem.expiring, shares: mem.shares, idemBytes: mem.idemBytes,
		indexedUntil: mem.indexedUntil,
	}
}

// bequeath moves the responses of the session that has just ended to the memory of its room. They are already counted, so
// no limit can refuse this.
func (c *change) bequeath(ended *Session) {
	if c.has(responsesOutliveSessions) && ended.remembered.idems.len() > 0 {
		c.withResponses(c.room, func() { c.write().remembered = ended.remembered.responses() })
	}
}

// inherit moves the responses of the room's memory to the session that has just started, which has none of its own yet.
func (c *change) inherit() {
	memory, ok := c.s.memories.get(c.room)
	if !ok {
		return
	}
	live := c.ses
	c.ses = memory
	if !c.has(responsesAreFreed) { // or a room whose sessions follow each other closely would never lose them
		c.dropExpiredIdems(math.MaxInt)
	}
	c.dropMemory()
	memory, c.ses = c.ses, live
	c.write().remembered = memory.remembered.responses()
}

// countResponses adds all remembered responses to the sums that the present rules keep, or with -1 takes them away.
func (s *State) countResponses(n int) {
	for _, holders := range [...]*tree[*Session]{&s.rooms, &s.memories} {
		for room, ses := range itemsOf(holders) {
			c := change{s: s, room: room, ses: ses}
			for key, m := range itemsOf(&ses.remembered.idems) {
				c.pay(m.payer, n*m.size(key))
			}
		}
	}
}

// memoryRecord begins a memory in a snapshot. Its idempotency keys follow.
type memoryRecord struct {
	TidyAt int64  `cbor:"1,keyasint,omitempty"`
	Room   string `cbor:"2,keyasint,omitempty"` // "" for sharedMemoryRoom
	Payer  string `cbor:"3,keyasint,omitempty"` // of its head
}

// memories writes the memories of all rooms.
func (w *recordWriter) memories(s *State) {
	if w.readable {
		return
	}
	s.memories.scan("", "", func(room string, memory *Session) bool {
		if room == sharedMemoryRoom {
			room = ""
		}
		w.record(recordMemory, &memoryRecord{memory.tidyAt, room, memory.Opener})
		w.idems(memory)
		return w.err == nil
	})
}

func (r *recordReader) memory(data []byte) error {
	var x memoryRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	room := cmp.Or(x.Room, sharedMemoryRoom)
	if r.state.holderOfResponses(room) != nil {
		return errOrder
	}
	r.in = change{s: r.state, room: room, ses: &Session{Room: room}}
	r.in.write().tidyAt = r.backup.later(x.TidyAt)
	if x.Payer != "" {
		r.in.chargeMemory(x.Payer)
	}
	return nil
}

// inRoom reports whether the next record can belong to a live session.
func (r *recordReader) inRoom() bool { return r.in.ses != nil && !r.in.ses.isMemory() }
