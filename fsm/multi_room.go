package fsm

import "cmp"

// A multi-room write is a transaction that may write another room than that of its command. Its conditions are checked
// first. Then each room's operations run as one ordinary change, with a revision and a frame of its own. A refusal
// returns the whole state to what it was. The command's own room is like any other: it needs a session, or opens one,
// only if it is written.

// usage is what the earlier rooms of a multi-room write have used of the bounds that count for the whole transaction.
type usage struct {
	work     work
	returned int // bytes, of maxResultBytes
}

// multiRoomWrite checks the conditions, and runs the branch that they choose in all of its rooms, or in none.
func (c *change) multiRoomWrite(cmd *Command) Result {
	c.rights = Rights{} // only backends get here, and no policy restricts what they read
	if cmd.Session != "" && (c.ses == nil || cmd.Session != c.ses.ID) {
		return c.refusedIn(cmd.Room, sessionEnded())
	}
	if no := c.checkOtherSessions(cmd.Txn); no != nil {
		return Result{Rev: c.s.rev, Refusal: no}
	}
	var r Result
	if no := c.read(&Txn{If: cmd.Txn.If}, &r); no != nil {
		return c.refusedIn(cmd.Room, no)
	}
	ops := cmd.Txn.branch(r.Applied)
	if len(ops) == 0 {
		return Result{Rev: c.s.rev, Applied: r.Applied}
	}
	r.Ops = make([]OpResult, len(ops))
	before := c.save()
	for _, room := range roomsOf(ops) {
		no := c.runIn(room, cmd, &r)
		if no == nil {
			continue
		}
		if !skipRollback {
			c.revert(before)
		}
		c.ses, _ = c.s.rooms.get(c.room)
		c.policy = nil // or the caller would count this room once more
		return c.refusedIn(cmp.Or(room, cmd.Room), no)
	}
	r.Rev = c.s.rev
	return r
}

// roomsOf returns the Room of all operations, in order of first mention.
func roomsOf(ops []Operation) (rooms []string) {
	for i := range ops {
		rooms = appendNew(rooms, ops[i].Room)
	}
	return rooms
}

// runIn runs the operations of the chosen branch that have this Room, and puts their results into those of the whole.
func (c *change) runIn(room string, cmd *Command, whole *Result) *Refusal {
	branch := cmd.Txn.branch(whole.Applied)
	var indexes []int
	for i := range branch {
		if branch[i].Room == room {
			indexes = append(indexes, i)
		}
	}
	part := Command{
		Kind: CommandTxn, Room: cmp.Or(room, cmd.Room), Caller: cmd.Caller, Open: cmd.OpenOf(room),
		Txn: &Txn{Then: operationsIn(room, branch), SumsOnly: cmd.Txn.SumsOnly},
	}
	c.nextRoom(part.Room, whole)
	var r Result
	if part.Txn.onlyReads() {
		r.Refusal = c.read(part.Txn, &r)
	} else {
		r = c.writeRoom(&part, cmd.Txn)
	}
	if no := r.Refusal; no != nil {
		if no.Details.Index != nil {
			no.Details.Index = &indexes[*no.Details.Index]
		}
		return no
	}
	whole.Changed = whole.Changed || r.Changed
	for i, at := range indexes {
		whole.Ops[at] = r.Ops[i]
		if kind := branch[at].Kind; r.Changed && (kind == OpMerge || kind == OpReplace) {
			whole.Ops[at].Rev = r.Rev // the response's own revision is that of the last room
		}
	}
	return nil
}

// nextRoom is begin for the next room of a multi-room write. It keeps what the transaction has used so far.
func (c *change) nextRoom(room string, whole *Result) {
	used, touched, swept := usage{work: c.most - c.work}, c.touched, c.swept
	for i := range whole.Ops {
		used.returned += whole.Ops[i].returned()
	}
	c.begin(room, c.caller)
	c.earlier, c.touched, c.swept = used, touched, swept
	c.most = used.work // for the cost, if the room has no session
}

// read runs a transaction without writes in the room of the change, which needs no session and is left as it is.
func (c *change) read(t *Txn, r *Result) *Refusal {
	live := c.ses
	c.ses = cmp.Or(live, emptyRoom)
	no := c.txn(t, r)
	c.ses = live
	return no
}

// writeRoom applies one room's part of the transaction whole, as command applies a transaction of that room.
func (c *change) writeRoom(part *Command, whole *Txn) Result {
	if c.ses == nil && part.Open == nil {
		return Result{Refusal: refuse(CodeNoSession, "the room has no live session")}
	}
	rights, no := c.s.rights(c.room, c.ses, &c.caller)
	if no != nil {
		return Result{Refusal: no}
	}
	c.rights = rights
	r := c.perform(part)
	if r.Refusal != nil {
		return r
	}
	c.noteClaims(whole, part.Txn.Then) // the part lacks the conditions
	c.used()
	c.commit()
	c.tidyLater()
	c.countPolicy()
	return r
}

// refusedIn returns the result of a multi-room write that a room has refused.
func (c *change) refusedIn(room string, no *Refusal) Result {
	no.Details.Room = room
	return Result{Rev: c.s.rev, Refusal: no}
}
