package fsm

import (
	"math"
	"unicode/utf8"
)

// decoder reads log entries and batches in the form in which this version writes them. It is faster than the CBOR
// library, because it uses no reflection. It passes rare members to the library. If anything looks different (another
// order of keys, null, malformed data), it gives up, and the library decodes the whole entry. So the library alone
// defines what a valid entry is. FuzzDecoder checks that both give the same result.
type decoder struct {
	in  []byte
	pos int
	bad bool // the library must decode this
	// borrows lets byte strings be parts of in. Otherwise each is a copy, so that a kept one does not keep the whole
	// entry in memory.
	borrows bool
	seen    *names // may be nil

	// These are used again for the next entry: see reuse.
	commands slab[Command]
	opens    slab[Open]
	txns     slab[Txn]
	ops      slab[Operation]
}

// reuse prepares the decoder for the next entry. After that, nothing of the last entry may be used except its strings
// and values.
func (d *decoder) reuse(in []byte) {
	d.in, d.pos, d.bad = in, 0, false
	d.commands.reuse()
	d.opens.reuse()
	d.txns.reuse()
	d.ops.reuse()
}

// slab hands out parts of one slice, and allocates only when the slice is used up.
type slab[T any] struct {
	all    []T
	used   int
	wanted int
}

// mostInSlab is the maximum length of a slab. A full entry of small writes has no more commands.
const mostInSlab = 1024

// expect allocates the slice before its first use.
func (s *slab[T]) expect(n int) {
	if s.all == nil {
		s.all = make([]T, min(n, mostInSlab))
	}
}

func (s *slab[T]) take(n int) []T {
	s.wanted += n
	if n == 0 || n > len(s.all)-s.used {
		return make([]T, n)
	}
	s.used += n
	return s.all[s.used-n : s.used : s.used]
}

// reuse makes the whole slice free again, and enlarges it if more was needed.
func (s *slab[T]) reuse() {
	clear(s.all[:s.used]) // so that values which nobody keeps can be collected
	if want := min(s.wanted, mostInSlab); want > len(s.all) {
		s.all = make([]T, want)
	}
	s.used, s.wanted = 0, 0
}

// The major types of CBOR (RFC 8949, section 3.1).
const (
	cborUint  = 0
	cborBytes = 2
	cborText  = 3
	cborArray = 4
	cborMap   = 5
)

// The encodings of false and true.
const cborFalse, cborTrue = 0xf4, 0xf5

// logEntry reads a log entry. It returns false if the library must decode it.
func (d *decoder) logEntry(p *LogEntry) bool {
	key := 0
	for range d.pairs() {
		switch key = d.key(key); key {
		case 1:
			p.V = int(d.int())
		case 2:
			p.Time = d.int()
		case 3:
			p.Wall = d.int()
		case 4:
			p.Batches = make([]Batch, d.head(cborArray))
			for i := range p.Batches {
				d.batch(&p.Batches[i])
			}
		case 5:
			d.rest(&p.Controls)
		case 6:
			p.Term = d.uint()
		default:
			d.bad = true
		}
	}
	return d.done()
}

func (d *decoder) done() bool { return !d.bad && d.pos == len(d.in) }

func (d *decoder) batch(b *Batch) {
	key := 0
	for range d.pairs() {
		switch key = d.key(key); key {
		case 1:
			b.Node = d.string()
		case 2:
			b.Incarnation = d.uint()
		case 3:
			b.Seq = d.uint()
		case 4:
			d.rest(&b.Register)
		case 5:
			b.Commands = d.commands.take(int(d.head(cborArray)))
			d.txns.expect(len(b.Commands))
			d.ops.expect(len(b.Commands))
			for i := range b.Commands {
				d.command(&b.Commands[i])
			}
		default:
			d.bad = true
		}
	}
}

