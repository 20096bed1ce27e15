package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/health"
	"conclave/fsm"
)

// removeDeadAfter is how many timeouts a voter must be silent before Config.KeepVoters removes it.
const removeDeadAfter = 60

// removeAdvice ends the refusals that a dead member may have caused.
const removeAdvice = "Remove each member that is gone for good with conclave cluster remove NAME"

// errOwnVote says that a change would take the leader's vote. It leaves that to its successor.
var errOwnVote = errors.New("leadership must be transferred first")

// keepingQuorum prepares a change that removes or demotes a member. commit runs only if the quorum allows it.
//
// In an idle cluster nobody notices a disk that hangs. So the voters also have to write a new entry.
func (m *memberManager) keepingQuorum(ctx context.Context, s raft.Server, force bool, commit commitFunc) commitFunc {
	if s.Suffrage != raft.Voter {
		return commit
	}
	others := func() health.Verdicts { return m.health.all().Without(string(s.ID)).Voters() }
	var proof uint64
	if !force && len(others()) > 0 {
		proof = m.actions.requestEntry()
		ctx, cancel := context.WithTimeout(ctx, m.timeout*5/4)
		defer cancel()
		_ = m.actions.await(ctx, func() bool { return others().HasQuorum(proof) }) // the turn checks it again
	}
	return func(t *turn) error {
		switch left := others(); {
		case len(left) == 0:
			return refuseConflict("quorum", "%s is the last voter", nodeOf(s.ID))
		case !force && !left.HasQuorum(proof):
			return refuseLostQuorum(left, proof)
		case !force && !left.CanServe() && !m.isDead(s.ID): // a dead voter connects nobody
			return refuseConflict("quorum", "the voters left cannot connect to each other: quorum would be lost. "+
				"See conclave cluster status")
		case s.ID == m.self.ServerID():
			return errOwnVote
		}
		return commit(t)
	}
}

// isDead reports whether a member is silent, or its process has ended.
func (m *memberManager) isDead(id raft.ServerID) bool {
	return m.health.of(id).Condition >= health.Silent
}

// refuseLostQuorum explains why the voters that would be left are no majority.
func refuseLostQuorum(left health.Verdicts, proof uint64) error {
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
	err := m.ifTurnIsFree(config, m.keepingQuorum(m.ctx, server, false, func(t *turn) error {
		if now, ok := m.health.all().Replaced(m.cfg.KeepVoters, removeDeadAfter*m.timeout); !ok || now.ID != dead.ID {
			return nil
		}
		if err := t.remove(server); err != nil {
			return err
		}
		m.log.Warn("removed a dead voter, because another has taken its place",
			"member", nameOf(dead), "silent_for", dead.Quiet.Round(time.Second))
		return nil
	}))
	if err != nil {
		m.log.Warn("remove a dead voter", "member", nameOf(dead), "error", err)
	}
}

// refuseTakenAddress returns a refusal if a member of another name has the address with which a node wants to join.
// With Config.KeepVoters a silent member gives it up, because its removal waits for that node.
func (m *memberManager) refuseTakenAddress(name, addr string) error {
	o, taken := memberAt(m.members.configuration().Servers, addr)
	if !taken || nodeOf(o.ID) == name || m.cfg.KeepVoters > 0 && m.isDead(o.ID) {
		return nil
	}
	return refuse(fsm.CodeConflict, "%s is the address of the member %s. If that one is gone for good: "+
		"conclave cluster remove %[2]s", addr, nodeOf(o.ID))
}
