package fsm

// Nearly all records of a large snapshot are entries, so they are encoded and decoded without reflection, like the
// commands of writes. A new field of Entry or By needs a line in both directions here.

type entryRecord struct {
	Store string `cbor:"1,keyasint"`
	Entry Entry  `cbor:"2,keyasint"`
}

// entry writes an entryRecord, in the bytes that the library gives.
func (w *recordWriter) entry(kind byte, p packedEntry) {
	x, store := p.peek()
	if w.readable {
		x.Address = "" // see withoutBookkeeping
	}
	if store == "" || x.Key == "" || len(x.Value) == 0 || min(x.At, x.Expires, x.ExpiresAt) < 0 {
		w.record(kind, &entryRecord{store, x})
		return
	}
	e := &w.byHand
	e.out = e.out[:0]
	e.begin()
	e.string(1, store)
	e.key(2).begin()
	e.string(1, x.Key)
	e.bytes(2, x.Value)
	e.key(3).put(cborUint, x.Version)
	e.key(4).put(cborUint, x.Rev)
	e.key(5).put(cborUint, x.CreatedRev)
	e.key(6).author(&x.By)
	e.key(7).put(cborUint, uint64(x.At))
	e.uint(8, uint64(x.Expires))
	e.uint(9, uint64(x.ExpiresAt))
	e.string(10, x.Bound)
	e.string(11, x.Address)
	w.frame(kind, e.out)
}

func (e *writeEncoder) author(by *By) {
	defer e.end(e.begin())
	e.uint(1, uint64(by.Kind))
	e.string(2, by.Peer)
	e.string(3, by.Ref)
	e.string(4, by.User)
	e.string(5, by.Role)
}

// entryRecord reads an entryRecord. It returns false if the library must decode it.
func (d *decoder) entryRecord(data []byte, x *entryRecord) bool {
	d.in, d.pos, d.bad = data, 0, false
	if d.pairs() != 2 || d.key(0) != 1 {
		return false
	}
	x.Store = d.string()
	if d.key(1) != 2 {
		return false
	}
	d.entry(&x.Entry)
	return d.done()
}

func (d *decoder) entry(e *Entry) {
	key := 0
	for range d.pairs() {
		key = d.key(key)
		switch key {
		case 1:
			e.Key = d.string()
		case 2:
			e.Value = d.bytes()
		case 3:
			e.Version = d.uint()
		case 4:
			e.Rev = d.uint()
		case 5:
			e.CreatedRev = d.uint()
		case 6:
			d.author(&e.By)
		case 7:
			e.At = d.int()
		case 8:
			e.Expires = d.int()
		case 9:
			e.ExpiresAt = d.int()
		case 10:
			e.Bound = d.string()
		case 11:
			e.Address = d.string()
		default:
			d.bad = true
		}
	}
}

func (d *decoder) author(by *By) {
	key := 0
	for range d.pairs() {
		key = d.key(key)
		switch key {
		case 1:
			by.Kind = CallerKind(d.small())
		case 2:
			by.Peer = d.string()
		case 3:
			by.Ref = d.string()
		case 4:
			by.User = d.string()
		case 5:
			by.Role = d.string()
		default:
			d.bad = true
		}
	}
}
