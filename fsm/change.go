package fsm

import (
	"conclave/access"
	"conclave/internal/jsontext"
)

// change is the command or control that is being applied: the session that it works on, and what it has changed so far.
// The same change is used again for the next command.
type change struct {
	s    *State
	out  *Outcome
	wall int64

	rev    uint64   // its revision, if it changes something
	room   string   // a change has one room
	ses    *Session // the live session, nil if there is none. Change only what write returns
	ended  *Session // the session that this change has ended
	caller Caller
	asker  *Peer // the caller as the command found it, nil if it is no peer of the session
	by     By
	rights Rights   // of the caller
	before *Session // the session before the request, for the conditions of the policy; see also keepBefore
	policy *policyRecord
	under  Totals // what the session counted towards the limits of the policy before

	changed  bool                           // something visible has changed
	events   []emitted                      // in their order
	floor    uint64                         // the session's LastEventRev before this change
	acquired []string                       // places of the locks that this transaction acquired
	fences   map[string]uint64              // the next fence of each lock that this change has granted, by place
	last     uint64                         // the greatest fence of these grants, 0 if there is none
	rejoins  string                         // the peer that the first copy of a repeated join has made
	most     work                           // the work that this transaction may spend to compute values
	work     work                           // the part of most that is left
	touched  int                            // the bytes that it has read or written besides; see cost
	indices  map[string]*jsontext.ItemIndex // of the arrays that this transaction has computed with, by place
	memory   string                         // the name under which the command is remembered: see memoryRoom
	request  string                         // its key there
	client   clientFloor
	sequence sequenceUse // of the command's idempotency key; recall sets it

	pipeline uint64 // of the last command
	stops    Stops  // of that pipeline

	answers    access.Answers // of the conditions of the policy, for this caller
	keptSends  uint64         // how many messages the transaction has kept
	several    bool           // the transaction runs more than one operation
	blindFault bool           // one of them has failed on a value that the caller may not read

	swept       int          // keys of large stores that the command has deleted by prefix: see maySweep
	operationAt int          // the index of the operation that runs
	created     []createdKey // by the operations so far, if there are several
	stepped     []steppedKey

	earlier usage // zero, except in a multi-room write

	tenants commandTenants
}

// begin prepares c for a command or control in a room.
func (c *change) begin(room string, caller Caller) {
	c.rev, c.room, c.caller = c.s.rev+1, room, caller
	c.ended, c.changed, c.rejoins = nil, false, ""
	c.most, c.work, c.touched, c.keptSends, c.swept = 0, 0, 0, 0, 0
	c.events, c.acquired = c.events[:0], c.acquired[:0]
	c.forgetFences()
	clear(c.indices)
	c.answers, c.client, c.earlier = nil, clientFloor{}, usage{}
	c.ses, _ = c.s.rooms.get(room)
	c.policy = c.s.policyFor(room, c.ses)
	c.rights, c.before = Rights{}, c.ses
	if c.policy.limited() {
		c.under = c.ses.underPolicy()
	}
	if c.ses != nil {
		c.floor = c.ses.LastEventRev
	}
	c.asker = c.ses.peerOf(&caller)
	c.by = c.s.author(c.ses, c.asker, &caller)
}

// peerOf returns the peer that a caller is, nil if it is none of this session. s may be nil.
func (s *Session) peerOf(caller *Caller) *Peer {
	if s == nil || caller.Kind != CallerPeer {
		return nil
	}
	return s.Peer(caller.Peer)
}

// author returns a caller as others see it. p is its peer in the session; both may be nil.
func (s *State) author(ses *Session, p *Peer, caller *Caller) By {
	by := By{Kind: caller.Kind, User: caller.User}
	if caller.Kind == CallerPeer {
		by.Peer = caller.Peer
	}
	if p != nil {
		by.Ref, by.User = p.Ref, p.User
	}
	switch t := caller.Token; {
	case !s.has(authorsHaveRoles):
	case p != nil:
		by.Role = p.Role
	case t != nil && ses != nil:
		by.Role = ses.roleOf(caller.User, t.Role)
	case t != nil:
		by.Role = t.Role
	}
	return by
}

// write returns the session for writing. If a View has it, write makes a copy first.
func (c *change) write() *Session {
	if c.ses.gen != c.s.gen {
		clone := *c.ses
		clone.gen = c.s.gen
		c.ses = &clone
		holders := &c.s.rooms
		if c.ses.isMemory() {
			holders = &c.s.memories
		}
		writable(holders, c.s.gen).Set(c.room, c.ses)
	}
	return c.ses
}

