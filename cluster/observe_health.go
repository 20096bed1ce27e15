package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/cluster/internal/health"
	"conclave/fsm"
)

// SlowAbove is the lateness of its timers above which a machine counts as slow.
const SlowAbove = health.SlowAbove

// deadAfter is how many timeouts after its last heartbeat a node counts as dead. Its peers are detached then. A new
// leader waits that long for the first heartbeat of each node.
const deadAfter = health.DeadAfter

// vitals collects the observations that package health judges, and acts on the verdict of a sick leader.
type vitals struct {
	*env
	machine *fsm.Machine
	raft    *consensus.Raft
	members *memberList
	leader  *leaderWatch
	isReady func() bool // Node.isReady, which calls report

	linkHealth *health.Link // shared with leaderLink, which announces a change at its next check

	stopping atomic.Bool // see Node.WillStop
	lateness health.Lateness
	sickness health.Sickness

	mu      sync.Mutex
	term    uint64 // the latest in which this node has led
	tracker *health.Tracker
}

// measureLateness runs until the node closes.
func (v *vitals) measureLateness() {
	ticker := time.NewTicker(health.LateInterval)
	defer ticker.Stop()
	for {
		select {
		case due := <-ticker.C:
			v.lateness.Add(time.Since(due))
		case <-v.done:
			return
		}
	}
}

func (v *vitals) report() health.Report {
	late, asLeader := v.lateness.Get(time.Now())
	r := health.Report{
		Addr: v.cfg.PeerAddr, Applied: v.machine.View().Index(), Stopping: v.stopping.Load(),
		Disk: v.raft.DiskLatency(), Late: late, LateAsLeader: asLeader, Overloaded: v.gate.Starved(time.Now()),
	}
	r.Typical, r.Pending, r.Idle = v.raft.DiskTimes()
	r.Last, r.SlowFor = v.raft.LastDiskWrite(), v.raft.DiskSlowFor()
	r.Dials = v.members.dials.Report(time.Now(), v.members.isVoter)
	return v.linkHealth.Complete(v.leader.contact(), r)
}

// termHealth is the health of the members during one term in which this node leads. Unlike a leadership, it exists
// before the term's barrier is applied, because a sick leader may never get that far.
type termHealth struct {
	*health.Tracker
	vitals *vitals
	term   uint64
}

// healthOfTerm returns the health of the current term; false if this node does not lead.
func (v *vitals) healthOfTerm() (termHealth, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	term := v.raft.CurrentTerm()
	if !v.leader.leadsTerm(term) {
		return termHealth{}, false
	}
	if v.term != term {
		v.term = term
		v.tracker = health.NewTracker(time.Now(), string(v.self.ServerID()), v.machine.View().Index(), v.timeout)
	}
	return termHealth{v.tracker, v, term}, true
}

// all returns the verdicts of the members of the latest configuration.
func (h termHealth) all() health.Verdicts {
	r := h.vitals.raft
	o := health.Observation{Own: h.vitals.report(), Last: r.LastIndex(), Commit: r.CommitIndex()}
	o.Own.Unready = !h.vitals.isReady()
	for _, s := range h.vitals.members.configuration().Servers {
		m := health.Member{ID: string(s.ID), Voter: s.Suffrage == raft.Voter}
		if s.ID == h.vitals.self.ServerID() {
			m.Match, m.Reachable = r.DurableIndex(), true
		} else {
			m.Match, m.Reachable, m.Restoring = r.Match(s.ID, h.term), r.Reaches(s.ID), r.SendsSnapshot(s.ID)
		}
		o.Members = append(o.Members, m)
	}
	all := h.Judge(time.Now(), o)
	h.vitals.linkHealth.ShareLoad(all.Of(string(h.vitals.self.ServerID())).SharesLoad) // in case it is deposed
	return all
}

func (h termHealth) of(id raft.ServerID) health.Verdict { return h.all().Of(string(id)) }

// nameOf returns the node name of a verdict's member.
func nameOf(v health.Verdict) string { return nodeOf(raft.ServerID(v.ID)) }

// namesOf returns the node names in some server ids.
func namesOf(ids []string) (names []string) {
	for _, id := range ids {
		names = append(names, nodeOf(raft.ServerID(id)))
	}
	return names
}
