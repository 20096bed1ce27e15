package client

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"conclave/client/wire"
)

// Over HTTP, the conditions and operations of a transaction may name other rooms. This file follows the rules X1 and X2
// of writing-a-client.md.

// Room returns the same transaction for another room. All reads and writes, in all rooms, are committed together. A
// transaction can use 64 rooms, and reads one without a session as empty.
//
// If it writes the room, OpenLasting, OpenSession and Config.LastingRooms apply as they do to a single write. With
// InSession, it fails with ErrSessionEnded if that session has ended, even if it only reads the room. These options hold
// for the rest of the function's run, and there are no others.
//
// This needs HTTP, and a server's or an operator's token for all of the rooms. In a joined Room, the transaction fails
// with ErrBadRequest.
func (tx *Tx) Room(name string, opts ...RequestOption) *Tx {
	tx.lock()
	defer tx.unlock()
	at := slices.IndexFunc(tx.rooms, func(other *Tx) bool { return other.room.Name() == name })
	if at < 0 {
		at = len(tx.rooms)
		tx.enter(otherRoom(tx.room, name))
	}
	in := tx.rooms[at]
	tx.err = cmp.Or(tx.err, in.addOptions(newRequestOptions(opts)))
	return in
}

func (tx *Tx) addOptions(o requestOptions) (err error) {
	if _, joined := tx.room.(*Room); joined {
		return o.refuseInRoom()
	}
	if o.err != nil {
		return o.err
	}
	if o != (requestOptions{session: o.session, lifetime: o.lifetime}) {
		return wire.Errorf(wire.BadRequest, "Tx.Room takes only InSession, OpenLasting and OpenSession")
	}
	if o.lasting || tx.options.Lasting {
		tx.options.Lasting, tx.options.OpenMS = true, 0
	} else if o.open != 0 {
		tx.options.OpenMS, err = o.open.Milliseconds(), tooShort("OpenSession", o.open)
	}
	session, differs := oneSession(tx.room.Name(), tx.options.Session, o.session)
	tx.options.Session = session
	return cmp.Or(err, differs)
}

// readOption gives a read the options of Tx.Room.
func (tx *Tx) readOption() ReadOption { return readFunc(func(q *query) { q.inTx = tx.options }) }

// roomOptions returns the options of Tx.Room for the commit, including those for the transaction's own room.
func (run *txRun) roomOptions() map[string]wire.TxnRoom {
	rooms := map[string]wire.TxnRoom{}
	for _, tx := range run.rooms {
		if tx.options != (wire.TxnRoom{}) {
			rooms[tx.room.Name()] = tx.options
		}
	}
	return rooms
}

// oneSession returns the session that a transaction requires of a room. Two different ones cannot both be live.
func oneSession(room, a, b string) (string, error) {
	if a != "" && b != "" && a != b {
		ended := wire.Errorf(wire.SessionEnded, "the transaction needs two sessions of the room %q", room)
		return a, ended.With("room", room)
	}
	return cmp.Or(a, b), nil
}

// completeRooms prepares the Rooms of a transaction from withinRoom. The options for its own room move to those of the
// request, which it returns, and each other room that it writes gets what Config.LastingRooms declares.
func (h *HTTP) completeRooms(room string, t *Txn, o requestOptions) (_ requestOptions, err error) {
	own := t.Rooms[room]
	o.lifetime = cmp.Or(lifetime{time.Duration(own.OpenMS) * time.Millisecond, own.Lasting}, o.lifetime)
	o.session, err = oneSession(room, o.session, own.Session)
	for name, other := range t.Rooms {
		if other.OpenMS != 0 && !other.Lasting && h.cfg.isLasting(name) {
			return o, errTemporary(name)
		}
	}

	rooms := map[string]wire.TxnRoom{}
	maps.Copy(rooms, t.Rooms)
	delete(rooms, room)
	for _, op := range slices.Concat(t.Then, t.Else) {
		if other := rooms[op.Room]; writesOtherRoom(op) && h.cfg.isLasting(op.Room) {
			other.Lasting = true
			rooms[op.Room] = other
		}
	}
	t.Rooms = rooms
	return h.opening(room, o), err
}

