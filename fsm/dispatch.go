package fsm

import (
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
	switch {
	case cmd.Kind.ofCluster():
		return c.operate(cmd)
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
	if cmd.Txn.NamesOtherRooms() {
		if !c.has(transactionsSpanRooms) {
			return c.refused(OtherRoomsTooNew())
		}
		if cmd.Txn.WritesOtherRooms() {
			return c.multiRoomCommand(cmd)
		}
		if c.ses == nil && cmd.Open == nil && cmd.Session == "" && cmd.Txn.onlyReads() {
			return c.readRooms(cmd.Txn)
		}
	}
	old, no := c.recall(cmd)
	if no != nil {
		return c.refused(no)
	}
	if old != nil && !c.runsAgain(cmd, old) {
		granted := cmd.Kind == CommandAcquire && old.Fence != 0
		if granted && c.has(repeatedAcquireChecked) && !c.stillHolds(cmd.Acquire, old.Fence) {
			return c.refused(grantOver(cmd.Acquire))
		}
		if cmd.Kind == CommandJoin && old.Refusal == nil {
			c.replaceKey(old.Peer, cmd.Join.Key)
		}
		if old.Repeated = true; c.ses != nil && c.has(memoryInShares) {
			c.withValues(cmd, old)
		}
		return *old
	}
	if no := c.checkSession(cmd); no != nil {
		return c.refused(no)
	}
	// Check first that the answer can be remembered: otherwise the command could be applied twice.
	remembers := cmd.remembers()
	if c.ses != nil && remembers {
		if no := c.admit(cmd); no != nil {
			if !cmd.givesBack() || !c.has(memoryInShares) {
				return c.refused(no)
			}
			remembers = false
		}
	}
	r := c.perform(cmd)
	r.Repeated = old != nil
	if c.changed || r.Refusal == nil && c.has(unchangedWriteIsUse) {
		c.used()
	}
	c.commit()
	switch {
	case c.ended != nil && cmd.remembers():
		c.s.rememberEnding(cmd, r)
	// A caller that gets the right may repeat the request.
	case c.ses != nil && remembers && r.code() != CodeForbidden:
		c.remember(cmd, r)
	}
	if r.code() != CodeForbidden {
		c.tidyLater()
	}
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
	} else if setsUp && cmd.Kind == CommandTxn && cmd.Txn.onlyRead(r.Applied) && c.has(failedTxnOpensNothing) {
		c.rollback(before)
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

// onlyRead reports whether the transaction's conditions have failed, and its other branch has written nothing. Such a
// transaction neither opens a session nor makes one persistent: its sender may hold a lock that has ended with the room.
func (t *Txn) onlyRead(applied bool) bool {
	return !applied && !slices.ContainsFunc(t.Else, func(op Operation) bool { return op.Kind != OpGet })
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

// recall returns the remembered answer of a repeated command: from the live session, or from the requests that
// ended a session. An attach is never remembered: each one is for a new connection.
func (c *change) recall(cmd *Command) (*Result, *Refusal) {
	if !cmd.remembers() {
		return nil, nil
	}
	c.request = cmd.memoryKey()
	if skipRecall {
		return nil, nil
	}
	if c.ses != nil && (cmd.Session == "" || cmd.Session == c.ses.ID) {
		if r, no := c.recallInSession(cmd); r != nil || no != nil {
			return r, no
		}
	}
	// A command that names the live session did not end an earlier one.
	live := c.ses != nil && cmd.Session == c.ses.ID && c.has(endingIsForItsSession)
	if !live && (cmd.Kind == CommandEnd || cmd.Kind == CommandLeave || cmd.Kind == CommandCall) {
		return c.s.endings.recall(cmd, c.s.now)
	}
	return nil, nil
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

// checkSession checks that the room has the session that the command needs, or that the command may open one,
// and that the caller is in it.
func (c *change) checkSession(cmd *Command) *Refusal {
	switch {
	case cmd.Session != "" && (c.ses == nil || cmd.Session != c.ses.ID && !skipSessionCheck):
		return sessionEnded()
	case c.ses == nil && !cmd.opens():
		return NoSession()
	}
	if cmd.Kind == CommandOpen || c.ses == nil && cmd.Kind != CommandJoin { // who may join may be the first to do so
		if no := c.allow(access.Open, "", ""); no != nil {
			return no
		}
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
