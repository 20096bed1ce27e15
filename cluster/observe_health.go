package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/health"
	"conclave/fsm"
)

// SlowAbove is the lateness of its timers above which a machine counts as slow.
const SlowAbove = health.SlowAbove

// deadAfter is how many timeouts after its last heartbeat a node counts as dead. Its peers are detached then. A new
// leader waits that long for the first heartbeat of each node.
const deadAfter = health.DeadAfter

// vitals collects the observations that package health judges. It decides nothing itself.
type vitals struct {
	n        *Node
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
		case <-v.n.done:
			return
		}
	}
}

// watchesProgress is false if a test has this node play a release that only watched heartbeats: see Config.Rules.
func (v *vitals) watchesProgress() bool { return v.n.cfg.Rules > fsm.FifthRules }

func (v *vitals) report() health.Report {
	n := v.n
	late, asLeader := v.lateness.Get(time.Now())
	r := health.Report{
		Addr: n.cfg.PeerAddr, Applied: n.machine.View().Index(), Stopping: n.stopping.Load(),
		Disk: n.raft.DiskLatency(), Late: late, LateAsLeader: &asLeader,
	}
	r.Typical, r.Pending, r.Idle = n.raft.DiskTimes()
	r.Last, r.SlowFor = n.raft.LastDiskWrite(), new(n.raft.DiskSlowFor())
	return n.link.Complete(v.contact(), r)
}

func (v *vitals) contact() health.Contact {
	n := v.n
	id := n.leaderID()
	leads := id == n.self.ServerID()
	c := health.Contact{Now: time.Now(), Follows: id != "" && !leads, Heard: n.raft.Heard()}
	if since := n.leaderSince.Load(); since != nil {
		c.Since = *since
	}
	// While raft waits for the disk, it does not notice the requests of a successor.
	c.Leads = leads && (!c.Heard.After(c.Since) || c.Now.Sub(c.Heard) > n.timeout/2)
	return c
}

// termHealth is the health of the members during one term in which this node leads. Unlike a leadership, it exists
// before the term's barrier is applied, because a sick leader may never get that far.
type termHealth struct {
	*health.Tracker
	n    *Node
	term uint64
}

// leading returns the health of the current term; false if this node does not lead.
func (v *vitals) leading() (termHealth, bool) {
	n := v.n
	v.mu.Lock()
	defer v.mu.Unlock()
	term := n.raft.CurrentTerm()
	if !n.leadsTerm(term) {
		return termHealth{}, false
	}
	if v.term != term {
		v.term = term
		v.tracker = health.NewTracker(time.Now(), string(n.self.ServerID()), n.machine.View().Index(), n.timeout)
	}
	return termHealth{v.tracker, n, term}, true
}

// all returns the verdicts of the members of the latest configuration.
func (h termHealth) all() health.Verdicts {
	r := h.n.raft
	o := health.Observation{Own: h.n.vitals.report(), Last: r.LastIndex(), Commit: r.CommitIndex()}
	for _, s := range h.n.configuration().Servers {
		m := health.Member{ID: string(s.ID), Voter: s.Suffrage == raft.Voter}
		if s.ID == h.n.self.ServerID() {
			m.Match, m.Reachable = r.DurableIndex(), true
		} else {
			m.Match, m.Reachable, m.Restoring = r.Match(s.ID, h.term), r.Reaches(s.ID), r.SendsSnapshot(s.ID)
		}
		o.Members = append(o.Members, m)
	}
	return h.Judge(time.Now(), o)
}

func (h termHealth) of(id raft.ServerID) health.Verdict { return h.all().Of(string(id)) }

// nameOf returns the node name of a verdict's member.
func nameOf(v health.Verdict) string { return nodeOf(raft.ServerID(v.ID)) }
