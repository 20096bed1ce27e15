package health

import (
	"fmt"
	"sync"
	"time"
)

// Member is what the leader's Raft knows of a member of the configuration.
type Member struct {
	ID        string
	Voter     bool
	Match     uint64 // it has the leader's log on its disk up to this index
	Reachable bool   // it has responded to Raft's latest heartbeat
	Restoring bool   // it is being sent a snapshot
}

// Observation is what the leader knows at one moment, apart from the reports of the others.
type Observation struct {
	Own          Report
	Last, Commit uint64 // of its log
	Members      []Member
}

// Tracker holds what a leader has observed during one term. It is safe for concurrent use.
type Tracker struct {
	self    string
	timeout time.Duration
	start   time.Time

	mu       sync.Mutex
	records  map[string]record
	broken   map[link]bool // see judgeLinks
	applied  []progress    // of the leader during the last timeout, the oldest first
	sent     uint64        // a sum that grows while replication advances
	sentTime time.Time     // when that last changed, or nothing was waiting for a commit
}

// record is what is known of another member.
type record struct {
	report      Report
	at          time.Time // zero if it has not reported
	steadySince time.Time // of its first report after a gap
	listed      time.Time // when it was first judged
	advanced    time.Time // of its latest report that showed progress
	caughtUp    bool      // one of its reports was not behind
	lag         uint64
	behindSince time.Time // zero unless its latest report was a timeout behind
	served      time.Time // of its latest report that did not say that it had stepped aside, or of its first
	ended       bool
	notAt       string // an address at which it has not responded
}

// progress says that the leader had applied an entry at a time.
type progress struct {
	at    time.Time
	index uint64
}

// NewTracker returns the tracker of the leader self, which has applied the log up to an index.
func NewTracker(now time.Time, self string, applied uint64, timeout time.Duration) *Tracker {
	return &Tracker{
		self: self, timeout: timeout, start: now, records: map[string]record{}, broken: map[link]bool{}, sentTime: now,
		applied: []progress{{now.Add(-timeout), applied}}, // the entries of earlier leaders count as old
	}
}

// Hear records a member's report. own is the index that the leader has applied.
func (t *Tracker) Hear(now time.Time, id string, r Report, own uint64) {
	t.update(id, func(m *record) {
		if m.at.IsZero() || r.Applied > m.report.Applied {
			m.advanced = now
		}
		if m.ended || now.Sub(m.at) > t.timeout*3/2 { // it reports twice in each timeout
			m.steadySince = now
		}
		m.report, m.at, m.lag, m.ended = r, now, own-min(own, r.Applied), false
		if m.served.IsZero() || !r.Aside && !r.LosesPackets {
			m.served = now
		}
		switch {
		case r.Applied >= t.overdue(now, own):
			m.behindSince, m.caughtUp = time.Time{}, true
		case m.behindSince.IsZero():
			m.behindSince = now
		}
	})
}

// End records that a member's process has ended.
func (t *Tracker) End(id string) {
	t.update(id, func(m *record) { m.ended, m.behindSince = true, time.Time{} })
}

// NotAt records that a member does not respond at an address. "" withdraws that.
func (t *Tracker) NotAt(id, addr string) { t.update(id, func(m *record) { m.notAt = addr }) }

func (t *Tracker) update(id string, change func(*record)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.records[id]
	change(&m)
	t.records[id] = m
}

// overdue notes that the leader has applied own, and returns what it had applied a timeout ago.
func (t *Tracker) overdue(now time.Time, own uint64) uint64 {
	if t.applied[len(t.applied)-1].index < own {
		t.applied = append(t.applied, progress{now, own})
	}
	for len(t.applied) > 1 && now.Sub(t.applied[1].at) >= t.timeout {
		t.applied = t.applied[1:]
	}
	return t.applied[0].index
}

