package fsm

import (
	"cmp"
	"slices"
)

// Conditions and operations of a backend's transaction may name other rooms than that of its command. Room is "" for
// the command's own room, and never its name.
//
//   - If other rooms are only read, it is an ordinary transaction of its own room.
//   - If either branch writes another room, it is a multi-room write: see multi_room.go.

// MaxRooms is how many rooms a transaction may name, including that of its command. Under rules 13, the limit is
// maxRoomsAtFirst.
const (
	MaxRooms        = 64
	maxRoomsAtFirst = 16
)

// emptyRoom stands for a room without a session. Nothing may write to it.
var emptyRoom = &Session{Limits: StandardLimits()}

// sessionOf returns the session that a condition or a get reads. It is emptyRoom if the room has none.
func (c *change) sessionOf(room string) *Session {
	s := c.ses
	if room != "" && room != c.room {
		s, _ = c.s.rooms.get(room)
	}
	return cmp.Or(s, emptyRoom)
}

// commandWithOtherRooms applies a transaction that names other rooms, and whose form and caller have been checked.
func (c *change) commandWithOtherRooms(cmd *Command) (r Result) {
	switch {
	case !c.has(transactionsSpanRooms):
		return c.refused(badRequest("room", "room is not known to the rules of this cluster"))
	case cmd.Txn.WritesOtherRooms():
		r = c.applyOnce(cmd)
		r.Session = "" // it belongs to no room
		return r
	case c.ses == nil && cmd.Open == nil && cmd.Session == "" && cmd.Txn.onlyReads():
		r = c.readRooms(cmd)
	default:
		r = c.applyOnce(cmd)
	}
	if no := r.Refusal; no != nil && no.Details.Room == "" && c.has(transactionsOpenRooms) {
		r.Refusal = new(*no) // the memory may have the original
		r.Refusal.Details.Room = cmd.Room
	}
	return r
}

// readRooms runs a transaction that names other rooms and writes nothing, while its own room has no session. Otherwise
// nobody could read several rooms at one moment without knowing one that is live. Its response is not remembered.
func (c *change) readRooms(cmd *Command) Result {
	r := Result{Rev: c.s.rev}
	no := cmp.Or(c.checkFences(cmd.Fences), c.checkOtherSessions(cmd.Txn))
	if no == nil {
		no = c.read(cmd.Txn, &r)
	}
	if no != nil {
		return c.refused(no)
	}
	return r
}

// checkOtherSessions refuses a transaction that names a session of another room which is not live. t may be nil.
func (c *change) checkOtherSessions(t *Txn) *Refusal {
	if t == nil {
		return nil
	}
	for i := range t.Rooms {
		if r := &t.Rooms[i]; r.Session != "" && r.Session != c.sessionOf(r.Room).ID && !skipSessionCheck {
			no := sessionEnded()
			no.Details.Room = r.Room
			return no
		}
	}
	return nil
}

// OpenOf returns the settings of the session that the command may open in a room, nil if it may open none.
func (cmd *Command) OpenOf(room string) *Open {
	if room == "" || room == cmd.Room {
		return cmd.Open
	}
	for i := range cmd.Txn.Rooms {
		if r := &cmd.Txn.Rooms[i]; r.Room == room {
			return r.Open
		}
	}
	return nil
}

func isWrite(op Operation) bool { return op.Kind != OpGet }

// onlyReads reports whether neither branch has another operation than get.
func (t *Txn) onlyReads() bool {
	return !slices.ContainsFunc(t.Then, isWrite) && !slices.ContainsFunc(t.Else, isWrite)
}

// WritesOwnRoom reports whether either branch may write the room of its command.
func (t *Txn) WritesOwnRoom() bool {
	writes := func(op Operation) bool { return op.Room == "" && isWrite(op) }
	return slices.ContainsFunc(t.Then, writes) || slices.ContainsFunc(t.Else, writes)
}

// NamesOtherRooms reports whether the transaction names another room. t may be nil.
func (t *Txn) NamesOtherRooms() bool {
	found := false
	t.eachOtherRoom(func(string, bool) { found = true })
	return found
}

