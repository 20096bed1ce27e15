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
// voter, unless replica is set.
func (n *Node) AddMember(ctx context.Context, id, peerAddr string, replica bool, ifConfig uint64) error {
	return n.changeMembers(ctx, memberRequest{
		Op: memberAdd, ID: id, PeerAddr: peerAddr, Replica: replica, IfConfig: ifConfig,
	})
}

// ReplaceMember adds a node like AddMember, and removes the member of the same name if that does not answer. It does
// not wait for the member to come back. peerAddr may be empty if exactly one such node has asked to join.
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
	var answer memberAnswer
	err := n.link.askLeader(ctx, methodMember, r, &answer, func(l *leadership) error {
		return l.manager.change(ctx, r)
	})
	switch {
	case err == nil && answer.Refusal != nil:
		return answer.Refusal
	case err == nil && answer.Unknown != "":
		return &UnknownError{answer.Unknown}
	case err == nil:
		return nil
	case terminal(err):
		return err
	case isNotLeader(err) || errors.Is(err, ErrNotSent):
		return &UnavailableError{"no leader in time"}
	}
	return &UnknownError{err.Error()}
}

// change makes a membership change. It returns nil when the change is committed, and errNotLeader if the caller
// should ask the next leader.
func (m *memberManager) change(ctx context.Context, r memberRequest) error {
	err := m.tryChange(ctx, r)
	if _, refused := errors.AsType[*fsm.Refusal](err); refused {
		// A refusal is final, and a newer leader may have changed the members.
		return cmp.Or(m.actions.confirmLeading(ctx), err)
	}
	return err
}

// tryChange is like change, but its refusals rest on what this node knows.
func (m *memberManager) tryChange(ctx context.Context, r memberRequest) error {
	if r.IfConfig != 0 && r.IfConfig != m.members.configIndex() {
		refusal := refuse(fsm.CodeConflict, "the configuration has changed")
		refusal.Details.Rev = m.members.configIndex()
		return refusal
	}
	server, known := m.members.named(r.ID)
	switch r.Op {
	case memberAdd:
		return m.admit(ctx, r)
	case memberFinishUpgrade:
		return m.actions.finishUpgrade(ctx)
	case memberTransfer:
		if r.ID != "" && !known {
			return unknownMember(r.ID)
		}
		return m.actions.transfer(ctx, server)
	}
	if !known {
		return unknownMember(r.ID)
	}
	switch r.Op {
	case memberRemove:
		return m.remove(ctx, server, r)
	case memberPromote:
		// A new leader has not heard of the member yet.
		wait, cancel := context.WithTimeout(ctx, m.timeout)
		defer cancel()
		if m.actions.await(wait, func() bool { return m.nearlyCaughtUp(server.ID) }) != nil {
			return refuse(fsm.CodeConflict, "%s has not caught up with the leader", r.ID)
		}
		return m.configure(m.raft.AddVoter(server.ID, server.Address, r.IfConfig, m.deadline))
	case memberDemote:
		return m.keepingQuorum(ctx, server, false, func() error {
			if err := m.markReplica(ctx, r.ID, true); err != nil {
				return err
			}
			return m.configure(m.raft.DemoteVoter(server.ID, r.IfConfig, m.deadline))
		})
	}
	return refuse(fsm.CodeBadRequest, "operation %d is not known to this node", r.Op)
}

// markReplica logs whether a node must stay a non-voter, and returns when that is applied. Call it before the node
// becomes a non-voter: if this leader dies, the next one may promote the node. The mark means nothing for a voter.
func (m *memberManager) markReplica(ctx context.Context, node string, replica bool) error {
	m.actions.queueControl(fsm.Control{Kind: fsm.ControlReplica, Node: node, Off: !replica})
	marked := func() bool { return m.machine.View().Replica(node) == replica }
	if m.actions.await(ctx, marked) != nil || !marked() {
		return errNotLeader // nothing has changed for the members: the caller asks again
	}
	return nil
}

func refuse(code fsm.Code, format string, args ...any) *fsm.Refusal {
	return &fsm.Refusal{Code: code, Message: fmt.Sprintf(format, args...)}
}

