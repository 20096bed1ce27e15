package fsm

import (
	"cmp"
	"slices"

	"conclave/access"
)

// command applies one command and returns its answer. It checks in the protocol's order: form, session, rights, limits,
// lock, condition.
func (c *change) command(cmd *Command) Result {
	c.begin(cmd.Room, cmd.Caller)
	if cmd.Kind == CommandNone {
		return Result{Rev: c.s.rev}
	}
	if no := cmd.Check(); no != nil {
		return c.refused(no)
	}
	if no := cmd.CheckRules(c.s.rules); no != nil {
		return c.refused(no)
	}
	switch {
	case cmd.Kind.ofCluster():
		return c.operate(cmd)
	case cmd.Kind == CommandSeal:
		return c.seal(cmd)
	case cmd.Kind == CommandGreeted:
		c.greeted(cmd)
		return Result{Rev: c.s.rev}
	}
	var no *Refusal
	if c.has(callersHaveRights) && c.asker != nil {
		c.rights, no = c.s.peerRights(c.ses, c.asker)
	} else if c.has(callersHaveRights) {
		c.rights, no = c.s.rights(cmd.Room, c.ses, &cmd.Caller)
	}
	if no != nil && !cmd.cleansUp() {
		return c.refused(no)
	}
	if !cmd.Txn.NamesOtherRooms() {
		return c.applyOnce(cmd)
	}
	return c.commandWithOtherRooms(cmd)
}

// applyOnce applies a command whose form and caller have been checked, or repeats its response.
func (c *change) applyOnce(cmd *Command) Result {
	old, no := c.recall(cmd)
	if no != nil {
		return c.refused(no)
	}
	if old != nil && !c.runsAgain(cmd, old) {
		return c.replay(cmd, old)
	}
	if stopped := c.stops.Check(cmd); stopped != nil {
		_, full := c.willRemember(cmd) // or each write of a caller without memory would need its own retry to learn that
		return c.refused(cmp.Or(full, stopped))
	}
	if !cmd.Txn.WritesOtherRooms() {
		no = c.checkSession(cmd)
	}
	// A lock ends with its room, and its holder must learn that it has lost it. A peer learns first that it has left.
	if no == nil || no.Code != CodeForbidden && cmd.Caller.Kind != CallerPeer {
		if !c.isUnderWay(cmd, old) {
			no = cmp.Or(c.checkFences(cmd.Fences), no)
		}
	}
	if no != nil {
		return c.refusedBeforehand(cmd, no)
	}
	remembers, no := c.willRemember(cmd)
	if no != nil {
		return c.refused(no)
	}
	if c.mayOutgrowShare(cmd) {
		return c.applyUnlessRecordGrows(cmd)
	}
	return c.applyAdmitted(cmd, old != nil, remembers)
}

// applyAdmitted applies a command that has passed all checks beforehand.
func (c *change) applyAdmitted(cmd *Command, again, remembers bool) Result {
	if !cmd.Txn.WritesOtherRooms() {
		return c.applyInRoom(cmd, again, remembers)
	}
	r := c.multiRoomWrite(cmd)
	if remembers && r.code() != CodeUnavailable {
		c.remember(cmd, r) // also a refusal, whose late copy could otherwise be applied
	}
	return r
}

// refusedBeforehand is refused, but keeps the refusal in the record of a sequence. With another key, it only remembers
// that there was no session to end. A late copy would end the next one.
func (c *change) refusedBeforehand(cmd *Command, no *Refusal) Result {
	r := c.refused(no)
	if c.inSequence() && no.Code != CodeUnavailable {
		remembers, full := c.willRemember(cmd)
		if full != nil {
			return c.refused(full)
		}
		if remembers {
			c.remember(cmd, r)
		}
		return r
	}
	if cmd.Kind != CommandEnd || no.Code != CodeNoSession || !c.outlivesSession(cmd) || c.allow(access.End, "", "") != nil {
		return r
	}
	if remembers, _ := c.willRemember(cmd); remembers {
		c.remember(cmd, r)
	}
	return r
}

// willRemember reports whether the response to a command will be remembered. It refuses a command that could be applied
// twice because there is no room for its response.
func (c *change) willRemember(cmd *Command) (remembers bool, no *Refusal) {
	if !cmd.remembers() || c.ses == nil && !c.outlivesSession(cmd) {
		return cmd.remembers(), nil
	}
	if c.inSequence() {
		no = c.admitSequence(cmd, &c.sequence)
	} else {
		c.withResponses(c.memory, func() { no = c.admit(cmd) })
	}
	if no != nil && cmd.givesBack() && c.has(memoryInShares) {
		return false, nil
	}
	return no == nil, no
}

