package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// memberOp is a kind of membership change.
type memberOp uint8

const (
	memberAdd      memberOp = 1
	memberRemove   memberOp = 2
	memberPromote  memberOp = 3
	memberDemote   memberOp = 4
	memberTransfer memberOp = 5

	memberFinishUpgrade memberOp = 6
)

// caughtUpLag is how many entries a non-voter may lack and still count as caught up. A busy leader makes
// hundreds in a second, and the count includes those of one round trip.
const caughtUpLag = 256

// nodeOf returns the node name in a server id.
func nodeOf(id raft.ServerID) string {
	name, _, _ := strings.Cut(string(id), ".")
	return name
}

// The following methods change the membership. Any node may call them; the leader makes the change. ifConfig is the
// configuration index that the caller has seen: if the configuration has changed since, the change is refused with
// conflict. 0 accepts any. The error is nil, a *fsm.Refusal (bad_request, conflict, not_found), an *UnavailableError
// or an *UnknownError.

// AddMember adds the node called id, which answers at peerAddr, as a non-voter. When it has caught up it becomes a
// voter, unless replica or its own Config.Replica is set.
func (n *Node) AddMember(ctx context.Context, id, peerAddr string, replica bool, ifConfig uint64) error {
	return n.changeMembers(ctx, memberRequest{
		Op: memberAdd, ID: id, PeerAddr: peerAddr, Replica: replica, IfConfig: ifConfig,
	})
}

// ReplaceMember adds a node like AddMember, and removes the member of the same name if that does not answer. It does
// not wait for the member to come back. peerAddr may be empty if exactly one such node has asked to join. The node
// gets the member's role, unless replica is set.
func (n *Node) ReplaceMember(ctx context.Context, id, peerAddr string, replica bool, ifConfig uint64) error {
	return n.changeMembers(ctx, memberRequest{
		Op: memberAdd, ID: id, PeerAddr: peerAddr, Replica: replica, IfConfig: ifConfig, Replace: true,
	})
}

// RemoveMember removes a member. It is refused if the remaining current voters would be no majority, unless force is
// set.
func (n *Node) RemoveMember(ctx context.Context, id string, force bool, ifConfig uint64) error {
	return n.changeMembers(ctx, memberRequest{Op: memberRemove, ID: id, Force: force, IfConfig: ifConfig})
}

// Promote makes a non-voter that has caught up a voter, also one that was added as a replica.
func (n *Node) Promote(ctx context.Context, id string, ifConfig uint64) error {
	return n.changeMembers(ctx, memberRequest{Op: memberPromote, ID: id, IfConfig: ifConfig})
}

// Demote makes a voter a replica.
func (n *Node) Demote(ctx context.Context, id string, ifConfig uint64) error {
	return n.changeMembers(ctx, memberRequest{Op: memberDemote, ID: id, IfConfig: ifConfig})
}

// Transfer transfers leadership to the voter called to; if to is empty, to the live one that has most of the log.
func (n *Node) Transfer(ctx context.Context, to string) error {
	return n.changeMembers(ctx, memberRequest{Op: memberTransfer, ID: to})
}

func (n *Node) changeMembers(ctx context.Context, r memberRequest) error {
	ctx, cancel := context.WithTimeout(ctx, n.env.deadline)
	defer cancel()
	if r.Asker == "" { // a client asks, not a node
		if err := n.settings.await(ctx); err != nil {
			return err
		}
	}
	var doubt *UnknownError // set once an attempt may have taken effect
	err := n.link.keepAsking(ctx, func(_, _ <-chan struct{}) error {
		err := n.attemptChange(ctx, r)
		unknown, is := errors.AsType[*UnknownError](err)
		switch {
		case is && r.changesMembers():
			doubt = unknown
			return errNotLeader
		case err != nil && !terminal(err) && !isNotLeader(err) && !errors.Is(err, ErrNotSent):
			doubt = cmp.Or(doubt, &UnknownError{err.Error()})
		}
		return err
	})
	switch {
	case err == nil:
		return nil
	case doubt != nil && terminal(err): // the earlier attempt may be the cause of this refusal
		return &UnknownError{fmt.Sprintf("%s; a later attempt got: %v", doubt.Reason, err)}
	case doubt != nil:
		return doubt
	case terminal(err):
		return err
	}
	return &UnavailableError{"no leader in time"}
}

func (r memberRequest) changesMembers() bool {
	return r.Op != memberTransfer && r.Op != memberFinishUpgrade
}