// Judge returns the verdicts of all members, in their order. Call it several times in each timeout.
func (t *Tracker) Judge(now time.Time, o Observation) Verdicts {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.overdue(now, o.Own.Applied)
	t.records[t.self] = record{report: o.Own, at: now, steadySince: t.start}
	all := make(Verdicts, len(o.Members))
	for i, m := range o.Members {
		all[i] = t.judgeAlone(now, m)
	}
	stalled := t.stalledFor(now, o) > stalledAfter*t.timeout
	for i := range all {
		switch v := &all[i]; {
		case v.Condition > StaysBehind:
		case v.ID == t.self && stalled && all.isMajority(1+len(all.couldWrite(t.self, Stalled, t.timeout))):
			v.Condition = Stalled
			v.Reason = "nothing commits: its log entries do not reach the other voters, whose disks are fast. " + checkMTU
		case v.ID == t.self && all.isMajority(len(all.Voters().where(Verdict.blamesLeader))):
			v.Condition = LosesPackets
			v.Reason = "large packets of the other voters reach each other, but not this node. " + checkMTU
		case t.hasSlowDisk(*v, all):
			v.Condition, v.Reason = SlowDisk, slowDiskReason(v.Report)
		}
	}
	t.excuseSharedLoad(all)
	t.judgeLinks(all)
	for i, v := range all {
		all[i].StepAside = v.ID != t.self && v.Responds() && t.troubleLasts(v) && t.othersServeBetter(v, all)
	}
	return all
}

// excuseSharedLoad finds the members that are busy like the others. It is no fault of theirs to be behind for a while.
func (t *Tracker) excuseSharedLoad(all Verdicts) {
	calm := all.Voters().where(func(o Verdict) bool { return o.Condition <= Unknown && !o.Report.IsBusy() })
	for i := range all {
		v, m := &all[i], t.records[all[i].ID]
		farBehind := v.Lagging && (v.Restoring || v.Joining || m.report.Aside || m.at.Sub(m.behindSince) > busyBehind*t.timeout)
		v.SharesLoad = v.Report.IsBusy() && !all.isMajority(len(calm)) && !farBehind
		if v.SharesLoad && v.Condition == StaysBehind {
			v.Condition, v.Reason = Behind, ""
		}
	}
}

// judgeAlone returns the part of a verdict that needs no comparison with other members.
func (t *Tracker) judgeAlone(now time.Time, member Member) Verdict {
	m := t.records[member.ID]
	if m.listed.IsZero() {
		m.listed = now
	}
	if member.Restoring {
		m.advanced = now
	}
	t.records[member.ID] = m
	v := Verdict{Member: member, Report: m.report, Heard: m.at, Lag: m.lag, AsideFor: m.at.Sub(m.served)}
	if m.at.IsZero() {
		v.Heard = t.start
		if !member.Voter { // it may have been added just now
			v.Heard = m.listed
		}
	}
	v.Joining = !member.Voter && !m.caughtUp && now.Sub(m.advanced) < DeadAfter*t.timeout
	v.Quiet, v.Lagging = now.Sub(v.Heard), !m.behindSince.IsZero()
	switch v.Condition, v.Reason = m.report.ownFault(t.timeout); {
	case m.ended:
		v.Condition, v.Reason = Ended, ""
	case v.Quiet >= DeadAfter*t.timeout:
		if v.Condition = Silent; !m.report.LosesPackets { // a lost packet holds up the reports behind it
			v.Reason = ""
		}
		if m.at.IsZero() && v.Joining && member.Reachable {
			v.Reason = "it is receiving its first snapshot from the leader"
		}
	case m.at.IsZero():
		v.Condition = Unknown
	case m.notAt != "" && m.notAt == m.report.Addr:
		v.Condition, v.Reason = Misplaced, fmt.Sprintf("advertises %s, and does not respond there", m.notAt)
	case v.Condition != OK:
	case t.staysBehind(m) && member.Restoring:
		v.Condition, v.Reason = StaysBehind, "it is receiving a snapshot from the leader"
	case t.staysBehind(m) && v.Joining:
		v.Condition, v.Reason = StaysBehind, fmt.Sprintf("it is catching up, and %d log entries behind the leader", m.lag)
	case t.staysBehind(m):
		v.Condition = StaysBehind
		v.Reason = fmt.Sprintf("it is %d log entries behind the leader. If it does not catch up, "+
			"check its CPU, and the MTU and the bandwidth of its network", m.lag)
	case !m.behindSince.IsZero():
		v.Condition = Behind
	case m.report.Late > SlowAbove:
		v.Condition = SlowMachine
	}
	return v
}

