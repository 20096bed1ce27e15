package fsm

// Each write of a backend carries its Token, and the Open of its persistent room. So writeEncoder and decoder handle
// these without reflection too.

func (e *writeEncoder) token(t *Token) {
	defer e.end(e.begin())
	e.string(1, t.Role)
	if len(t.Vars) > 0 {
		e.rest(2, t.Vars)
	}
	e.bool(3, t.Opens)
	e.string(4, t.Peer)
	e.string(5, t.Name)
	e.string(6, t.Ref)
	e.string(7, t.Key)
	e.int(8, t.Issued)
}

func (d *decoder) token() *Token {
	t, key := new(Token), 0
	for range d.pairs() {
		switch key = d.key(key); key {
		case 1:
			t.Role = d.string()
		case 2:
			d.rest(&t.Vars)
		case 3:
			t.Opens = d.bool()
		case 4:
			t.Peer = d.string()
		case 5:
			t.Name = d.string()
		case 6:
			t.Ref = d.string()
		case 7:
			t.Key = d.string()
		case 8:
			t.Issued = d.int()
		default:
			d.bad = true
		}
	}
	return t
}

func (e *writeEncoder) open(o *Open) {
	defer e.end(e.begin())
	e.string(1, o.Profile)
	e.key(2).limits(&o.Limits)
	e.int(3, o.Grace)
	e.int(4, o.Linger)
	e.int(5, o.Idle)
	e.bytes(6, o.Salt)
	e.bool(7, o.Lasting)
	e.bool(8, o.AlsoLive)
	e.bool(9, o.Chosen)
	e.bool(10, o.NewIdle)
	if len(o.Keep) > 0 {
		e.rest(11, o.Keep)
	}
	e.bool(12, o.Raise)
}

func (d *decoder) open() *Open {
	o, key := &d.opens.take(1)[0], 0
	for range d.pairs() {
		switch key = d.key(key); key {
		case 1:
			o.Profile = d.string()
		case 2:
			d.limits(&o.Limits)
		case 3:
			o.Grace = d.int()
		case 4:
			o.Linger = d.int()
		case 5:
			o.Idle = d.int()
		case 6:
			o.Salt = d.bytes()
		case 7:
			o.Lasting = d.bool()
		case 8:
			o.AlsoLive = d.bool()
		case 9:
			o.Chosen = d.bool()
		case 10:
			o.NewIdle = d.bool()
		case 11:
			d.rest(&o.Keep)
		case 12:
			o.Raise = d.bool()
		default:
			d.bad = true
		}
	}
	return o
}

// fields returns the limits in the order of their keys, which count from 1.
func (l *Limits) fields() [11]*int {
	return [...]*int{
		&l.ValueBytes, &l.KeysPerStore, &l.Stores, &l.SessionBytes, &l.Peers, &l.PeerDataBytes, &l.MessageBytes,
		&l.Locks, &l.LockWaiters, &l.WritesPerS, &l.WritesBurst,
	}
}

func (e *writeEncoder) limits(l *Limits) {
	defer e.end(e.begin())
	for i, n := range l.fields() {
		e.key(byte(i + 1)).signed(int64(*n))
	}
}

func (d *decoder) limits(l *Limits) {
	fields := l.fields()
	d.bad = d.pairs() != uint64(len(fields))
	for i, n := range fields {
		d.bad = d.key(i) != i+1
		*n = int(d.int())
	}
}
