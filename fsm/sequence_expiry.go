package fsm

import "encoding/binary"

// A record expires rememberFor after its last request. A write does not move it in the index. Instead, one timer checks
// each record when it was to expire, and then drops it or sets its next check.

const (
	// freeAfter is how many milliseconds a timer waits after a response has expired, so that it finds more than one.
	freeAfter = 30_000
	// maxFreed is how many responses a timer visits. If more are due, it fires again at once.
	maxFreed = 1000
)

// timedKey sorts keys by a time.
func timedKey(at int64, key string) string {
	var prefix [8]byte
	binary.BigEndian.PutUint64(prefix[:], uint64(at))
	return string(prefix[:]) + key
}

// firstDue returns the first item of a tree of timed keys. ok is false if it is empty.
func firstDue(index *tree[struct{}]) (at int64, key string, ok bool) {
	if index.len() == 0 {
		return 0, "", false
	}
	first, _, _ := index.m.Min()
	return int64(binary.BigEndian.Uint64([]byte(first[:8]))), first[8:], true
}

func (s *State) indexCheck(key string, record *sequence) {
	writable(&s.sequences.checks, s.gen).Set(timedKey(record.checkAt, key), struct{}{})
}

// scheduleCheck makes sure that a new record is checked. No other check is later, so only the first needs a timer.
func (c *change) scheduleCheck(key string, record *sequence) {
	c.s.indexCheck(key, record)
	if c.s.sequences.checks.len() == 1 {
		c.announceCheck()
	}
}

func (c *change) announceCheck() {
	if d, ok := c.s.sequences.deadline(); ok {
		c.out.Deadlines = append(c.out.Deadlines, d)
	}
}

// deadline returns when to check the records next. ok is false if there are none.
func (all *sequences) deadline() (_ Deadline, ok bool) {
	at, _, ok := firstDue(&all.checks)
	return Deadline{At: at + freeAfter, Timer: Control{Kind: ControlTidySequences}}, ok
}

// tidySequences checks the records that are due.
func (c *change) tidySequences() {
	s := c.s
	for range maxFreed {
		at, key, ok := firstDue(&s.sequences.checks)
		if !ok || at > s.now {
			break
		}
		writable(&s.sequences.checks, s.gen).Delete(timedKey(at, key))
		record, _ := s.sequences.records.get(key)
		if record.expires <= s.now {
			writable(&s.sequences.records, s.gen).Delete(key)
			s.countRecord(record.payer, -record.size(key), -record.share(key))
			continue
		}
		later := *record
		later.checkAt = later.expires
		s.setSequence(key, &later)
		s.indexCheck(key, &later)
	}
	c.announceCheck()
}
