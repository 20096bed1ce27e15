package fsm

import (
	"cmp"
	"maps"

	"conclave/access"
)

// Rights are what one caller may do in a room. A node that wants no tokens has callers without one: they may do
// everything. All others are bound by the policy of the room.
type Rights struct {
	Who    access.Who
	policy *access.Policy
	bound  bool

	token       *Token // nil for a caller that no policy binds, or that is not there
	memberSince uint64 // see MemberSince
}

// May reports whether the caller may do something. The arguments are those of access.Policy.May.
func (r *Rights) May(do access.Action, store, name string, state access.State) bool {
	return !r.bound || r.policy.May(r.Who, do, store, name, state) && !r.locksTheList(do, store, name)
}

// MayAll is May for all keys of a store that begin with prefix, whether they exist or not.
func (r *Rights) MayAll(do access.Action, store, prefix string, state access.State) bool {
	return !r.bound || r.policy.MayAll(r.Who, do, store, prefix, state)
}

// Everywhere reports whether the caller may do something with all keys or topics, always.
func (r *Rights) Everywhere(do access.Action) bool { return !r.bound || r.policy.Everywhere(r.Who, do) }

// Bound reports whether the caller is bound by a policy.
func (r *Rights) Bound() bool { return r.bound }

// SeesAlike reports whether both see the same entries, peers and messages.
func (r *Rights) SeesAlike(other *Rights) bool {
	return r.bound == other.bound && (!r.bound || r.policy.SeesAlike(r.Who, other.policy, other.Who))
}

// SeesOwnAlike is SeesAlike for one caller at two times. It also compares the claims that a peer sees without the right
// to read them.
func (r *Rights) SeesOwnAlike(other *Rights) bool {
	return r.SeesAlike(other) && (r.Everywhere(access.Read) || r.policy.ClaimsAlike(r.Who, other.policy, other.Who))
}

// Hints returns the part of its rules that the caller may know: see access.Policy.Hints.
func (r *Rights) Hints() map[string][]access.Hint { return r.policy.Hints(r.Who) }

// Equal reports whether one caller has the same role, variables and policy at two times.
func (r *Rights) Equal(other *Rights) bool {
	return r.bound == other.bound && r.policy == other.policy && r.Who.Role == other.Who.Role &&
		r.Who.Opens == other.Who.Opens && maps.Equal(r.Who.Vars, other.Who.Vars)
}

// NoRights returns the rights of somebody who is not there.
func NoRights() Rights { return Rights{bound: true} }

// IsUnder reports whether a policy is the one that decides.
func (r *Rights) IsUnder(p *access.Policy) bool { return r.policy == p }

// Under returns the same caller's rights under another policy, which is that of a Frame.
func (r Rights) Under(p *access.Policy) Rights {
	r.policy = p
	return r
}

// Rights returns what a caller may do in a room. It refuses a caller whose token was revoked, one who is barred from
// the session or is not a member, and a peer whose role must not be one any more. A peer that is not in the session may
// do nothing.
func (v *View) Rights(room string, by *Caller) (Rights, *Refusal) {
	return v.s.rights(room, v.Session(room), by)
}

// RightsAgain is Rights for a caller who has had the rights known in an earlier state of the same session, if no member
// key has been deleted and no policy has been set since. That saves the search for the caller's key. known may be nil.
func (v *View) RightsAgain(room string, by *Caller, known *Rights) (Rights, *Refusal) {
	return v.s.rightsAgain(room, v.Session(room), by, known)
}

// Why returns the line of the policy by which a caller may do something in a room now, or refuses it.
func (v *View) Why(room string, by *Caller, do access.Action, store, name string) (line string, no *Refusal) {
	r, no := v.Rights(room, by)
	if no != nil || !r.bound {
		return "", no
	}
	line, ok := r.policy.Why(r.Who, do, store, name, v.s.asOf(v.Session(room)))
	if now := v.s.asOf(v.Session(room)); !ok && do == access.Claim && r.May(access.Delete, store, name, now) {
		line, ok = r.policy.Why(r.Who, access.Create, store, name, now) // these two rights allow more than a claim
	}
	if !ok || r.locksTheList(do, store, name) {
		return "", Forbidden(do, store, name)
	}
	if no := r.mayStartByJoining(); no != nil && do == access.Join && v.Session(room) == nil {
		return "", no
	}
	return line, nil
}