// attemptChange asks the leader once. It keeps waiting when the leader changes, which the request may have caused.
func (n *Node) attemptChange(ctx context.Context, r memberRequest) error {
	if l := n.leader.leads(); l != nil {
		return l.manager.change(ctx, r)
	}
	id := n.leader.id()
	if id == "" || id == n.env.self.ServerID() {
		return errNotLeader
	}
	ctx, cancel := context.WithTimeout(ctx, 2*n.env.timeout)
	defer cancel()
	var answer memberAnswer
	switch err := n.members.ask(ctx, id, methodMember, r, &answer); {
	case err != nil:
		return err
	case answer.Refusal != nil:
		return answer.Refusal
	case answer.Unknown != "":
		return &UnknownError{answer.Unknown}
	}
	return nil
}

// change serves a request. It returns nil when the change is committed, and errNotLeader if nothing has changed and the
// caller should ask again.
func (m *memberManager) change(ctx context.Context, r memberRequest) (err error) {
	repeated := false
	switch member, known := m.members.named(r.ID); {
	case r.changesMembers():
		repeated, err = m.changeMember(ctx, member, r)
	case r.Op == memberFinishUpgrade:
		err = m.actions.finishUpgrade(ctx, cmp.Or(r.Rules, m.cfg.Rules))
	case r.ID != "" && !known:
		err = unknownMember(r.ID)
	default:
		err = m.actions.transfer(ctx, member)
	}
	if _, refused := errors.AsType[*fsm.Refusal](err); refused || repeated {
		// No commit confirms this response, and a newer leader may have changed the members.
		return cmp.Or(m.actions.confirmLeading(ctx), err)
	}
	return err
}

// changeMember prepares a change, and commits it in its turn. member has the name r.ID, or is the zero Server. repeated
// reports that the members already were as requested.
func (m *memberManager) changeMember(
	ctx context.Context, member raft.Server, r memberRequest,
) (repeated bool, err error) {
	commit := m.prepare(ctx, member, r)
	err = m.inTurn(ctx, func(t *turn) error {
		if r.IfConfig != 0 && r.IfConfig != t.config {
			refusal := refuse(fsm.CodeConflict, "the configuration has changed")
			refusal.Details.Rev = t.config
			return refusal
		}
		if now, _ := m.members.named(r.ID); now != member {
			return errNotLeader // another change came first, so this one is prepared again
		}
		err := commit(t)
		repeated = err == nil && !t.changed
		return err
	})
	if errors.Is(err, errOwnVote) {
		return false, cmp.Or[error](m.actions.transfer(ctx, raft.Server{}), errNotLeader)
	}
	return repeated, err
}

// prepare does the part of a change that comes before its turn, and returns the rest.
func (m *memberManager) prepare(ctx context.Context, member raft.Server, r memberRequest) commitFunc {
	switch {
	case r.Op == memberAdd:
		return m.prepareAddition(ctx, member, r)
	case member.ID == "":
		return failWith(unknownMember(r.ID))
	case r.Op == memberRemove:
		return m.keepingQuorum(ctx, member, r.Force, func(t *turn) error { return t.remove(member) })
	case r.Op == memberDemote:
		return m.keepingQuorum(ctx, member, false, func(t *turn) error { return t.demote(ctx, member) })
	case r.Op == memberPromote:
		return m.preparePromotion(ctx, member)
	}
	return failWith(refuse(fsm.CodeBadRequest, "operation %d is not known to this node", r.Op))
}

// preparePromotion waits for a moment, because a new leader has not heard of the member yet.
func (m *memberManager) preparePromotion(ctx context.Context, member raft.Server) commitFunc {
	ctx, cancel := context.WithTimeout(ctx, m.timeout)
	defer cancel()
	_ = m.actions.await(ctx, func() bool { return m.nearlyCaughtUp(member.ID) }) // the turn checks it again
	return func(t *turn) error {
		if !m.nearlyCaughtUp(member.ID) {
			return refuse(fsm.CodeConflict, "%s has not caught up with the leader", nodeOf(member.ID))
		}
		member.Suffrage = raft.Voter
		return t.put(member)
	}
}

// isReplica reports whether a member must stay a non-voter.
func (m *memberManager) isReplica(s raft.Server) bool {
	return s.Suffrage == raft.Nonvoter && m.machine.View().Replica(nodeOf(s.ID))
}

func refuse(code fsm.Code, format string, args ...any) *fsm.Refusal {
	return &fsm.Refusal{Code: code, Message: fmt.Sprintf(format, args...)}
}

func unknownMember(id string) error {
	return refuse(fsm.CodeNotFound, "no member is called %q", id)
}

