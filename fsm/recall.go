package fsm

import "bytes"

// memoryRoom returns the name under which the response to a command is remembered, and its key there.
func (cmd *Command) memoryRoom() (room, key string) {
	if cmd.Txn.WritesOtherRooms() {
		return sharedMemoryRoom, cmd.sharedKey()
	}
	return cmd.Room, cmd.memoryKey()
}

// sharedKey is the memoryKey of a multi-room write. A key that the caller has chosen applies to the command's room, as
// it does for other writes, so that tenants cannot collide. A numbered key has a random name, and its floor applies to
// all rooms.
func (cmd *Command) sharedKey() string {
	if !cmd.hasChosenKey() {
		return cmd.memoryKey()
	}
	return place(cmd.memoryKey(), cmd.Room)
}

// hasChosenKey reports whether the idempotency key is not numbered. A program may use such a key more than once.
func (cmd *Command) hasChosenKey() bool {
	_, _, numbered := splitNumbered(cmd.Idem)
	return !numbered
}

// RemembersKey reports whether there is a response under the idempotency key of a command.
func (v *View) RemembersKey(cmd *Command) bool {
	if cmd.Idem == "" {
		return false
	}
	if u := v.s.sequenceOf(cmd.Caller.User, cmd.Idem); u.number != 0 {
		return v.s.responseInSequence(cmd, &u) != nil
	}
	room, key := cmd.memoryRoom()
	holder := v.s.holderOfResponses(room)
	return holder != nil && holder.remembered.idems.has(key)
}

// outlivesSession reports whether the response to a command is remembered under a name, and not by one session.
func (c *change) outlivesSession(cmd *Command) bool {
	return c.memory == sharedMemoryRoom || cmd.Client == "" && c.has(responsesOutliveSessions)
}

// recall returns the remembered response of a repeated command. A refusal says that the command has no response to get,
// and must not be applied. An attach is never remembered: each one is for a new connection.
func (c *change) recall(cmd *Command) (*Result, *Refusal) {
	c.sequence = sequenceUse{}
	if !cmd.remembers() {
		return nil, nil
	}
	if cmd.Client == "" {
		c.sequence = c.s.sequenceOf(cmd.Caller.User, cmd.Idem)
	}
	if !c.inSequence() {
		c.memory, c.request = cmd.memoryRoom()
	}
	if skipRecall {
		return nil, nil
	}
	if c.inSequence() {
		return c.recallInSequence(cmd)
	}
	if c.outlivesSession(cmd) {
		return c.recallUnderName(cmd)
	}
	if c.ses != nil && (cmd.Session == "" || cmd.Session == c.ses.ID) {
		if r, no := c.recallInSession(cmd); r != nil || no != nil {
			return r, no
		}
	}
	return c.recallEnding(cmd)
}

// recallEnding returns the response to a request that has ended a session.
func (c *change) recallEnding(cmd *Command) (*Result, *Refusal) {
	// A command that names the live session did not end an earlier one.
	live := c.ses != nil && cmd.Session == c.ses.ID && c.has(endingIsForItsSession)
	if !live && (cmd.Kind == CommandEnd || cmd.Kind == CommandLeave || cmd.Kind == CommandCall) {
		return c.s.endings.recall(cmd, c.s.now)
	}
	return nil, nil
}

// recallUnderName is recall for a response that may be of an earlier session, or of none.
func (c *change) recallUnderName(cmd *Command) (*Result, *Refusal) {
	if r, no := c.recallEnding(cmd); r != nil || no != nil {
		return r, no
	}
	holder := c.ses
	if holder == nil || c.memory != c.room {
		holder = c.s.holderOfResponses(c.memory)
	}
	m := holder.response(c.request, c.s.now)
	if m == nil && cmd.hasChosenKey() && c.has(responsesOutliveSessions) {
		return nil, c.checkOtherMemory(cmd)
	}
	switch {
	case m == nil && holder != nil && c.recallFloor(holder, cmd):
		return nil, forgotten()
	case m == nil:
		return nil, nil
	}
	same := bytes.Equal(m.hash, cmd.Hash)
	switch ended := c.isOfEndedSession(m); {
	case ended && same && cmd.Kind == CommandAcquire:
		return nil, grantEndedWithSession(cmd.Acquire)
	case ended && cmd.hasChosenKey() && !(same && cmd.meansOneSession()):
		return nil, keyOfEndedSession()
	case !same:
		return nil, otherRequest("Idempotency-Key", keyUsed)
	}
	return m.result(m.session), nil
}