// applyInRoom applies a command that changes only its own room, and has passed all checks beforehand.
func (c *change) applyInRoom(cmd *Command, again, remembers bool) Result {
	passive := c.isPassive(cmd)
	r := c.perform(cmd)
	r.Repeated = again
	if !passive && (c.changed || r.Refusal == nil && c.has(unchangedWriteIsUse)) {
		c.used()
	}
	c.commit()
	recorded := remembers && c.inSequence()
	if c.ended != nil && cmd.remembers() && !recorded {
		c.s.rememberEnding(cmd, r)
	}
	switch {
	case recorded:
		if r.code() != CodeUnavailable {
			c.remember(cmd, r)
		}
	case r.code() == CodeForbidden: // a caller that gets the right may repeat the request
		return r
	case !remembers:
	case c.ses != nil, c.outlivesSession(cmd) && r.code() != CodeUnavailable:
		c.remember(cmd, r)
	}
	c.tidyLater()
	return r
}

// operate applies a command of an operator, which is about all rooms.
func (c *change) operate(cmd *Command) Result {
	no := (*Refusal)(nil)
	switch t := cmd.Caller.Token; {
	case t != nil && t.Role != access.Operator:
		no = &Refusal{Code: CodeForbidden, Message: "only operators may do this", Details: Details{Action: access.Operator}}
	case t != nil && c.s.revoked(cmd.Caller.User, t):
		no = revokedToken()
	case cmd.Kind == CommandPolicy:
		no = c.setPolicy(cmd.Policy)
	case cmd.Kind == CommandRevoke:
		no = c.revoke(cmd.Revoke)
	case cmd.Kind == CommandWebhook:
		no = c.changeWebhook(cmd.Webhook)
	default:
		c.s.setTotals(cmd.Limits)
	}
	c.commit()
	return Result{Rev: c.s.rev, Refusal: no, Changed: c.changed}
}

// perform runs the command, and undoes it if it is refused. It sets a mark for commands that can be refused
// after their first change. All others check before they change anything.
func (c *change) perform(cmd *Command) Result {
	opens := c.ses == nil
	var before mark
	setsUp := opens || c.makesLasting(cmd) || c.choosesKeep(cmd)
	marked := setsUp || cmd.Kind == CommandTxn && c.judgesResults() || cmd.compound()
	if marked {
		before = c.mark()
	} else {
		c.keepBefore(cmd)
	}
	var r Result
	var no *Refusal
	if opens {
		no = c.open(cmd.Open, cmd.Kind == CommandJoin)
	}
	if c.makesLasting(cmd) && c.ses.leasesUntil != 0 { // first, because the command may ask for a lease
		c.write().leasesUntil = 0
	}
	// A refusal after a write would tell its caller that the write is possible, without making it.
	if no == nil && cmd.Kind == CommandTxn && c.makesLasting(cmd) && c.has(lastingComesFirst) {
		no = c.makeLasting(cmd.Open, "")
	}
	if no == nil {
		no = c.blameWork(c.dispatch(cmd, &r))
	}
	if no == nil && c.makesLasting(cmd) {
		no = c.makeLasting(cmd.Open, r.Peer)
	}
	if no == nil && c.choosesKeep(cmd) {
		no = c.chooseKeep(cmd.Open.Keep)
	}
	if no != nil {
		if marked && !skipRollback {
			c.rollback(before)
		}
		r, no = Result{}, c.s.nameCondition(no, &c.rights, c.before)
	} else if setsUp && cmd.Kind == CommandTxn && c.onlyRead(cmd.Txn, r.Applied) {
		c.rollback(before)
	}
	if opens && no == nil && c.ses != nil {
		c.inherit()
	}
	r.Rev, r.Refusal, r.Changed = c.s.rev, no, c.changed
	if c.changed {
		r.Rev = c.rev
	}
	switch {
	case c.ses != nil:
		r.Session = c.ses.ID
	case c.ended != nil:
		r.Session = c.ended.ID
	}
	r.Created = opens && r.Session != "" && no == nil
	return r
}

// onlyRead reports whether the branch that a transaction has taken writes nothing. Such a transaction neither opens a
// session nor makes one persistent. Under rules 13, this holds only if its conditions have failed.
func (c *change) onlyRead(t *Txn, applied bool) bool {
	return !slices.ContainsFunc(t.branch(applied), isWrite) &&
		(c.has(transactionsOpenRooms) || !applied && c.has(failedTxnOpensNothing))
}

