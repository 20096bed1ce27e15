package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// Which nodes may join, and under which name. prepareAddition makes these checks on the leader.
//
// A name belongs to one node. If an operator gives two machines the same name, they must not replace each other
// whenever one of them restarts. So when a node wants to join under the name of a member, but with another data
// folder, the leader looks who answers at the member's address:
//
//   - The member answers. The newcomer is refused for good, and ends.
//   - The newcomer answers. It is the same machine with an empty disk: the member's process would still hold that
//     port. The newcomer replaces the member at once. Exception: the member has moved, and another machine has its
//     old address now. The leader knows this by the member's heartbeats.
//   - Nobody answers, or another node. The newcomer waits until the member has been silent for replaceAfter
//     timeouts, or until an operator decides.
//
// Only the leader remembers how long a member has been silent, and a new leader counts from the beginning of its
// term. So a change of leader makes the wait longer, never shorter.

// replaceAfter is how many timeouts a member must be silent before a newcomer replaces it without an operator. A
// machine restarts in less.
const replaceAfter = 120

// The reasons in the details of a conflict why a newcomer does not get a member's name.
const (
	reasonTaken  = "taken"  // another node of that name answers
	reasonSilent = "silent" // the member does not answer, but may come back
)

// forgetNewcomerAfter is for how many timeouts a newcomer that does not ask again is remembered.
const forgetNewcomerAfter = 10

// newcomer is a node that has asked to replace a member.
type newcomer struct {
	id                    raft.ServerID
	addr                  string
	firstAsked, lastAsked time.Time
}

// applicant is a node that is to be added, as its probe has found it.
type applicant struct {
	Identity
	addr string // where it has responded
	says probeAnswer
}

// prepareAddition prepares adding a node as a non-voter. old is the member that has its name, or the zero Server.
func (m *memberManager) prepareAddition(ctx context.Context, old raft.Server, r memberRequest) commitFunc {
	a, err := m.probeApplicant(ctx, r)
	if err != nil {
		return failWith(err)
	}
	r.PeerAddr = a.addr
	switch old.ID {
	case "":
		return func(t *turn) error {
			if err := m.refuseTakenAddress(a.Node, a.addr); err != nil {
				return err
			}
			resumes := r.Replace || r.Asker != "" // these may continue a replacement that was interrupted
			return a.admit(ctx, t, r.Replica || a.says.Replica || resumes && m.machine.View().Replica(a.successorMark()))
		}
	case a.ServerID():
		return m.prepareRepeat(ctx, old, a, r)
	}
	return m.prepareReplacement(ctx, old, a, r)
}

// probeApplicant checks that a node answers at r.PeerAddr under the name r.ID, and belongs to no other cluster.
func (m *memberManager) probeApplicant(ctx context.Context, r memberRequest) (*applicant, error) {
	if r.ID == "" || strings.Contains(r.ID, ".") {
		return nil, refuseField("id", "a node id has 1 to 64 characters and no dot")
	}
	if r.PeerAddr == "" && r.Replace {
		addr, err := m.newcomerAddress(r.ID)
		if err != nil {
			return nil, err
		}
		r.PeerAddr = addr
	}
	if r.PeerAddr == "" {
		return nil, refuseField("peer_addr", "the address of the node's peer port is missing")
	}
	if r.Asker == string(m.self.ServerID()) && r.PeerAddr != m.cfg.PeerAddr {
		return nil, refuseConflict(reasonTaken, "%s", twinReason(r.ID, m.cfg.PeerAddr))
	}
	// The refusal must be in time for a follower that has passed the request on, and waits for two timeouts.
	probe, cancel := context.WithTimeout(ctx, m.timeout*3/2)
	defer cancel()
	who, data, err := m.channel.Dial(probe, r.PeerAddr, methodProbe, encode(struct{}{}))
	if err != nil && !isHostPort(r.PeerAddr) {
		return nil, refuseField("peer_addr",
			fmt.Sprintf("must be HOST:PORT without a scheme, such as n4.internal:7500, not %q", r.PeerAddr))
	}
	if err != nil {
		// It may start later, so the caller can ask again.
		return nil, refuse(fsm.CodeUnavailable, "no node responds at %s yet: %v", r.PeerAddr, err)
	}
	var found probeAnswer
	if err := decode(data, &found); err != nil {
		return nil, refuseField("peer_addr", "no node of this version responds at this address")
	}
	switch {
	case who.Node != r.ID:
		return nil, refuseField("peer_addr", fmt.Sprintf("the node at this address is called %s, not %s", who.Node, r.ID))
	case found.isOther(m.machine.View().Cluster()):
		return nil, refuseField("peer_addr", fmt.Sprintf("%s has the data directory of another cluster (%s): rename it",
			who.Node, cmp.Or(found.Cluster, found.Logged)))
	case slices.Contains(m.machine.View().Former(), string(who.ServerID())):
		return nil, refuseField("peer_addr", fmt.Sprintf(
			"%s has the data of the cluster that this one has taken the place of: rename its directory", who.Node))
	case r.Asker != "" && who.ServerID() != raft.ServerID(r.Asker): // the nodes have copies of one configuration
		return nil, refuseConflict(reasonTaken, "another node called %s, with another data directory, responds at %s: "+
			"give one of them another --id and another --peer-advertise", r.ID, r.PeerAddr)
	}
	return &applicant{who, r.PeerAddr, found}, nil
}