func (s *State) rights(room string, ses *Session, by *Caller) (Rights, *Refusal) {
	return s.rightsAgain(room, ses, by, nil)
}

func (s *State) rightsAgain(room string, ses *Session, by *Caller, known *Rights) (Rights, *Refusal) {
	if by.Kind == CallerPeer {
		if ses != nil {
			if p := ses.Peer(by.Peer); p != nil {
				return s.peerRightsAgain(ses, p, known)
			}
		}
		return Rights{bound: true}, nil
	}
	t := by.Token
	if t == nil {
		return Rights{}, nil
	}
	r := Rights{bound: true, policy: s.policyFor(room, ses).policyOrNil(), token: t}
	r.Who = access.Who{User: by.User, Peer: t.Peer, Role: t.Role, Vars: t.Vars, Opens: t.Opens}
	if ses != nil {
		r.Who.Role = ses.roleOf(by.User, t.Role)
	}
	no := s.admits(ses, &r, known)
	return r, no
}

// peerRights returns the rights of a peer that is in the session.
func (s *State) peerRights(ses *Session, p *Peer) (Rights, *Refusal) {
	return s.peerRightsAgain(ses, p, nil)
}

func (s *State) peerRightsAgain(ses *Session, p *Peer, known *Rights) (Rights, *Refusal) {
	t := p.Token
	if t == nil {
		return Rights{}, nil
	}
	r := Rights{bound: true, policy: s.policyFor(ses.Room, ses).policyOrNil(), token: t}
	r.Who = access.Who{User: p.User, Peer: p.ID, Role: p.Role, Vars: t.Vars, Opens: t.Opens}
	if no := s.admits(ses, &r, known); no != nil {
		return r, no
	}
	if p.Dismissed {
		return r, NotAMember()
	}
	return r, r.allow(access.Join, "", "", nil)
}

// PeerRights returns the rights that a peer of a frame had, under the policy of that frame.
func PeerRights(p *Peer, policy *access.Policy) Rights {
	if p.Token == nil {
		return Rights{}
	}
	who := access.Who{User: p.User, Peer: p.ID, Role: p.Role, Vars: p.Token.Vars, Opens: p.Token.Opens}
	return Rights{Who: who, policy: policy, bound: true, token: p.Token}
}

// admits refuses callers whatever they want to do. It also sets r.memberSince. For known, see View.RightsAgain.
func (s *State) admits(ses *Session, r, known *Rights) *Refusal {
	listed := true
	if known != nil && known.memberSince != 0 && r.isSameRole(known) {
		r.memberSince = known.memberSince
	} else {
		r.memberSince, listed = r.ListedIn(ses)
	}
	switch {
	case s.revoked(r.Who.User, r.token):
		return revokedToken()
	case !listed: // before the ban, which would tell that there is a session
		return NotAMember()
	case ses != nil && ses.barred(r.Who.User) && banConcerns(r.Who.Role):
		until, why := "before its session ends", Details{Reason: "barred"}
		if ses.BarredByCall(r.Who.User) {
			until, why.Action = "before joining the call again", "call"
		} else if ses.Lasting {
			until = "for 24 hours"
		}
		return &Refusal{
			Code: CodeForbidden, Message: "the user was removed from this room and cannot come back " + until,
			Details: why,
		}
	}
	return nil
}

func revokedToken() *Refusal {
	return &Refusal{Code: CodeUnauthenticated, Message: "the token was revoked", Details: Details{Reason: "revoked"}}
}

// builtIn reports whether a role comes from a token only: nobody can take it away in a session.
func builtIn(role string) bool { return role == access.Server || role == access.Operator }

// allow refuses what the caller may not do.
func (r *Rights) allow(do access.Action, store, name string, state access.State) *Refusal {
	if r.May(do, store, name, state) {
		return nil
	}
	return Forbidden(do, store, name)
}

// Forbidden refuses an action. It never says which line of the policy decided.
func Forbidden(do access.Action, store, name string) *Refusal {
	d := Details{Action: do.String()}
	switch do {
	case access.Send, access.Receive, access.DeleteMessage:
		d.Topic = name
	case access.Read, access.Create, access.Change, access.Delete, access.Lock, access.Break, access.Claim:
		d.Store, d.Key = store, name
	}
	return &Refusal{Code: CodeForbidden, Message: forbiddenMessage(d.Action), Details: d}
}

