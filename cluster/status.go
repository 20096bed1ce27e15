package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/health"
)

// Status describes the cluster as this node sees it. The members' figures are the leader's if it answers.
type Status struct {
	Cluster     string   `cbor:"1,keyasint"`
	ID          string   `cbor:"2,keyasint"`
	Leader      string   `cbor:"3,keyasint"` // "" when none is known
	Term        uint64   `cbor:"4,keyasint"`
	ConfigIndex uint64   `cbor:"5,keyasint"`
	Applied     uint64   `cbor:"6,keyasint"`
	Commit      uint64   `cbor:"7,keyasint"`
	Rev         uint64   `cbor:"8,keyasint"`
	Members     []Member `cbor:"9,keyasint"`
	Agreed      uint64   `cbor:"10,keyasint"` // latest log index at which this node's state was a majority's
	Differing   uint64   `cbor:"11,keyasint"` // how often this node has seen that replicas' states differ
	// FailureTolerance is how many more voters may fail; nil without a leader.
	FailureTolerance *int `cbor:"12,keyasint,omitempty"`
	// Upgrade is nil if the cluster has the rules of this program. Each node knows it by itself.
	Upgrade *Upgrade `cbor:"-"`
	// AwaitsOperator says that this node is in no cluster, and will neither found nor join one by itself.
	AwaitsOperator bool `cbor:"-"`
	// SilentElections is how often this process has stood for election because the leader was silent.
	SilentElections uint64 `cbor:"-"`
}

// Member is one node of the configuration.
type Member struct {
	ID          string        `cbor:"1,keyasint"` // the node's name
	PeerAddr    string        `cbor:"2,keyasint"`
	HTTPAddr    string        `cbor:"3,keyasint"`
	Voter       bool          `cbor:"4,keyasint"`
	Leader      bool          `cbor:"5,keyasint"`
	Applied     uint64        `cbor:"6,keyasint"`
	Lag         uint64        `cbor:"7,keyasint"` // entries behind the leader
	LastContact time.Duration `cbor:"8,keyasint"`
	Disk        time.Duration `cbor:"9,keyasint"` // how long a write to its disk takes, a moving average
	Version     string        `cbor:"10,keyasint"`
	Healthy     bool          `cbor:"11,keyasint"`
	// Reach says how the node that answers reaches this one: one of the constants. ReachError has the details.
	Reach      string `cbor:"12,keyasint,omitempty"`
	ReachError string `cbor:"13,keyasint,omitempty"`
	// SafeToStop says that the others go on if this member alone is stopped now; nil without a leader. See
	// health.Verdicts.CanStop.
	SafeToStop *bool `cbor:"14,keyasint,omitempty"`
	// Newcomer is the peer address of a node of the same name that waits to replace this member.
	Newcomer string `cbor:"20,keyasint,omitempty"`
	// Late is how late its timers fire: see SlowAbove.
	Late time.Duration `cbor:"21,keyasint,omitempty"`
	// Stopping says that it has been told to stop, and still serves.
	Stopping bool `cbor:"22,keyasint,omitempty"`
	// CannotDial names the voters that it cannot connect to although both run, with commas between them.
	CannotDial string `cbor:"23,keyasint,omitempty"`
	// Differs names its Settings that no majority shares, with commas between them. Each node knows this itself.
	Differs string `cbor:"-"`
	// Warnings, Advice and LastBackup are those of its Settings, as it last told them to this node.
	Warnings   string `cbor:"-"`
	Advice     string `cbor:"-"`
	LastBackup int64  `cbor:"-"`
}

// Status returns the cluster's status. It asks the leader for the members' figures, and then each member whether it
// answers, for at most one timeout each.
func (n *Node) Status(ctx context.Context) Status {
	s := n.OwnStatus()
	var theirs Status
	var known bool
	if n.link.isCutOff() {
		theirs, known = n.link.statusThroughOthers(ctx)
	} else if s.Leader != "" {
		var err error
		theirs, err = n.leaderStatus(ctx)
		known = err == nil
	}
	if known {
		s.Members, s.Leader, s.Term = theirs.Members, theirs.Leader, max(s.Term, theirs.Term)
		s.ConfigIndex, s.FailureTolerance = theirs.ConfigIndex, theirs.FailureTolerance
	}
	n.settings.addTo(s.Members)
	n.addReach(ctx, s.Members)
	s.markLost()
	return s
}

// leaderStatus asks the leader for its status, for at most one timeout.
func (n *Node) leaderStatus(ctx context.Context) (s Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, n.env.timeout)
	defer cancel()
	err = n.link.askLeader(ctx, methodStatus, struct{}{}, &s, func(l *leadership) error {
		s = l.status(n.statusWithoutVerdicts())
		return nil
	})
	return s, err
}

// OwnStatus returns what the node knows without asking others. Of the members' figures it has only its own, unless it
// leads.
func (n *Node) OwnStatus() Status {
	if l := n.leader.leads(); l != nil {
		return l.status(n.statusWithoutVerdicts())
	}
	return n.statusWithoutVerdicts()
}