// emit adds an event of this change.
func (c *change) emit(e *Event) {
	e.Rev, e.At, e.By = c.rev, c.wall, c.by
	c.events = append(c.events, emitted{Event: e})
	c.changed = true
}

// emitted is an event of a change. For most puts, Event is lazyPut, and put has the rest.
type emitted struct {
	*Event
	put stored
}

// lazyPut stands for a put whose Event is made only if somebody reads its frame.
var lazyPut = &Event{Type: EventPut}

// emitPut adds the event of an entry that this change has made.
func (c *change) emitPut(p packedEntry, e, old *Entry) {
	put := stored{entry: p, replaced: replacedBy(e, old)}
	if old != nil {
		put.previousRev = old.Rev
	}
	if old != nil && old.Bound != "" && old.Binding() != e.Binding() {
		c.emit(new(put.event()).replacing(old))
		return
	}
	c.events = append(c.events, emitted{lazyPut, put})
	c.changed = true
}

// deadline tells the leader when something ends. Without this, the thing would stay until the next leader reads all
// deadlines from the state.
func (c *change) deadline(d Deadline) {
	d.Timer.Room = c.room
	d.Timer.Session = c.ses.ID
	c.out.Deadlines = append(c.out.Deadlines, d)
}

// mark is a point to which rollback can return. After a mark, the first write to the session or the totals makes a
// copy. So rollback only has to put the old ones back.
type mark struct {
	ses               *Session
	held              Totals
	callers, lasting  tree[Totals]
	surplus           surplusPools
	accounts          accounts
	sequences         sequences
	events            int
	grants, deadlines int
}

func (c *change) mark() mark {
	c.s.gen++
	return mark{
		c.ses, c.s.held, c.s.callers, c.s.lasting, c.s.surplus, c.s.accounts, c.s.sequences,
		len(c.events), len(c.out.WaitEnds), len(c.out.Deadlines),
	}
}

// rollback undoes everything since a mark: the session, totals, events, wait ends and deadlines. Records of nodes and
// of ended sessions are written only after a command has succeeded.
func (c *change) rollback(m mark) {
	rooms := writable(&c.s.rooms, c.s.gen)
	if m.ses == nil {
		rooms.Delete(c.room)
	} else {
		rooms.Set(c.room, m.ses)
	}
	c.ses, c.changed = m.ses, false
	c.s.held, c.s.callers, c.s.lasting, c.s.surplus = m.held, m.callers, m.lasting, m.surplus
	c.s.accounts, c.s.sequences = m.accounts, m.sequences
	c.forgetFences()
	c.events = c.events[:m.events]
	c.out.WaitEnds, c.out.Deadlines = c.out.WaitEnds[:m.grants], c.out.Deadlines[:m.deadlines]
}

// commit sets the revision of the state, and makes a frame of the events. Fences are revisions, too: those that the
// change has used are skipped, so that nothing else ever has them.
func (c *change) commit() {
	if c.changed {
		c.publish()
	}
	if c.s.outboxes.bytes > 0 && c.has(outboxesAreFair) {
		c.trimOutboxes()
	}
	if c.s.inheritedOutboxes > 0 {
		c.s.inheritOutboxes(c.s.inheritedOutboxes)
	}
}

func (c *change) publish() {
	c.s.rev = max(c.rev, c.last)
	c.noteTenant()
	if len(c.events) == 0 {
		return
	}
	ses, bytes := c.ended, 0
	if ses == nil {
		ses = c.write()
		bytes = ses.SnapshotBytes()
		ses.LastEventRev = c.rev
		ses.policy, ses.policyAt = c.policy, c.s.policiesRev
	}
	f := frameOf(c.rev, c.events)
	f.Policy = c.policy.policyOrNil()
	c.dismissFormerMembers(f)
	c.out.Frames = append(c.out.Frames, RoomFrame{
		Room: c.room, Session: ses.ID, Floor: c.floor, Frame: f, Ended: c.ended != nil, Last: c.ended,
		Holder: holderOf(ses, c.policy), sessionBytes: bytes, lasting: ses.Lasting,
	})
	if c.s.webhooks.len() > 0 {
		c.noteChanges(ses)
		c.tellEndedKeys(ses)
		c.tellWebhooks(ses)
	}
}
