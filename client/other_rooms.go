package client

import (
	"cmp"
	"slices"

	"conclave/client/wire"
)

// Over HTTP, the conditions and operations of a transaction may name other rooms. This file follows the rules X1 to X3
// of writing-a-client.md.

// Room returns the same transaction for another room. All reads and writes, in all rooms, are committed together. A
// room without a session reads as empty, and cannot be written: open it first. A transaction can use 16 rooms.
//
// This needs HTTP, and a server's or an operator's token for all of the rooms. In a joined Room, the transaction fails
// with ErrBadRequest.
func (tx *Tx) Room(name string) *Tx {
	tx.lock()
	defer tx.unlock()
	at := slices.IndexFunc(tx.rooms, func(other *Tx) bool { return other.room.Name() == name })
	if at >= 0 {
		return tx.rooms[at]
	}
	return tx.enter(otherRoom(tx.room, name, requestOptions{}, true))
}

// Room returns a handle for another room, whose writes depend on the same lock. That room needs a session, unless an
// option opens one. Its ErrNoSession says nothing about the lock.
//
// This needs a lock of HTTP, and a server's or an operator's token for both rooms. In a joined Room, the handle's calls
// fail with ErrBadRequest.
func (f *Fenced) Room(name string, opts ...RequestOption) *Fenced {
	o := newRequestOptions(opts)
	switch {
	case f.check() != nil:
		return f
	case !f.lock.overHTTP:
		o.err = o.refuseInRoom()
	case o.idempotencyKey != "" || o.owner != "":
		o.err = wire.Errorf(wire.BadRequest, "Fenced.Room takes no IdempotencyKey and no LockOwner")
	}
	o.owner = f.lock.owner
	return &Fenced{room: otherRoom(f.home, name, o, false), home: f.home, lock: f.lock, err: o.err}
}

// otherRoom returns the access to a room from that to another. With readsEmpty, it needs no session for reads.
func otherRoom(from roomAccess, name string, o requestOptions, readsEmpty bool) roomAccess {
	r, overHTTP := from.(*httpRoom)
	switch {
	case name == "":
		return refusedRoom{name, wire.Errorf(wire.BadRequest, "the name of the other room is empty")}
	case !overHTTP && name == from.Name():
		return from
	case !overHTTP:
		return refusedRoom{name, errOnlyOverHTTP(name)}
	}
	return &httpRoom{h: r.h, name: name, request: r.h.opening(name, o), isOther: readsEmpty}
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