func unknownMember(id string) error {
	return refuse(fsm.CodeNotFound, "no member is called %q", id)
}

// configure waits until raft has committed a configuration.
func (m *memberManager) configure(future raft.IndexFuture) error {
	switch err := future.Error(); {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout):
		return errNotLeader
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrRaftShutdown):
		return &UnknownError{"leadership was lost meanwhile"}
	default: // raft refuses the change for the current configuration
		return refuse(fsm.CodeConflict, "%v", err)
	}
}

// updateMember sets a member's address, and promotes it if s is a voter. Raft refuses an address that another member
// has. If s answers at that address now, the other member gets its server id as a placeholder until it reports its own
// new address. So two members can swap addresses.
func (m *memberManager) updateMember(s raft.Server, r memberRequest) error {
	if err := m.refuseTwin(s, r.PeerAddr); err != nil {
		return err
	}
	if o, taken := memberAt(m.members.configuration().Servers, r.PeerAddr); taken && o.ID != s.ID {
		if !m.memberAnswersAt(s.ID, r.PeerAddr) {
			return refuse(fsm.CodeConflict, "%s is the address of %s", r.PeerAddr, nodeOf(o.ID))
		}
		if err := m.setAddress(o, string(o.ID), r.IfConfig); err != nil {
			return err
		}
		r.IfConfig = 0
	}
	return m.setAddress(s, r.PeerAddr, r.IfConfig)
}

// memberAnswersAt reports whether a member answers at an address.
func (m *memberManager) memberAnswersAt(id raft.ServerID, addr string) bool {
	if id == m.self.ServerID() {
		return addr == m.cfg.PeerAddr
	}
	who, _, err := m.members.probe(m.ctx, addr)
	return err == nil && who.ServerID() == id
}

// setAddress sets a member's address if the configuration index is still ifConfig. Without that condition s may be
// outdated, so it must not give a vote. AddNonvoter leaves a voter its vote.
func (m *memberManager) setAddress(s raft.Server, addr string, ifConfig uint64) error {
	if s.Suffrage == raft.Voter && ifConfig != 0 {
		return m.configure(m.raft.AddVoter(s.ID, raft.ServerAddress(addr), ifConfig, m.deadline))
	}
	return m.configure(m.raft.AddNonvoter(s.ID, raft.ServerAddress(addr), ifConfig, m.deadline))
}

func refuseField(field, message string) error {
	return &fsm.Refusal{Code: fsm.CodeBadRequest, Message: field + ": " + message, Details: fsm.Details{Field: field}}
}

func (m *memberManager) remove(ctx context.Context, server raft.Server, r memberRequest) error {
	return m.keepingQuorum(ctx, server, r.Force, func() error {
		return m.configure(m.raft.RemoveServer(server.ID, r.IfConfig, m.deadline))
	})
}

// transferThenRetry transfers leadership, and has the caller ask the next leader to change this node.
func (m *memberManager) transferThenRetry(ctx context.Context) error {
	if err := m.actions.transfer(ctx, raft.Server{}); err != nil {
		return err
	}
	return errNotLeader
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
	select {
	case m.adding <- struct{}{}:
		defer func() { <-m.adding }()
	default:
		return
	}
	for _, info := range m.machine.View().Nodes() { // only members register
		if _, member := m.members.named(info.ID); !member {
			m.actions.queueControl(fsm.Control{Kind: fsm.ControlForget, Node: info.ID})
		}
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
	view := m.machine.View()
	prev := m.members.configIndex()
	for _, s := range m.members.configuration().Servers {
		addr := m.health.of(s.ID).Report.Addr
		if addr != "" && addr != string(s.Address) && !m.answersAsAdvertised(s.ID, addr) {
			addr = string(s.Address)
		}
		promote := s.Suffrage == raft.Nonvoter && m.stablyCaughtUp(s.ID) && !view.Replica(nodeOf(s.ID))
		if addr == "" || !promote && addr == string(s.Address) {
			continue
		}
		if promote {
			s.Suffrage = raft.Voter
		}
		if err := m.updateMember(s, memberRequest{PeerAddr: addr, IfConfig: prev}); err != nil {
			m.log.Warn("change a member", "member", s.ID, "error", err)
		}
		return
	}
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
