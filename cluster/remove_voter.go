package cluster

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// removeDeadAfter is how many timeouts a voter must be silent before Config.KeepVoters removes it.
const removeDeadAfter = 60

// removeAdvice ends the refusals that a dead member may have caused.
const removeAdvice = "Remove each member that is gone for good with conclave cluster remove NAME"

// keepingQuorum runs a change that removes or demotes a member, if the quorum allows it. Such changes take turns,
// because two at once would each count on the other's voter. The leader leaves a change of itself to its successor.
func (m *memberManager) keepingQuorum(ctx context.Context, server raft.Server, force bool, change func() error) error {
	select {
	case m.removing <- struct{}{}:
		defer func() { <-m.removing }()
	case <-ctx.Done():
		return errNotLeader // nothing has changed, so the caller may ask again
	}
	if now, member := m.members.byID(server.ID); member { // it may have been promoted meanwhile
		server = now
	}
	if err := m.checkQuorumWithout(ctx, server, force); err != nil {
		return err
	}
	if server.ID == m.self.ServerID() {
		return m.transferThenRetry(ctx)
	}
	return change()
}

// checkQuorumWithout returns a refusal if a voter may not be removed, because the remaining current voters would be no
// majority. force overrides this, but the last voter always stays.
//
// In an idle cluster nobody notices a disk that hangs. So the voters also have to write a new entry.
func (m *memberManager) checkQuorumWithout(ctx context.Context, server raft.Server, force bool) error {
	if server.Suffrage != raft.Voter {
		return nil
	}
	left := m.health.all().Without(string(server.ID)).Voters()
	if len(left) == 0 {
		return refuseConflict("quorum", "%s is the last voter", nodeOf(server.ID))
	}
	if force {
		return nil
	}
	proof := m.actions.requestEntry()
	ctx, cancel := context.WithTimeout(ctx, m.timeout*5/4)
	defer cancel()
	err := m.actions.await(ctx, func() bool {
		left = m.health.all().Without(string(server.ID)).Voters()
		return left.HasQuorum(proof)
	})
	if !m.leader.leadsTerm(m.term) {
		return errNotLeader
	}
	if err == nil {
		return nil
	}
	why, advice := "", ""
	for _, v := range left {
		switch {
		case !v.Responds():
			why, advice = why+fmt.Sprintf(". %s does not respond", nameOf(v)), ". "+removeAdvice
		case v.Report.Stopping:
			why += fmt.Sprintf(". %s is stopping", nameOf(v))
		case !v.Current() || v.Match < proof:
			why += fmt.Sprintf(". %s: %s", nameOf(v), cmp.Or(v.Reason, "it has not written the latest log entry"))
		}
	}
	return refuseConflict("quorum", "only %d of the %d voters left would be alive: quorum would be lost%s%s",
		left.Current(proof), len(left), why, advice)
}

// removeReplaced removes one dead voter if there are more voters than Config.KeepVoters.
func (m *memberManager) removeReplaced() {
	if m.cfg.KeepVoters <= 0 {
		return
	}
	config := m.members.configIndex()
	dead, ok := m.health.all().Replaced(m.cfg.KeepVoters, removeDeadAfter*m.timeout)
	server, member := m.members.byID(raft.ServerID(dead.ID))
	if !ok || !member {
		return
	}
	if err := m.remove(m.ctx, server, memberRequest{IfConfig: config}); err != nil {
		m.log.Warn("remove a dead voter", "member", nameOf(dead), "error", err)
		return
	}
	m.log.Warn("removed a dead voter, because another has taken its place",
		"member", nameOf(dead), "silent_for", dead.Quiet.Round(time.Second))
}

// refuseTakenAddress returns a refusal if a member has the address with which another node wants to join.
func (m *memberManager) refuseTakenAddress(addr string) error {
	if o, taken := memberAt(m.members.configuration().Servers, addr); taken {
		return refuse(fsm.CodeConflict, "%s is the address of the member %s. If that one is gone for good: "+
			"conclave cluster remove %[2]s", addr, nodeOf(o.ID))
	}
	return nil
}