// dispatch runs the command in the session. Only CommandCancel may change something and return a refusal: that
// is its normal answer.
func (c *change) dispatch(cmd *Command, r *Result) *Refusal {
	switch cmd.Kind {
	case CommandOpen:
		if cmd.Open != nil && cmd.Open.Raise && c.has(limitsCanBeRaised) {
			if no := c.raiseLimits(cmd.Open); no != nil {
				return no
			}
		}
		if cmd.Txn == nil || len(c.events) == 0 { // the session was open before: it stays as it is
			return nil
		}
		return c.seed(cmd.Txn, r)
	case CommandEnd:
		if no := c.allow(access.End, "", ""); no != nil {
			return no
		}
		c.end("ended")
		return nil
	case CommandJoin:
		return c.join(cmd, r)
	case CommandAttach:
		return c.attach(cmd, r)
	case CommandDetach:
		c.detachSocket(cmd.Target, cmd.Caller.Gen, 0)
		return nil
	case CommandLeave:
		return c.leaveCommand(cmd)
	case CommandSetPeer:
		return c.setPeer(cmd.Target, cmd.SetPeer)
	case CommandTxn:
		return c.txn(cmd.Txn, r)
	case CommandAcquire:
		return c.acquireOrWait(cmd, r)
	case CommandCancel:
		return c.cancel(cmd, r)
	case CommandAuth:
		return c.auth(&cmd.Caller)
	case CommandBar:
		return c.barByName(cmd.Target)
	case CommandUnbar:
		return c.unbar(cmd.Target)
	case CommandCall:
		return c.call(cmd.Call)
	}
	return badRequest("kind", "unknown command")
}

// refused returns the answer of a command that was refused before it ran. It is not remembered: nothing was
// changed, and the same request may succeed later.
func (c *change) refused(no *Refusal) Result {
	r := Result{Rev: c.s.rev, Refusal: no}
	if c.ses != nil {
		r.Session = c.ses.ID
	}
	return r
}

// checkSession checks that the room has the session that the command needs, or that the command may open one,
// and that the caller is in it.
func (c *change) checkSession(cmd *Command) *Refusal {
	switch {
	case cmd.Session != "" && (c.ses == nil || cmd.Session != c.ses.ID && !skipSessionCheck):
		return sessionEnded()
	case c.ses == nil && !cmd.opens():
		return cmp.Or(c.checkOtherSessions(cmd.Txn), NoSession())
	}
	if no := c.checkOtherSessions(cmd.Txn); no != nil {
		return no
	}
	if cmd.Kind == CommandOpen || c.ses == nil && cmd.Kind != CommandJoin { // who may join may be the first to do so
		if no := c.allow(access.Open, "", ""); no != nil {
			return no
		}
	}
	if c.ses == nil && cmd.Kind == CommandJoin {
		return c.rights.mayStartByJoining()
	}
	if c.ses == nil {
		return nil
	}
	switch cmd.Kind {
	case CommandJoin, CommandAttach, CommandDetach:
		return nil
	}
	if c.asker != nil && c.asker.Gen == cmd.Caller.Gen {
		return nil // the usual case, without another search
	}
	return c.ses.checkCaller(cmd.Caller)
}

// checkCaller refuses a peer that is not in the session, or that has a newer connection than the one of the
// command.
func (s *Session) checkCaller(caller Caller) *Refusal {
	if caller.Kind != CallerPeer {
		return nil
	}
	p := s.Peer(caller.Peer)
	switch {
	case p == nil:
		return s.gone(caller.Peer)
	// This refusal is not remembered: the client sends the same request again on its new connection.
	case caller.Gen != 0 && caller.Gen != p.Gen:
		return &Refusal{
			Code: CodeUnavailable, Message: "this connection of the peer is over",
			Details: Details{Reason: "stale_generation"},
		}
	}
	return nil
}

// ofCluster reports whether commands of this kind are for operators, and have no room.
func (k CommandKind) ofCluster() bool {
	return k == CommandLimits || k == CommandPolicy || k == CommandRevoke || k == CommandWebhook
}

// cleansUp reports whether the command only ends what its caller has in the session. So it is applied also if the
// caller has lost all rights.
func (cmd *Command) cleansUp() bool {
	return cmd.Kind == CommandDetach || cmd.Kind == CommandCancel ||
		cmd.Kind == CommandLeave && cmd.Caller.Kind == CallerPeer && cmd.Caller.Peer == cmd.Target
}

// opens reports whether the command opens a session if the room has none. A write of a peer does not: the peer
// has ended with its session.
func (cmd *Command) opens() bool {
	switch cmd.Kind {
	case CommandOpen, CommandJoin:
		return cmd.Open != nil
	case CommandTxn, CommandAcquire:
		return cmd.Open != nil && cmd.Caller.Kind != CallerPeer
	}
	return false
}

// compound reports whether the command can be refused after its first change.
func (cmd *Command) compound() bool {
	return cmd.Kind == CommandTxn && (len(cmd.Txn.Then) > 1 || len(cmd.Txn.Else) > 1)
}

// remembers reports whether the answer is kept, so that a repeated request gets it again.
func (cmd *Command) remembers() bool {
	return (cmd.Client != "" || cmd.Idem != "") && cmd.Kind != CommandAttach && cmd.Kind != CommandDetach
}