func isHostPort(addr string) bool {
	host, port, _ := net.SplitHostPort(addr)
	number, err := strconv.ParseUint(port, 10, 16)
	return err == nil && number > 0 && host != "" && !strings.ContainsAny(host, "/@ \t\n")
}

// successorMark is the name under which the node is marked as a replica while it replaces a member. That takes two
// commits, and if the leader fails between them, the next one forgets the mark of the removed member's name.
func (a *applicant) successorMark() string { return string(a.ServerID()) }

// admit adds the node as a non-voter.
func (a *applicant) admit(ctx context.Context, t *turn, replica bool) error {
	if err := t.markReplica(ctx, a.Node, replica); err != nil {
		return err
	}
	err := t.put(raft.Server{ID: a.ServerID(), Address: raft.ServerAddress(a.addr), Suffrage: raft.Nonvoter})
	if err == nil && t.m.machine.View().Replica(a.successorMark()) {
		_ = t.markReplica(ctx, a.successorMark(), false) // the node was added, and the mark means nothing for a member
	}
	return err
}

// prepareRepeat prepares adding a node that is a member already. It keeps its role, and gets a new address if it has
// moved.
func (m *memberManager) prepareRepeat(ctx context.Context, old raft.Server, a *applicant, r memberRequest) commitFunc {
	if a.addr != string(old.Address) && !m.isAlias(ctx, old, a) {
		if err := m.refuseTwin(old, a.addr); err != nil {
			return failWith(err)
		}
		old.Address = raft.ServerAddress(a.addr)
		return func(t *turn) error { return t.put(old) }
	}
	return func(*turn) error {
		// It succeeds if the same request could have given the member its role.
		if replica := m.isReplica(old); r.Asker != "" || r.Replica == replica || replica && (r.Replace || a.says.Replica) {
			return nil
		}
		return refuse(fsm.CodeConflict, "%s is a member already: promote or demote it", r.ID)
	}
}

// isAlias reports whether the applicant's address is only another name for the member's: one process responds at both,
// and does not advertise the new one.
func (m *memberManager) isAlias(ctx context.Context, member raft.Server, a *applicant) bool {
	if a.says.Addr == a.addr || a.says.Process == 0 {
		return false
	}
	_, listed, err := m.members.probe(ctx, string(member.Address))
	return err == nil && listed.Process == a.says.Process
}

// prepareReplacement prepares adding a node that has the name of the member old, and another data folder. It cannot
// take over the member's server id: it would vote without the member's log.
func (m *memberManager) prepareReplacement(
	ctx context.Context, old raft.Server, a *applicant, r memberRequest,
) commitFunc {
	addr := cmp.Or(m.health.of(old.ID).Report.Addr, string(old.Address))
	at := m.self
	if old.ID != m.self.ServerID() {
		at, _, _ = m.members.probe(ctx, addr) // the zero Identity if nobody answers
	}
	if err := m.refuseReplacement(old, addr, at, a.Identity, r); err != nil {
		return failWith(err)
	}
	return m.keepingQuorum(ctx, old, false, func(t *turn) error {
		err := cmp.Or(m.refuseReplacement(old, addr, at, a.Identity, r), m.refuseTakenAddress(a.Node, a.addr))
		if err != nil {
			return err
		}
		m.log.Warn("replace a member by a node of the same name", "member", old.ID, "at", addr, "not_heard_since",
			formatTime(m.health.of(old.ID).Heard), "by", a.ServerID(), "by_at", a.addr, "operator", r.Replace)
		replica := r.Replica || m.isReplica(old) || a.says.Replica && !r.Replace
		if err := t.markReplica(ctx, a.successorMark(), replica); err != nil {
			return err
		}
		if err := t.remove(old); err != nil {
			return err
		}
		return a.admit(ctx, t, replica)
	})
}

