package fsm

// No room can remember the response to a multi-room write. Any of its rooms may end before the retry, and a failed
// transaction writes none. So the state has a shared memory for them: a Session that belongs to no room, and has only
// idempotency keys. It is counted, bounded and tidied by the code that does this for rooms.

// sharedMemoryRoom is the Room of the shared memory, in timers too. No command can name it.
const sharedMemoryRoom = "\x00"

// enterSharedMemory makes the shared memory the session of the change. The caller and the cost stay as they are.
func (c *change) enterSharedMemory() {
	if c.s.sharedMemory == nil {
		c.s.sharedMemory = &Session{Room: sharedMemoryRoom, contents: contents{gen: c.s.gen}}
	}
	c.room, c.ses, c.policy = sharedMemoryRoom, c.s.sharedMemory, nil
}

// sharedKey is the memoryKey of a multi-room write. A key that the caller has chosen applies to the command's room, as
// it does for other writes, so that tenants cannot collide. A numbered key has a random name, and its floor applies to
// all rooms.
func (cmd *Command) sharedKey() string {
	if _, _, numbered := splitNumbered(cmd.Idem); numbered {
		return cmd.memoryKey()
	}
	return place(cmd.memoryKey(), cmd.Room)
}

// payer returns whose share of the session's memory a request uses. Backends have no address, so in the shared memory
// each signing key has a share. Otherwise one tenant could fill it for all.
func (c *change) payer(cmd *Command) string {
	if t := cmd.Caller.Token; t != nil && c.room == sharedMemoryRoom {
		return place(cmd.Caller.Address, t.Key)
	}
	return cmd.Caller.payer()
}

// RemembersKey reports whether there is a response under the idempotency key of a command.
func (v *View) RemembersKey(cmd *Command) bool {
	if cmd.Idem == "" {
		return false
	}
	s, key := v.Session(cmd.Room), cmd.memoryKey()
	if cmd.Txn.WritesOtherRooms() {
		s, key = v.s.sharedMemory, cmd.sharedKey()
	}
	return s != nil && s.remembered.idems.has(key)
}

// sharedMemoryRecord begins the shared memory in a snapshot. Its idempotency keys follow.
type sharedMemoryRecord struct {
	TidyAt int64 `cbor:"1,keyasint,omitempty"`
}

// sharedMemory writes the shared memory, which may be nil, unless it is empty.
func (w *recordWriter) sharedMemory(s *Session) {
	if s != nil && !w.readable && (s.tidyAt != 0 || s.remembered.idems.len() > 0) {
		w.record(recordSharedMemory, &sharedMemoryRecord{s.tidyAt})
		w.idems(s)
	}
}

func (r *recordReader) sharedMemory(data []byte) error {
	var x sharedMemoryRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	if r.state.sharedMemory != nil {
		return errOrder
	}
	r.in = change{s: r.state}
	r.in.enterSharedMemory()
	r.in.ses.tidyAt = r.backup.later(x.TidyAt)
	return nil
}

// inRoom reports whether the next record can belong to the session of a room.
func (r *recordReader) inRoom() bool { return r.in.ses != nil && r.in.room != sharedMemoryRoom }