// staysBehind reports whether three reports in a row were behind. They are half a timeout apart.
func (t *Tracker) staysBehind(m record) bool {
	return !m.behindSince.IsZero() && (m.report.Aside || m.at.Sub(m.behindSince) > t.timeout*3/4)
}

func (t *Tracker) hasSlowDisk(v Verdict, all Verdicts) bool {
	limit, takes := slowWrite(t.timeout), v.Report.Typical
	if v.Report.Aside { // a disk near the limit must not move clients again and again
		limit /= 2
	}
	if v.Condition == StaysBehind { // a very slow disk takes long to finish enough writes for a median
		takes = v.Report.diskTime()
	}
	if takes-turnsPerWrite*v.Report.Late <= limit {
		return false
	}
	others := all.Without(v.ID).Voters().where(Verdict.Responds)
	return others.isMajority(len(others.where(func(o Verdict) bool { return o.outpaces(takes) })))
}

// outpaces reports whether v is running, and its disk needs much less than a time.
func (v Verdict) outpaces(takes time.Duration) bool {
	return v.Responds() && v.Report.diskTime()*fasterDisk < takes
}

// blamesLeader reports whether the member's large messages reach another voter, but not the leader.
func (v Verdict) blamesLeader() bool { return v.Condition == LosesPackets && v.Report.ReachesOthers }

// stalledFor returns how long entries have waited for a commit while no other voter has received anything.
func (t *Tracker) stalledFor(now time.Time, o Observation) time.Duration {
	sent := o.Commit
	for _, m := range o.Members {
		if m.Voter && m.ID != t.self {
			sent += min(m.Match, o.Commit+1) // a minority that goes further commits nothing
		}
	}
	if sent != t.sent || o.Commit >= o.Last {
		t.sent, t.sentTime = sent, now
	}
	return now.Sub(t.sentTime)
}

// troubleLasts reports whether a follower has been slow or behind for longer than a hiccup of its disk explains. It
// counts as behind one timeout after it has stopped.
func (t *Tracker) troubleLasts(v Verdict) bool {
	m := t.records[v.ID]
	if v.Report.Aside || v.Lagging && m.at.Sub(m.behindSince) > (hiccup-1)*t.timeout+t.timeout/4 {
		return true
	}
	return v.Condition >= SlowDisk && v.Report.SlowFor > hiccup*t.timeout+t.timeout/10
}

// othersServeBetter reports whether a follower's clients should move. Those that do not share its trouble must include
// the leader, a majority of the voters, and most of the running members. So an overload cannot drive all clients to a
// few nodes.
func (t *Tracker) othersServeBetter(v Verdict, all Verdicts) bool {
	running := all.where(func(o Verdict) bool { return o.Condition <= Unknown })
	better := running.where(func(o Verdict) bool { return o.Healthy() || o.Condition == Unknown })
	switch behind, takes := t.staysBehind(t.records[v.ID]), v.Report.diskTime(); {
	case v.SharesLoad && !v.Report.Aside && v.Report.loadExplainsDisk(t.timeout):
		return false
	case v.Condition == SlowDisk, v.Condition == DiskHangs && v.Report.Aside, behind && takes > slowWrite(t.timeout):
		better = better.where(func(o Verdict) bool { return o.outpaces(takes) || o.Condition == Unknown })
	case behind:
		better = better.where(func(o Verdict) bool { return o.Condition != Behind })
	default:
		return false
	}
	return all.isMajority(len(better.Voters())) && len(better) > len(running)/2 && better.Of(t.self).Responds()
}