var memberMessages = map[string]string{
	access.MemberValue:  "the caller's role does not allow this value",
	access.MemberExists: "the caller's role allows this key only for an item that exists",
	access.MemberEvery:  "slow mode: the user has to wait before the next message on this topic",
	access.MemberStep:   "the caller's role does not allow this number to change by this amount",
	access.MemberMaxTTL: "the user's hold on this key has just ended, so others may take it first",
	access.MemberOwn:    "the caller's role may only delete the user's own messages",

	access.BypassTo:        "this topic takes no messages with to from the caller's role, because they are not kept",
	access.BypassEphemeral: "this topic takes no ephemeral messages from the caller's role",
}

// forbiddenBy refuses an action for which the caller has a line, because of a member of that line.
func forbiddenBy(member string, do access.Action, store, name string) *Refusal {
	no := Forbidden(do, store, name)
	no.Message, no.Details.Reason = memberMessages[member], member
	return no
}

func forbiddenMessage(action string) string {
	return "the caller's role does not allow this: " + action
}

// asOf lets a policy look at the entries of a session. The nil Session has none.
type asOf struct {
	*Session
	wall int64 // by which keys are overdue, in Unix ms; with 0 none is
}

// asOf returns a session for the conditions of a policy, at the wall time of the last log entry.
func (s *State) asOf(ses *Session) asOf {
	if !s.has(overdueKeysMatchNothing) {
		return asOf{Session: ses}
	}
	return asOf{ses, s.wall}
}

// Is implements access.State. Conditions have short values, so it does not look at long ones: a long text could be
// equal only if most of its characters were escaped, and a long number if it had hundreds of zeros.
//
// Cluster time stands still without a leader, so a key can outlive its ExpiresAt. It then matches nothing, not even
// null. So a wrong clock can only refuse.
func (s asOf) Is(store, key string, value []byte) bool {
	var e *Entry
	if s.Session != nil {
		e = s.Entry(store, key)
	}
	if e == nil {
		return string(value) == "null"
	}
	if e.Expires != 0 && s.wall != 0 && e.ExpiresAt <= s.wall {
		return false
	}
	return len(e.Value) <= 6*len(value)+256 && EqualJSON(value, e.Value)
}

// Exists implements access.Keys.
func (s asOf) Exists(store, key string) bool {
	return s.Session != nil && s.packed(store, key).exists()
}

// Exists implements access.Keys, like Is by the state before the request.
func (c *change) Exists(store, key string) bool {
	c.touched += conditionCost
	return c.s.asOf(c.before).Exists(store, key)
}

// Is implements access.State: conditions of the policy are judged by the state before the request.
func (c *change) Is(store, key string, value []byte) bool {
	return c.s.asOf(c.before).Is(store, key, value)
}

// Answers implements access.Memory. Conditions count as work.
func (c *change) Answers(conditions int) access.Answers {
	c.touched += conditions * conditionCost
	if c.answers == nil {
		c.answers = access.Answers{}
	}
	return c.answers
}

func (c *change) allow(do access.Action, store, name string) *Refusal {
	return c.rights.allow(do, store, name, c)
}

func (c *change) mayRead(store, key string) bool { return c.rights.May(access.Read, store, key, nil) }

// mayEdit is where every change of an entry is decided, whatever asks for it. ends: the entry will go by itself.
func (c *change) mayEdit(store string, e *edit, ends bool) *Refusal {
	if !c.rights.bound {
		return nil
	}
	do := writeOver(e.old)
	if e.value == nil {
		do = access.Delete
	}
	if no := c.allow(do, store, e.key); no != nil {
		if do != access.Delete && !c.mayRead(store, e.key) { // the action would tell whether there is an entry
			no.Details.Action, no.Message = "write", forbiddenMessage("write")
		}
		return no
	}
	if ends {
		return c.allow(access.Delete, store, e.key)
	}
	return nil
}

// mayWrite decides about an operation on one key. Besides mayEdit, a comparison with the value needs the right to read
// it: the answer tells whether a guess is right.
func (c *change) mayWrite(op *Operation, old *Entry) *Refusal {
	if !c.rights.bound {
		return nil
	}
	if op.Steps || op.Options.reads() || op.If != nil && op.If.Value != nil {
		if no := c.allow(access.Read, op.Store, op.Key); no != nil {
			return no
		}
	}
	no := c.mayWriteOver(op, old)
	if no != nil && op.If.excludes(old) && c.has(conditionChoosesRight) {
		// Somebody else was faster to create or delete the key. The right for what the caller meant to do is enough,
		// because the write ends in a conflict.
		var expected *Entry
		if old == nil {
			expected = &Entry{Key: op.Key}
		}
		no = c.mayWriteOver(op, expected)
	}
	if no != nil {
		return c.mayClaim(op, old, no)
	}
	return nil
}

