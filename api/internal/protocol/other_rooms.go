package protocol

import (
	"strconv"

	"conclave/fsm"
)

// otherRoom takes the room of a condition or an operation. It returns "" if that is absent, or is own, the room of the
// URL. own is "" on a socket.
func (o *Object) otherRoom(own string) string {
	room, given := o.Str("room")
	switch {
	case !given:
	case own == "":
		o.Refuse("room", "is possible only over HTTP; a socket belongs to one room")
	case BadKey(room) != "":
		o.Refuse("room", "%s", BadKey(room))
	case room != own:
		return room
	}
	return ""
}

// checkOtherRooms checks what a transaction that names other rooms may have as a whole.
func (o *Object) checkOtherRooms(t *fsm.Txn) {
	if n := len(t.OtherRooms()) + 1; n > fsm.MaxRooms {
		o.RefuseRooms(n)
	}
	if t.WritesOtherRooms() && t.ChangesLocks() {
		o.Refuse("do", "acquire and release are not possible in a transaction that writes other rooms; "+
			"take the lock first, and make its fence a condition")
	}
}

// RefuseRooms refuses a transaction that names too many rooms.
func (o *Object) RefuseRooms(named int) {
	o.Refuse("room", "a transaction names at most %d rooms, including that of the URL, and this one names %d",
		fsm.MaxRooms, named)
}

// appendEntryRev adds the revision that a condition on the key needs next to the result that ends b. The rooms of a
// transaction have different revisions, so that of the response would not do.
func appendEntryRev(b []byte, kind fsm.OpKind, r *fsm.OpResult) []byte {
	if kind == fsm.OpGet || r.Rev == 0 && kind != fsm.OpDelete {
		return b
	}
	b = b[:len(b)-1]
	if b[len(b)-1] != '{' {
		b = append(b, ',')
	}
	return append(strconv.AppendUint(append(b, `"rev":`...), r.Rev, 10), '}')
}
