package fsm

import (
	"encoding/binary"
	"strings"
	"unsafe"
)

// packedEntry is an entry and the name of its store, as stores and frames keep them. It is immutable, and the zero
// value is no entry. Two are equal if they come from the same call of pack.
//
// An Entry has 176 bytes and eight pointers, so a million of them keep the garbage collector busy for seconds. A packed
// one is a single allocation without pointers:
//
//	the lengths of all of it, of the key, and of the key with the other strings: two bytes each
//	the key and the other strings, without gaps
//	the numbers as varints, Rev first; a byte for the length of each other string
//	the value
//
// A slice would double the size of the trees, so this is a bare pointer. If the first length is 0, it points to a
// wholeEntry instead.
type packedEntry struct{ at *[packedHead]byte }

// wholeEntry is an entry that is not worth packing.
type wholeEntry struct {
	head  [packedHead]byte // zeros
	store string
	Entry
}

const (
	packedHead = 6

	// maxPackedBytes limits the key and the value. Beside a larger value, an Entry is cheaper than another copy.
	maxPackedBytes = 2048

	// maxPackedNames limits the other strings. Each packed entry has its own copy, which must fit into entryHead.
	maxPackedNames = 128
)

// pack returns the packed form of an entry. It may keep the entry's strings and value.
func pack(store string, e *Entry) packedEntry { return packWithin(store, e, maxPackedNames) }

// packWithin is pack with another limit for the names, of at most 255 bytes.
func packWithin(store string, e *Entry, maxNames int) packedEntry {
	names := [...]string{store, e.By.Peer, e.By.Ref, e.By.User, e.By.Role, e.Bound, e.Address}
	numbers := make([]byte, 0, 80)
	for _, n := range [...]uint64{
		e.Rev, e.Rev - e.CreatedRev, e.Version, uint64(e.At), uint64(e.Expires), uint64(e.ExpiresAt), uint64(e.By.Kind),
	} {
		numbers = binary.AppendUvarint(numbers, n)
	}
	nameBytes := 0
	for _, name := range names {
		numbers = append(numbers, byte(len(name)))
		nameBytes += len(name)
	}
	if len(e.Value) == 0 || size(e.Key, e.Value) > maxPackedBytes || nameBytes > maxNames {
		return keepWhole(store, e)
	}
	b := make([]byte, 0, packedHead+nameBytes+len(numbers)+size(e.Key, e.Value))
	for _, length := range [...]int{cap(b), len(e.Key), len(e.Key) + nameBytes} {
		b = binary.LittleEndian.AppendUint16(b, uint16(length))
	}
	b = append(b, e.Key...)
	for _, name := range names {
		b = append(b, name...)
	}
	b = append(append(b, numbers...), e.Value...)
	return packedEntry{(*[packedHead]byte)(b)}
}

// packOver is like pack for an entry that replaces old, which may be nil. It leaves the entry of a hot key whole,
// because that will soon be read and replaced again.
func packOver(store string, e, old *Entry) packedEntry {
	const hotVersion, hotMillis = 8, 1000
	if old != nil && e.Version >= hotVersion && e.At-old.At < hotMillis {
		return keepWhole(store, e)
	}
	return pack(store, e)
}

func keepWhole(store string, e *Entry) packedEntry {
	w := &wholeEntry{store: store, Entry: *e}
	return packedEntry{&w.head}
}

func (p packedEntry) exists() bool { return p.at != nil }

// length returns one of the three lengths.
func (p packedEntry) length(i int) int {
	return int(binary.LittleEndian.Uint16(p.at[2*i:]))
}

// whole returns nil if the entry is packed.
func (p packedEntry) whole() *wholeEntry {
	if p.length(0) != 0 {
		return nil
	}
	return (*wholeEntry)(unsafe.Pointer(p.at))
}

// split returns the strings of an entry that is not whole, and what follows them.
func (p packedEntry) split() (text string, rest []byte) {
	b := unsafe.Slice(&p.at[0], p.length(0))[packedHead:]
	return unsafe.String(&b[0], p.length(2)), b[p.length(2):]
}

// key returns the key. Whoever keeps it keeps the value in memory too.
func (p packedEntry) key() string {
	if w := p.whole(); w != nil {
		return w.Key
	}
	text, _ := p.split()
	return text[:p.length(1)]
}

func (p packedEntry) rev() uint64 {
	if w := p.whole(); w != nil {
		return w.Rev
	}
	_, rest := p.split()
	rev, _ := binary.Uvarint(rest)
	return rev
}

// entry unpacks the entry, nil if there is none. Its strings are copies, so they may outlive its value.
func (p packedEntry) entry() *Entry {
	if !p.exists() {
		return nil
	}
	if w := p.whole(); w != nil {
		return &w.Entry
	}
	text, rest := p.split()
	e := new(Entry)
	p.read(e, strings.Clone(text), rest)
	return e
}

// gave reports whether e was unpacked from p. Each call of entry may return another pointer.
func (p packedEntry) gave(e *Entry) bool {
	if !p.exists() {
		return false
	}
	if w := p.whole(); w != nil {
		return e == &w.Entry
	}
	own, _ := p.peek()
	return unsafe.SliceData(own.Value) == unsafe.SliceData(e.Value)
}

// peek unpacks an entry that exists, and allocates nothing. Its strings must not be kept: see key.
func (p packedEntry) peek() (e Entry, store string) {
	if w := p.whole(); w != nil {
		return w.Entry, w.store
	}
	text, rest := p.split()
	store = p.read(&e, text, rest)
	return e, store
}

// read sets an entry from the results of split.
func (p packedEntry) read(e *Entry, text string, rest []byte) (store string) {
	var numbers [7]uint64
	for i := range numbers {
		n, width := binary.Uvarint(rest)
		numbers[i], rest = n, rest[width:]
	}
	e.Rev, e.CreatedRev, e.Version = numbers[0], numbers[0]-numbers[1], numbers[2]
	e.At, e.Expires, e.ExpiresAt = int64(numbers[3]), int64(numbers[4]), int64(numbers[5])

	e.Key, text = text[:p.length(1)], text[p.length(1):]
	var names [7]string
	for i, length := range rest[:len(names)] {
		if length > 0 {
			names[i], text = text[:length], text[length:]
		}
	}
	e.By = By{Kind: CallerKind(numbers[6]), Peer: names[1], Ref: names[2], User: names[3], Role: names[4]}
	e.Bound, e.Address, e.Value = names[5], names[6], rest[len(names):]
	return names[0]
}
