package jsontext

import (
	"bytes"
	"hash/maphash"
	"slices"
)

// textTable numbers texts from 0, in the order in which it first sees them. It does what a map[string]uint32 would do,
// without an allocation for each text: a value may have one for every two bytes. The zero value is empty.
type textTable struct {
	texts []byte     // one after the other
	ends  []uint32   // of each text in texts
	slots []textSlot // a power of two, at most half of them in use
}

type textSlot struct {
	hash uint32
	next uint32 // the number of the text plus 1; 0: the slot is free
}

// tableSeed is random, so that nobody can send many texts with the same hash. No number depends on it.
var tableSeed = maphash.MakeSeed()

func (t *textTable) len() int { return len(t.ends) }

func (t *textTable) reset() {
	t.texts, t.ends = t.texts[:0], t.ends[:0]
	clear(t.slots)
}

// number returns the number of a text.
func (t *textTable) number(text []byte) uint32 {
	if 2*len(t.ends) >= len(t.slots) {
		t.grow()
	}
	hash := uint32(maphash.Bytes(tableSeed, text))
	for i := hash; ; i++ {
		switch slot := t.slot(i); {
		case slot.next == 0:
			t.texts = append(t.texts, text...)
			t.ends = append(t.ends, uint32(len(t.texts)))
			*slot = textSlot{hash, uint32(len(t.ends))}
			return slot.next - 1
		case slot.hash == hash && bytes.Equal(t.text(slot.next-1), text):
			return slot.next - 1
		}
	}
}

func (t *textTable) slot(i uint32) *textSlot { return &t.slots[i&uint32(len(t.slots)-1)] }

func (t *textTable) text(n uint32) []byte {
	if n == 0 {
		return t.texts[:t.ends[0]]
	}
	return t.texts[t.ends[n-1]:t.ends[n]]
}

func (t *textTable) grow() {
	old := t.slots
	t.slots = make([]textSlot, max(4*len(old), 16))
	more := len(t.slots)/2 - len(t.ends)
	t.ends, t.texts = slices.Grow(t.ends, more), slices.Grow(t.texts, 12*more)
	for _, slot := range old {
		if slot.next == 0 {
			continue
		}
		i := slot.hash
		for t.slot(i).next != 0 {
			i++
		}
		*t.slot(i) = slot
	}
}