// WritesOtherRooms reports whether either branch writes another room. t may be nil.
func (t *Txn) WritesOtherRooms() bool {
	found := false
	t.eachOtherRoom(func(_ string, writes bool) { found = found || writes })
	return found
}

// OtherRooms returns the other rooms that the transaction names, in order of first mention. t may be nil.
func (t *Txn) OtherRooms() (rooms []string) {
	t.eachOtherRoom(func(room string, _ bool) { rooms = appendNew(rooms, room) })
	return rooms
}

// OtherWrittenRooms is like OtherRooms, for those that either branch writes.
func (t *Txn) OtherWrittenRooms() (rooms []string) {
	t.eachOtherRoom(func(room string, writes bool) {
		if writes {
			rooms = appendNew(rooms, room)
		}
	})
	return rooms
}

func (t *Txn) eachOtherRoom(f func(room string, writes bool)) {
	if t == nil {
		return
	}
	for i := range t.If {
		if room := t.If[i].Room; room != "" {
			f(room, false)
		}
	}
	for _, ops := range [...][]Operation{t.Then, t.Else} {
		for i := range ops {
			if room := ops[i].Room; room != "" {
				f(room, ops[i].Kind != OpGet)
			}
		}
	}
	for i := range t.Rooms {
		f(t.Rooms[i].Room, false)
	}
}

func appendNew(rooms []string, room string) []string {
	if slices.Contains(rooms, room) {
		return rooms
	}
	return append(rooms, room)
}

// RoomTxn is the part of a transaction that concerns one room.
type RoomTxn struct {
	Room string
	Txn  *Txn
}

// AppendByRoom splits the command's transaction by room, so that a node can check and estimate each part against its
// own session. The first part is that of the command's room. Its Txn is nil if the command has none.
func (cmd *Command) AppendByRoom(parts []RoomTxn) []RoomTxn {
	others := cmd.Txn.OtherRooms()
	if others == nil {
		return append(parts, RoomTxn{cmd.Room, cmd.Txn})
	}
	parts = append(parts, RoomTxn{cmd.Room, cmd.Txn.only("")})
	for _, room := range others {
		parts = append(parts, RoomTxn{room, cmd.Txn.only(room)})
	}
	return parts
}

// only returns the conditions and operations that have this Room.
func (t *Txn) only(room string) *Txn {
	part := &Txn{Then: operationsIn(room, t.Then), Else: operationsIn(room, t.Else), SumsOnly: t.SumsOnly}
	for i := range t.If {
		if t.If[i].Room == room {
			part.If = append(part.If, t.If[i])
		}
	}
	return part
}

func operationsIn(room string, ops []Operation) (found []Operation) {
	for i := range ops {
		if ops[i].Room == room {
			found = append(found, ops[i])
		}
	}
	return found
}

// otherRooms checks a transaction that names other rooms. Package api has refused all of this with better messages.
func (f *form) otherRooms(cmd *Command) {
	rooms := cmd.Txn.OtherRooms()
	if rooms == nil {
		return
	}
	f.check("room", cmd.Kind == CommandTxn && !cmd.Txn.Single && cmd.Caller.IsBackend() && cmd.Client == "")
	f.check("room", len(rooms) < MaxRooms && !slices.Contains(rooms, cmd.Room))
	for _, room := range rooms {
		f.name("room", room, MaxKeyBytes)
	}
	f.check("rooms", len(cmd.Txn.Rooms) < MaxRooms)
	for _, r := range cmd.Txn.Rooms {
		f.text("session", r.Session)
		f.open(&Command{Kind: CommandTxn, Open: r.Open})
	}
	if cmd.Txn.WritesOtherRooms() {
		f.check("do", !cmd.Txn.ChangesLocks())
	}
}

// ChangesLocks reports whether either branch acquires or releases a lock.
func (t *Txn) ChangesLocks() bool {
	isOfLock := func(op Operation) bool { return op.Kind == OpAcquire || op.Kind == OpRelease }
	return slices.ContainsFunc(t.Then, isOfLock) || slices.ContainsFunc(t.Else, isOfLock)
}
