package fsm

import "bytes"

// minReplacedBytes is the size from which a value is worth sending as a delta.
const minReplacedBytes = 256

// replacedBy returns what the event of the entry e keeps of the entry old, which may be nil. It keeps no value that is
// much larger than the new one, so that the size of an event bounds its memory.
func replacedBy(e, old *Entry) *Replaced {
	if old == nil || len(e.Value) < minReplacedBytes || len(old.Value) > 2*len(e.Value) {
		return nil
	}
	if kind := e.Value[0]; kind != '{' && kind != '[' || kind != old.Value[0] {
		return nil
	}
	return &Replaced{Entry: old, unchanged: commonEnds(old.Value, e.Value)}
}

// commonEnds returns how many bytes at the start and at the end of two texts are equal, in whole blocks.
func commonEnds(a, b []byte) (n int) {
	const block = 64
	for len(a) >= block && len(b) >= block && bytes.Equal(a[:block], b[:block]) {
		a, b, n = a[block:], b[block:], n+block
	}
	for len(a) >= block && len(b) >= block && bytes.Equal(a[len(a)-block:], b[len(b)-block:]) {
		a, b, n = a[:len(a)-block], b[:len(b)-block], n+block
	}
	return n
}

// replacedBytes returns the size of the replaced values that the frame keeps, and how much of its new values is
// unchanged.
func (f *Frame) replacedBytes() (kept, unchanged int) {
	add := func(r *Replaced) {
		if r != nil {
			kept, unchanged = kept+len(r.Value), unchanged+r.unchanged
		}
	}
	u := f.parts()
	for _, put := range u.puts {
		add(put.replaced)
	}
	for _, e := range u.others {
		add(e.Replaced)
	}
	return kept, unchanged
}

// ChangedSize is Size without the unchanged parts of values: about how large the frame is with deltas.
func (f *Frame) ChangedSize() int {
	_, unchanged := f.replacedBytes()
	return f.Size() - unchanged
}