func (d *decoder) command(c *Command) {
	key := 0
	for range d.pairs() {
		switch key = d.key(key); key {
		case 1:
			c.Kind = CommandKind(d.small())
		case 2:
			c.Room = d.string()
		case 3:
			c.Session = d.string()
		case 4:
			d.caller(&c.Caller)
		case 5:
			c.Client = d.string()
		case 6:
			c.Request = d.uint()
		case 7:
			c.Idem = d.uniqueString()
		case 8:
			c.Hash = d.bytes()
		case 9:
			c.Open = d.open()
		case 10:
			c.Txn = d.txn()
		case 11:
			d.rest(&c.Acquire)
		case 12:
			d.rest(&c.Join)
		case 13:
			d.rest(&c.Attach)
		case 14:
			d.rest(&c.SetPeer)
		case 15:
			d.rest(&c.Cancel)
		case 16:
			c.Target = d.string()
		case 17:
			c.Reason = d.string()
		case 18:
			c.Hello = d.uint()
		case 19:
			d.rest(&c.Limits)
		case 20:
			d.rest(&c.Policy)
		case 21:
			d.rest(&c.Revoke)
		case 22:
			c.Bar = d.bool()
		case 23:
			d.rest(&c.Webhook)
		case 24:
			d.rest(&c.Call)
		case 25:
			c.Floor = d.uint()
		case 26:
			c.WaitFloor = d.uint()
		case 27:
			d.rest(&c.Fences)
		case 28:
			c.Pipeline = d.uint()
		case 29:
			d.rest(&c.Seals)
		default:
			d.bad = true
		}
	}
}

func (d *decoder) caller(c *Caller) {
	key := 0
	for range d.pairs() {
		switch key = d.key(key); key {
		case 1:
			c.Kind = CallerKind(d.small())
		case 2:
			c.Peer = d.string()
		case 3:
			c.Gen = d.uint()
		case 4:
			c.User = d.string()
		case 5:
			c.Owner = d.string()
		case 6:
			c.Address = d.string()
		case 7:
			c.Token = d.token()
		default:
			d.bad = true
		}
	}
}

func (d *decoder) txn() *Txn {
	t := &d.txns.take(1)[0]
	key := 0
	for range d.pairs() {
		switch key = d.key(key); key {
		case 1:
			d.rest(&t.If)
		case 2:
			t.Then = d.operations()
		case 3:
			t.Else = d.operations()
		case 4:
			t.Single = d.bool()
		case 5:
			t.Skips = d.uint()
		case 6:
			t.PassesBounds = d.bool()
		case 7:
			t.SumsOnly = d.bool()
		case 8:
			d.rest(&t.Rooms)
		default:
			d.bad = true
		}
	}
	return t
}

func (d *decoder) operations() []Operation {
	ops := d.ops.take(int(d.head(cborArray)))
	for i := range ops {
		d.operation(&ops[i])
	}
	return ops
}

func (d *decoder) operation(op *Operation) {
	key := 0
	for range d.pairs() {
		switch key = d.key(key); key {
		case 1:
			op.Kind = OpKind(d.small())
		case 2:
			op.Store = d.string()
		case 3:
			op.Key = d.string()
		case 4:
			op.Value = d.bytes()
		case 5:
			d.rest(&op.If)
		case 6:
			op.Fence = d.uint()
		case 7:
			op.TTL = d.int()
		case 8:
			op.Bind = d.string()
		case 9:
			d.rest(&op.Lock)
		case 10:
			op.Break = d.bool()
		case 11:
			op.Unique = d.bool()
		case 12:
			op.Steps = d.bool()
		case 13:
			op.Set = d.keyValues()
		case 14:
			d.rest(&op.Delete)
		case 15:
			d.rest(&op.Fences)
		case 16:
			d.rest(&op.Message)
		case 17:
			d.rest(&op.Options)
		case 18:
			op.AsPut = d.bool()
		case 19:
			op.Room = d.string()
		default:
			d.bad = true
		}
	}
}

func (d *decoder) keyValues() []KeyValue {
	set := make([]KeyValue, d.head(cborArray))
	for i := range set {
		d.bad = d.pairs() != 2 || d.key(0) != 1
		set[i].Key = d.string()
		d.bad = d.key(1) != 2
		set[i].Value = d.bytes()
	}
	return set
}