// refuseReplacement returns a refusal unless newcomer may replace the member old. at has responded at addr, which is
// the member's address.
func (m *memberManager) refuseReplacement(old raft.Server, addr string, at, newcomer Identity, r memberRequest) error {
	verdict := m.health.of(old.ID)
	since, first := verdict.Heard, time.Now()
	if r.Asker != "" {
		first = m.recordNewcomer(newcomer.ServerID(), r.PeerAddr)
	}
	until := since.Add(replaceAfter * m.timeout)
	switch {
	case at.ServerID() == old.ID:
		return refuseConflict(reasonTaken, "%s is a member already and responds at %s, "+
			"with another data directory than the node at %s: give that one another --id, or remove the member first",
			r.ID, addr, r.PeerAddr)
	case r.Replace:
	case verdict.Responds(), time.Since(m.start) < deadAfter*m.timeout: // this leader is too new to know
		return refuseConflict(reasonSilent, "%s is a member already and may still run, "+
			"with another data directory than the node at %s: try again", r.ID, r.PeerAddr)
	case at == newcomer && since.Before(first.Add(m.timeout)): // a later heartbeat would mean that old has moved
	case time.Now().Before(until):
		next := fmt.Sprintf("the node at %s replaces it at %s, or at once", r.PeerAddr, formatTime(until))
		if r.Asker == "" {
			next = "replace it"
		}
		return refuseConflict(reasonSilent, "%s is a member already, at %s with another data directory, "+
			"and has been silent since %s: %s with conclave cluster join --replace %s %s",
			r.ID, addr, formatTime(since), next, r.ID, r.PeerAddr)
	}
	return nil
}

func refuseConflict(reason, format string, args ...any) error {
	refusal := refuse(fsm.CodeConflict, format, args...)
	refusal.Details.Reason = reason
	return refusal
}

// formatTime formats a time for people, in whole seconds. The same reason gives the same text each time, so that it
// is logged once.
func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

// recordNewcomer remembers that a newcomer has asked, and returns when it first did. It forgets newcomers that no
// longer ask.
func (m *memberManager) recordNewcomer(id raft.ServerID, addr string) (first time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.newcomers = slices.DeleteFunc(m.newcomers, func(o newcomer) bool {
		return now.Sub(o.lastAsked) > forgetNewcomerAfter*m.timeout
	})
	for i := range m.newcomers {
		if o := &m.newcomers[i]; o.id == id && o.addr == addr {
			o.lastAsked = now
			return o.firstAsked
		}
	}
	m.newcomers = append(m.newcomers, newcomer{id, addr, now, now})
	return now
}

// newcomerAddress returns the address of the only newcomer that wants to replace the member with that name.
func (m *memberManager) newcomerAddress(name string) (string, error) {
	m.mu.Lock()
	var addrs []string
	for _, w := range m.newcomers {
		if nodeOf(w.id) == name && time.Since(w.lastAsked) <= forgetNewcomerAfter*m.timeout {
			addrs = append(addrs, w.addr)
		}
	}
	m.mu.Unlock()
	switch {
	case len(addrs) == 1:
		return addrs[0], nil
	case len(addrs) > 1:
		return "", refuseField("peer_addr", fmt.Sprintf(
			"several nodes called %s want to join, at %s: give the address of one", name, strings.Join(addrs, " and ")))
	case time.Since(m.start) < 2*m.timeout:
		return "", errNotLeader // this leader is too new to know: the caller asks again
	}
	return "", refuseField("peer_addr",
		fmt.Sprintf(
			"no node called %s waits to replace that member: give the address of the new node", name))
}

// waitingFor returns the address of a newcomer that waits for a member's place, "" if none does.
func (m *memberManager) waitingFor(member raft.ServerID) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, w := range m.newcomers {
		if w.id != member && nodeOf(w.id) == nodeOf(member) && time.Since(w.lastAsked) <= forgetNewcomerAfter*m.timeout {
			return w.addr
		}
	}
	return ""
}