// otherRoom returns the access to a room from a transaction in another one.
func otherRoom(from roomAccess, name string) roomAccess {
	r, overHTTP := from.(*httpRoom)
	switch {
	case name == "":
		return refusedRoom{name, errNoRoomName()}
	case !overHTTP:
		return refusedRoom{name, errOnlyOverHTTP(name)}
	}
	return &httpRoom{h: r.h, name: name, isOther: true}
}

func errNoRoomName() error {
	return wire.Errorf(wire.BadRequest, "the name of the other room is empty")
}

func errOnlyOverHTTP(room string) error {
	return wire.Errorf(wire.BadRequest, "a joined Room cannot use the room %q or its locks; use HTTP", room)
}

// withinRoom returns a transaction of a room without that room's name, which is the default. So it needs no newer rules
// than it would without the name.
func withinRoom(room string, t Txn) Txn {
	if slices.ContainsFunc(t.If, func(c Cond) bool { return c.Room == room }) {
		t.If = slices.Clone(t.If)
		for i := range t.If {
			if t.If[i].Room == room {
				t.If[i].Room = ""
			}
		}
	}
	t.Then, t.Else = opsWithinRoom(room, t.Then), opsWithinRoom(room, t.Else)
	return t
}

func opsWithinRoom(room string, ops []Op) []Op {
	if !slices.ContainsFunc(ops, func(op Op) bool { return op.Room == room }) {
		return ops
	}
	ops = slices.Clone(ops)
	for i := range ops {
		if ops[i].Room == room {
			ops[i].Room = ""
		}
	}
	return ops
}

func writesOtherRoom(op Op) bool { return op.Room != "" && op.Do != "get" }

// checkTxn refuses a transaction from withinRoom that names another room, or a lock that this Room has not taken.
func (r *Room) checkTxn(t Txn) error {
	if len(t.Rooms) > 0 {
		return wire.Errorf(wire.BadRequest, "Txn.Rooms is for HTTP, not for a joined Room")
	}
	for _, c := range t.If {
		if err := r.checkLock(cmp.Or(c.Room, r.name), cmp.Or(c.Owner, r.client)); err != nil {
			return err
		}
	}
	for _, op := range slices.Concat(t.Then, t.Else) {
		if op.Room != "" {
			return errOnlyOverHTTP(op.Room)
		}
	}
	return nil
}

// checkLock refuses a lock with this origin, unless this Room has taken it. The servers would call it lost.
func (r *Room) checkLock(room, owner string) error {
	switch {
	case room != r.name:
		return errOnlyOverHTTP(room)
	case owner != r.client:
		return wire.Errorf(wire.BadRequest, "the lock has another owner than this Room; write through whatever has taken it")
	}
	return nil
}

// origin returns the room of a lock, and who has taken it: its owner over HTTP, or the name of a joined Room's client,
// which outlasts the Room's peers.
func (l *Lock) origin() (room, owner string) {
	switch k := l.keeper.(type) {
	case httpKeeper:
		return k.room, l.owner
	case *roomKeeper:
		return k.r.name, k.r.client
	}
	return "", ""
}

// checkUnder refuses the option Under in a write to a room, if its lock is not one that this access can use there.
func (c *change) checkUnder(in roomAccess) error {
	if c.under == nil {
		return nil
	}
	room, owner := c.under.origin()
	if joined, ok := in.(*Room); ok {
		return joined.checkLock(room, owner)
	}
	if room != in.Name() {
		return wire.Errorf(wire.BadRequest, "Under: the lock is in the room %q; Fenced.Room writes to other rooms", room)
	}
	return nil
}