// rest lets the library decode a member. into is a pointer to it.
func (d *decoder) rest(into any) {
	if d.bad {
		return
	}
	left, err := decMode.UnmarshalFirst(d.in[d.pos:], into)
	d.bad = err != nil
	d.pos = len(d.in) - len(left)
}

// pairs reads the beginning of a map and returns its number of pairs.
func (d *decoder) pairs() uint64 { return d.head(cborMap) }

// key reads the next key of a map. Keys must be in ascending order, so that none comes twice.
func (d *decoder) key(before int) int {
	key := 0
	if !d.bad && d.pos < len(d.in) && d.in[d.pos] < 24 { // nearly all take one byte
		key = int(d.in[d.pos])
		d.pos++
	} else {
		key = int(d.small())
	}
	if d.bad || key <= before {
		d.bad = true
		return 0
	}
	return key
}

// head reads the beginning of an item of the given major type. It returns the number, or how many bytes, items or pairs
// follow; this is never more than the bytes that are left. After an error it returns 0.
func (d *decoder) head(major byte) uint64 {
	if d.bad || d.pos == len(d.in) || d.in[d.pos]>>5 != major {
		d.bad = true
		return 0
	}
	n := uint64(d.in[d.pos] & 31)
	d.pos++
	if n >= 24 {
		size := 1 << (n - 24)
		if n > 27 || len(d.in)-d.pos < size {
			d.bad = true
			return 0
		}
		n = 0
		for _, b := range d.in[d.pos : d.pos+size] {
			n = n<<8 | uint64(b)
		}
		d.pos += size
	}
	if major != cborUint && n > uint64(len(d.in)-d.pos) || major == cborArray && n > maxElements {
		d.bad = true
		return 0
	}
	return n
}

func (d *decoder) uint() uint64 { return d.head(cborUint) }

// int reads an integer that is not negative. The library decodes negative ones.
func (d *decoder) int() int64 {
	n := d.uint()
	if n > math.MaxInt64 {
		d.bad = true
	}
	return int64(n)
}

func (d *decoder) small() uint8 {
	n := d.uint()
	if n > math.MaxUint8 {
		d.bad = true
	}
	return uint8(n)
}

func (d *decoder) bool() bool {
	if d.bad || d.pos == len(d.in) || d.in[d.pos] != cborFalse && d.in[d.pos] != cborTrue {
		d.bad = true
		return false
	}
	d.pos++
	return d.in[d.pos-1] == cborTrue
}

// inside returns the bytes of a string.
func (d *decoder) inside(major byte) []byte {
	n := int(d.head(major))
	d.pos += n
	return d.in[d.pos-n : d.pos : d.pos]
}

func (d *decoder) bytes() []byte {
	b := d.inside(cborBytes)
	if d.borrows {
		return b
	}
	return append(make([]byte, 0, len(b)), b...)
}

func (d *decoder) string() string {
	b := d.inside(cborText)
	if s, ok := d.seen.find(b); ok {
		return s
	}
	if !utf8.Valid(b) {
		d.bad = true
		return ""
	}
	return d.seen.add(b)
}

// uniqueString reads a string that will not come again, so it would only push others out of names.
func (d *decoder) uniqueString() string {
	b := d.inside(cborText)
	d.bad = d.bad || !utf8.Valid(b)
	return string(b)
}

// names has strings of recent log entries, because the same rooms, peers and keys come again and again. So the state
// has one copy of each. A new string replaces another one with the same place.
type names [4096]string

// longestName is the length of the longest string in names.
const longestName = 64

func (n *names) place(b []byte) *string {
	h := uint32(2166136261) // FNV-1a
	for _, c := range b {
		h = (h ^ uint32(c)) * 16777619
	}
	return &n[(h^h>>16)%uint32(len(n))]
}

// find returns the string with these bytes if it was added.
func (n *names) find(b []byte) (string, bool) {
	if n == nil || len(b) > longestName {
		return "", false
	}
	s := *n.place(b)
	return s, s == string(b)
}

func (n *names) add(b []byte) string {
	s := string(b)
	if n != nil && len(b) <= longestName {
		*n.place(b) = s
	}
	return s
}