// memberAnswersAt reports whether a member answers at an address.
func (m *memberManager) memberAnswersAt(id raft.ServerID, addr string) bool {
	if id == m.self.ServerID() {
		return addr == m.cfg.PeerAddr
	}
	who, _, err := m.members.probe(m.ctx, addr)
	return err == nil && who.ServerID() == id
}

func refuseField(field, message string) error {
	return &fsm.Refusal{Code: fsm.CodeBadRequest, Message: field + ": " + message, Details: fsm.Details{Field: field}}
}

// nearlyCaughtUp reports whether a member is healthy or keeps up, and lacked at most caughtUpLag entries at its last
// heartbeat.
func (m *memberManager) nearlyCaughtUp(id raft.ServerID) bool {
	v := m.health.of(id)
	return (v.Healthy() || v.KeepsUp()) && v.Lag <= caughtUpLag
}

// forgetRemoved deletes the registrations of nodes that are no members any more. It is not part of a removal: the
// leader may die after that.
func (m *memberManager) forgetRemoved() {
	ctx, cancel := context.WithTimeout(m.ctx, m.timeout)
	defer cancel()
	config := m.members.configIndex()
	for _, info := range m.machine.View().Nodes() { // only members register
		_ = m.ifTurnIsFree(config, func(t *turn) error { // the next call tries again
			if _, member := m.members.named(info.ID); member {
				return nil
			}
			return t.forget(ctx, info.ID)
		})
	}
}

// memberChecks is what reconcile remembers of a member.
type memberChecks struct {
	caughtUp      int       // how many checks in a row found that it had caught up
	unreachableAt string    // an address that it has advertised, if it did not answer there
	checked       time.Time // when that was found out
}

// reconcile compares the members with what they should be, and makes at most one change. A non-voter that has caught
// up becomes a voter, unless it is a replica. A member that reports a new address gets it.
func (m *memberManager) reconcile() {
	config := m.members.configIndex()
	for _, s := range m.members.configuration().Servers {
		wanted, v := s, m.health.of(s.ID)
		if addr := v.Report.Addr; v.Responds() && addr != "" && addr != string(s.Address) &&
			m.answersAsAdvertised(s.ID, addr) {
			wanted.Address = raft.ServerAddress(addr)
		}
		if s.Suffrage == raft.Nonvoter && m.stablyCaughtUp(s.ID) && !m.isReplica(s) {
			wanted.Suffrage = raft.Voter
		}
		if wanted == s {
			continue
		}
		if err := m.updateMember(config, s, wanted); err != nil {
			m.log.Warn("change a member", "member", s.ID, "error", err)
		}
		return
	}
}

// updateMember makes the change that reconcile wants, unless the member is no longer as reconcile has seen it.
func (m *memberManager) updateMember(config uint64, seen, wanted raft.Server) error {
	if err := m.refuseTwin(seen, string(wanted.Address)); err != nil {
		return err
	}
	return m.ifTurnIsFree(config, func(t *turn) error {
		if now, _ := m.members.byID(seen.ID); now != seen || wanted.Suffrage == raft.Voter && m.isReplica(now) {
			return nil
		}
		return t.put(wanted)
	})
}

// answersAsAdvertised reports whether a member answers at the new address that it advertises. Otherwise it keeps its
// old one, and does not count as healthy. A wrong address is tried again after ten timeouts.
func (m *memberManager) answersAsAdvertised(id raft.ServerID, addr string) bool {
	seen := m.checks[id]
	wrong := seen.unreachableAt == addr
	if wrong && time.Since(seen.checked) < 10*m.timeout {
		return false
	}
	answers := m.memberAnswersAt(id, addr)
	if !answers && !wrong {
		m.log.Warn("a member does not respond at the address that it advertises", "member", id, "address", addr)
	}
	if seen.unreachableAt, seen.checked = addr, time.Now(); answers {
		seen.unreachableAt = ""
	}
	m.checks[id] = seen
	m.health.NotAt(string(id), seen.unreachableAt)
	return answers
}

// stablyCaughtUp reports whether a member had caught up at this check and the last one.
func (m *memberManager) stablyCaughtUp(id raft.ServerID) bool {
	seen := m.checks[id]
	if seen.caughtUp++; !m.nearlyCaughtUp(id) {
		seen.caughtUp = 0
	}
	m.checks[id] = seen
	return seen.caughtUp >= 2
}

// memberAt returns the member with that address.
func memberAt(servers []raft.Server, addr string) (raft.Server, bool) {
	for _, s := range servers {
		if string(s.Address) == addr {
			return s, true
		}
	}
	return raft.Server{}, false
}