// checkOtherMemory refuses a chosen key that a write of one room has had, if the command writes several, and vice versa.
func (c *change) checkOtherMemory(cmd *Command) *Refusal {
	room, key := sharedMemoryRoom, cmd.sharedKey()
	if c.memory == sharedMemoryRoom {
		room, key = cmd.Room, cmd.memoryKey()
	}
	switch m := c.s.holderOfResponses(room).response(key, c.s.now); {
	case m == nil:
		return nil
	case c.isOfEndedSession(m):
		return keyOfEndedSession()
	}
	return otherRequest("Idempotency-Key", keyUsed)
}

// response returns what is remembered under a key, nil if there is nothing or it has expired. s may be nil.
func (s *Session) response(key string, now int64) *idem {
	if s == nil {
		return nil
	}
	if m, ok := s.remembered.idems.get(key); ok && m.expires > now {
		return m
	}
	return nil
}

func (c *change) isOfEndedSession(m *idem) bool {
	return m.session != "" && (c.ses == nil || m.session != c.ses.ID)
}

// meansOneSession reports whether the same request cannot be meant for a later session, so that it surely is a retry.
func (cmd *Command) meansOneSession() bool {
	return cmd.Session != "" || cmd.Caller.Kind == CallerPeer || cmd.Kind == CommandEnd || cmd.Kind == CommandCall
}

// keyOfEndedSession refuses a chosen key in a later session. The request is either a retry, which must not be applied
// again, or a new request, which must not be told that it was applied.
func keyOfEndedSession() *Refusal {
	no := forgotten()
	no.Message = "this Idempotency-Key was used in a session that has ended, and the request was not applied again; " +
		"a new request needs a new key"
	return no
}

// replay returns the remembered response of a repeated command, with the values that it can still have.
func (c *change) replay(cmd *Command, old *Result) Result {
	granted := cmd.Kind == CommandAcquire && old.Fence != 0
	if granted && c.has(repeatedAcquireChecked) && !c.stillHolds(cmd.Acquire, old.Fence) {
		return c.refused(grantOver(cmd.Acquire))
	}
	if cmd.Kind == CommandJoin && old.Refusal == nil && c.ses != nil {
		c.replaceKey(old.Peer, cmd.Join.Key)
	}
	old.Repeated = true
	if (c.ses != nil || c.outlivesSession(cmd)) && c.has(memoryInShares) {
		c.withValues(cmd, old)
	}
	return *old
}

// runsAgain reports whether a command that was answered runs again. A join over a socket does: the new
// connection gets the same peer. An acquire does in these cases:
//   - It still waits: the answer is the present place in line.
//   - Its wait ended because its client had gone. Now the client is back.
//   - It came over HTTP, and the owner still has the grant. From now on the first request cannot take it back.
func (c *change) runsAgain(cmd *Command, old *Result) bool {
	switch {
	case cmd.Kind == CommandAcquire && !c.has(repeatedAcquireChecked):
		return old.Waiting > 0
	case cmd.Kind == CommandAcquire && old.Refusal != nil:
		return old.Refusal.Code == CodeLockTimeout && old.Refusal.Details.Reason == reasonGone
	case cmd.Kind == CommandAcquire:
		a := cmd.Acquire
		return old.Waiting > 0 || a.Name != "" && c.stillHolds(a, old.Fence)
	case old.Refusal == nil && cmd.Kind == CommandJoin && cmd.Join.Node != "":
		c.rejoins = old.Peer
		return true
	}
	return false
}
