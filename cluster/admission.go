package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// Which nodes may join, and under which name. admit makes these checks on the leader.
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

// admit adds a node as non-voter. The node must answer at r.PeerAddr under the name r.ID, and must not belong to
// another cluster. If a member has that name, replaceMember decides.
func (m *memberManager) admit(ctx context.Context, r memberRequest) error {
	if r.ID == "" || strings.Contains(r.ID, ".") {
		return refuseField("id", "a node id has 1 to 64 characters and no dot")
	}
	if r.PeerAddr == "" && r.Replace {
		addr, err := m.newcomerAddress(r.ID)
		if err != nil {
			return err
		}
		r.PeerAddr = addr
	}
	if r.PeerAddr == "" {
		return refuseField("peer_addr", "the address of the node's peer port is missing")
	}
	if r.Asker == string(m.self.ServerID()) && r.PeerAddr != m.cfg.PeerAddr {
		return refuseConflict(reasonTaken, "%s", twinReason(r.ID, m.cfg.PeerAddr))
	}
	// The refusal must be in time for a follower that has passed the request on, and waits for two timeouts.
	probe, cancel := context.WithTimeout(ctx, m.timeout*3/2)
	defer cancel()
	who, data, err := m.channel.Dial(probe, r.PeerAddr, methodProbe, encode(struct{}{}))
	if err != nil {
		// It may start later, so the caller can ask again.
		return refuse(fsm.CodeUnavailable, "no node responds at %s yet: %v", r.PeerAddr, err)
	}
	var found probeAnswer
	if err := decode(data, &found); err != nil {
		return refuseField("peer_addr", "no node of this version responds at this address")
	}
	switch {
	case who.Node != r.ID:
		return refuseField("peer_addr", fmt.Sprintf("the node at this address is called %s, not %s", who.Node, r.ID))
	case found.isOther(m.machine.View().Cluster()):
		return refuseField("peer_addr", fmt.Sprintf("%s has the data directory of another cluster (%s): rename it",
			who.Node, cmp.Or(found.Cluster, found.Logged)))
	case slices.Contains(m.machine.View().Former(), string(who.ServerID())):
		return refuseField("peer_addr", fmt.Sprintf(
			"%s has the data of the cluster that this one has taken the place of: rename its directory", who.Node))
	case r.Asker != "" && who.ServerID() != raft.ServerID(r.Asker): // the nodes have copies of one configuration
		return refuseConflict(reasonTaken, "another node called %s, with another data directory, responds at %s: "+
			"give one of them another --id and another --peer-advertise", r.ID, r.PeerAddr)
	}
	if old, ok := m.members.named(r.ID); ok {
		if old.ID == who.ServerID() && string(old.Address) == r.PeerAddr {
			if r.Replica != (old.Suffrage == raft.Nonvoter && m.machine.View().Replica(r.ID)) {
				return refuse(fsm.CodeConflict, "%s is a member already: promote or demote it", r.ID)
			}
			return nil // the request came twice
		}
		if old.ID == who.ServerID() { // it has moved: change its address, do not remove and add it
			return m.updateMember(old, r)
		}
		if err := m.replaceMember(ctx, old, who, r); err != nil {
			return err
		}
		r.IfConfig = 0 // the removal has checked it, and changed the configuration
	}
	if err := m.refuseTakenAddress(r.PeerAddr); err != nil {
		return err
	}
	select {
	case m.adding <- struct{}{}:
		defer func() { <-m.adding }()
	case <-ctx.Done():
		return errNotLeader // the caller asks again
	}
	if err := m.markReplica(ctx, r.ID, r.Replica); err != nil {
		return err
	}
	return m.configure(m.raft.AddNonvoter(who.ServerID(), raft.ServerAddress(r.PeerAddr), r.IfConfig, m.deadline))
}

// replaceMember removes the member old if the node newcomer, which has the same name and another data folder, may
// replace it. newcomer answers at r.PeerAddr. It cannot take over the member's server id: it would vote without the
// member's log.
func (m *memberManager) replaceMember(ctx context.Context, old raft.Server, newcomer Identity, r memberRequest) error {
	addr := cmp.Or(m.health.of(old.ID).Report.Addr, string(old.Address))
	at := m.self
	if old.ID != m.self.ServerID() {
		at, _, _ = m.members.probe(ctx, addr) // the zero Identity if nobody answers
	}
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
	return m.keepingQuorum(ctx, old, false, func() error {
		m.log.Warn("replace a member by a node of the same name", "member", old.ID, "at", addr,
			"not_heard_since", formatTime(since), "by", newcomer.ServerID(), "by_at", r.PeerAddr, "operator", r.Replace)
		return m.configure(m.raft.RemoveServer(old.ID, r.IfConfig, m.deadline))
	})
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