func (n *Node) statusWithoutVerdicts() Status {
	view := n.machine.View()
	leader := n.leader.id()
	s := Status{
		Cluster: view.Cluster(), ID: n.env.self.Node, Leader: nodeOf(leader),
		Term: n.raft.CurrentTerm(), ConfigIndex: n.members.configIndex(),
		Applied: view.Index(), Commit: n.raft.CommitIndex(), Rev: view.Rev(), Upgrade: n.upgrader.pending(),
	}
	s.Agreed, s.Differing = n.divergence.counts()
	s.SilentElections = n.failover.SilentElections()
	for _, server := range n.members.configuration().Servers {
		m := Member{
			ID: nodeOf(server.ID), PeerAddr: string(server.Address),
			Voter: server.Suffrage == raft.Voter, Leader: server.ID == leader,
		}
		if info, ok := view.Node(m.ID); ok {
			m.HTTPAddr, m.Version = info.HTTPAddr, info.Version
		}
		if server.ID == n.env.self.ServerID() {
			m.Applied, m.Disk, m.Healthy = view.Index(), n.raft.DiskLatency(), leader != ""
			own := n.vitals.report()
			m.Late, m.Stopping = own.Late, own.Stopping
		}
		s.Members = append(s.Members, m)
	}
	n.settings.addTo(s.Members)
	s.AwaitsOperator = len(s.Members) == 0 && n.cfg.BootstrapExpect == 0 && len(n.cfg.Join) == 0
	return s
}

// status adds the members' verdicts to the node's own status. While a change of membership is under way, no member is
// safe to stop.
func (l *leadership) status(s Status) Status {
	all := l.health.all()
	if !slices.EqualFunc(s.Members, all, func(m Member, v health.Verdict) bool { return m.ID == nameOf(v) }) {
		return s // the configuration has changed in between
	}
	s.FailureTolerance = new(all.Tolerance())
	settled := l.raft.CommitIndex() >= l.members.configIndex()
	for i, v := range all {
		m, r := &s.Members[i], v.Report
		m.Applied, m.Disk, m.Late, m.Stopping = r.Applied, r.Disk, r.Late, r.Stopping
		m.Healthy, m.ReachError, m.Lag, m.LastContact = v.Healthy(), v.Reason, v.Lag, v.Quiet
		m.SafeToStop, m.Newcomer = new(settled && all.CanStop(v.ID)), l.manager.waitingFor(raft.ServerID(v.ID))
		m.CannotDial = strings.Join(namesOf(v.CannotDial), ",")
		switch {
		case !v.Responds():
			m.Lag = s.Applied - min(s.Applied, m.Applied) // its last report is too old
		case v.Condition == health.Misplaced:
			m.Reach, m.ReachError = ReachError, m.ID+" "+v.Reason
		case v.Condition == health.StaysBehind:
			m.Reach = ReachCatchingUp
		case !v.Healthy():
			m.Reach = ReachError
		}
	}
	return s
}

// WhyNotReady returns the reasons why the node does not serve, none if it does.
func (n *Node) WhyNotReady() []string {
	var reasons []string
	if n.env.isClosing() {
		reasons = append(reasons, "the node is closing")
	}
	if n.membership.removed.Load() {
		reasons = append(reasons, "the node is not a member of the cluster")
	}
	if why := n.settings.whyExposed(); why != "" {
		reasons = append(reasons, why)
	} else if !n.progress.caughtUp.Load() {
		reasons = append(reasons, "the node has not yet caught up with a leader")
		if why := n.members.whyUnresolved(n.leader.id()); why != "" {
			reasons = append(reasons, why)
		}
		if why := n.joiner.outside.Load(); why != nil && n.machine.View().Cluster() == "" {
			reasons = append(reasons, "not in a cluster yet: "+*why)
		}
	} else if n.awaitsPromotion() {
		reasons = append(reasons, "the node has joined, but does not vote yet")
	}
	if old := n.upgrader.blockingMembers(); len(old) > 0 {
		reasons = append(reasons, blockedBy(old))
	} else if n.progress.caughtUp.Load() && !n.upgrader.takesWrites() {
		reasons = append(reasons, "the cluster is leaving rules that are too old for writes")
	}
	cutOff := n.link.isCutOff()
	if cutOff {
		reason := "the node cannot reach the leader, which still serves: check the network between them"
		if why := n.link.reason(); why != "" {
			reason = "the node leaves its clients to the others: " + why
		}
		reasons = append(reasons, reason)
	}
	if !n.leader.missingSince().IsZero() && !cutOff {
		reason := "no leader is known"
		if why := n.joiner.leaderless.Load(); why != nil {
			reason += ": " + *why
		}
		reasons = append(reasons, reason)
	}
	return reasons
}

// isReady reports whether the node takes clients, as far as its process knows.
func (n *Node) isReady() bool {
	return len(n.WhyNotReady()) == 0 && (n.cfg.NotReady == nil || len(n.cfg.NotReady()) == 0)
}

// awaitsPromotion reports whether the node is to become a voter. It could serve clients already, but whoever waits for
// it to be ready may then stop the next node, and lose the quorum.
func (n *Node) awaitsPromotion() bool {
	self := n.env.self
	return !n.members.isVoter(string(self.ServerID())) && !n.machine.View().Replica(self.Node) &&
		!n.membership.removed.Load()
}