// mayWriteOver decides about an operation and its value, if the key has the entry old. opCompute judges a computed
// value when it is known. That would tell the old value, so a caller who may not read it needs the right to any value.
func (c *change) mayWriteOver(op *Operation, old *Entry) *Refusal {
	no := c.mayEdit(op.Store, &edit{key: op.Key, old: old, value: op.Value}, op.TTL > 0 || op.Bind != "")
	switch {
	case no != nil:
	case op.Kind == OpPut:
		no = c.mayStore(writeOver(old), op.Store, op.Key, op.Value)
	case op.Kind.Computes() && !c.mayRead(op.Store, op.Key):
		no = c.mayStore(writeOver(old), op.Store, op.Key, nil)
	}
	return no
}

// mayStore refuses a value that the policy does not allow, or a key whose item does not exist, for a caller that has
// the right to the key. A nil value stands for every value.
func (c *change) mayStore(do access.Action, store, key string, value []byte) *Refusal {
	r := &c.rights
	if !r.policy.ChecksWrites() {
		return nil
	}
	c.touched += len(value)
	if r.policy.Everywhere(r.Who, do) {
		return nil
	}
	verdict := r.policy.JudgeWrite(r.Who, do, store, key, value, c)
	if verdict.OK() {
		return nil
	}
	if verdict.Member == access.MemberStep {
		return c.noteStep(do, store, key)
	}
	no := forbiddenBy(cmp.Or(verdict.Member, access.MemberValue), do, store, key)
	if value == nil && verdict.Member != access.MemberExists {
		no.Message = "the policy says what this value must be, and the caller may not read it: only put can write it"
	}
	if do != access.Claim && !c.mayRead(store, key) { // the action would tell whether there is an entry
		no.Details.Action = "write"
		return c.nameHiddenField(no, value)
	}
	return c.s.nameField(no, r, do, value, c)
}

// writeOver returns the action that gives a key a value, if it has the entry old.
func writeOver(old *Entry) access.Action {
	if old == nil {
		return access.Create
	}
	return access.Change
}

// mayTouch decides about an operation on all keys with a prefix. It needs the right to read or to delete all of them,
// also those that do not exist: otherwise the answer would tell, for each prefix, whether there is a key that the
// caller may not read.
func (r *Rights) mayTouch(store, prefix string, state access.State) *Refusal {
	if r.MayAll(access.Read, store, prefix, nil) || r.MayAll(access.Delete, store, prefix, state) {
		return nil
	}
	no := Forbidden(access.Delete, store, prefix)
	no.Message = "the caller's role does not allow this: it may neither read nor delete all keys with this prefix"
	return no
}

// mayAsk decides about a condition of a transaction. Whether the caller has a lock is no secret to it.
func (c *change) mayAsk(cond *Condition) *Refusal {
	switch {
	case cond.Prefix != nil:
		return c.rights.mayReadAll(cond.Store, cond.Key)
	case !cond.reads():
		return nil
	}
	return c.allow(access.Read, cond.Store, cond.Key)
}

// reads reports whether the condition looks at an entry.
func (cond *Condition) reads() bool {
	x := &cond.If
	return cond.Tests != nil ||
		cond.Session == "" && (x.Rev != nil || x.Version != nil || x.Absent || x.Exists || x.Value != nil)
}

// redact removes from the refusal of an operation what its caller may not read.
func (c *change) redact(no *Refusal, op *Operation) *Refusal {
	if no == nil || !c.rights.bound || no.Code == CodeForbidden || c.rights.Everywhere(access.Read) {
		return no
	}
	d := &no.Details
	if d.Limit != access.MemberMaxKeys && d.Limit != access.MemberMaxTotal { // see overMaxKeys
		d.Actual = 0 // it may be the size of what others have written
	}
	store, key := op.Store, op.Key
	if d.Key != "" {
		store, key = d.Store, d.Key
	}
	if c.mayRead(store, key) {
		return no
	}
	d.Version, d.Rev, d.Value, d.Owner, d.Fence, d.Type = 0, 0, nil, "", 0, ""
	if op.Kind == OpReplace || op.Kind == OpDeletePrefix { // the caller may not have named it
		d.Key = ""
	}
	return no
}
