// Package health judges the members of a cluster by their progress, not only by their heartbeats.
//
// Observations go in: contact, applied index, disk time and timer delay. One Verdict for each member comes out, and
// readiness, status, membership changes and leadership transfers all use it. The leader has a Tracker, and tells each
// follower its verdict. A follower has a Link, which also judges while no leader responds.
//
// A verdict only decides who leads and who takes clients, so no safety guarantee depends on it. The package does no
// I/O, reads no clock and starts no goroutines. Only package cluster calls it. Limits are multiples of Raft's timeout.
package health

import (
	"fmt"
	"time"
)

// Condition is the worst thing that is known about a member.
type Condition int

// The conditions up to Behind are healthy.
const (
	OK           Condition = iota
	SlowMachine            // its timers are late
	Behind                 // it is more than a timeout behind the leader
	StaysBehind            // it has been Behind for a timeout
	SlowDisk               // most of its writes are slow, and those of most other voters are much faster
	DiskHangs              // a write has been in progress for more than a timeout
	Stalled                // it leads, but its entries reach no majority
	LosesPackets           // its large messages do not arrive or, if it leads, those of a majority do not reach it
	Misplaced              // it does not respond at the address that it advertises
	Unknown                // the term has just begun, and it has not reported yet
	Silent                 // it has not reported for DeadAfter timeouts
	Ended                  // its process has ended
)

const (
	// DeadAfter is how many timeouts after its last report a member counts as dead.
	DeadAfter = 3

	// stalledAfter is how many timeouts replication may stand still. It allows for one request that times out.
	stalledAfter = 2

	// hiccup is how many timeouts a follower's disk may be slow before its clients move.
	hiccup = 2

	// busyBehind is how many timeouts a follower may stay behind while all nodes are busy. After that it is the only slow
	// one, unless the others are behind too.
	busyBehind = 10

	// fasterDisk is how many times faster another disk must be for one to count as slow. When all disks slow down
	// together, their moving averages are within this factor after a single write.
	fasterDisk = 8

	// turnsPerWrite is how often a write waits for the CPU, about once for each system call. On a node that is starved
	// of CPU time, each of those waits takes about as long as its timers are late, which is no fault of the disk.
	turnsPerWrite = 8
)

// Report is what a node measures about itself.
type Report struct {
	Addr     string // the peer address that it advertises
	Applied  uint64
	Stopping bool
	Unready  bool // it takes no clients, for whatever reason

	Disk    time.Duration // the moving average of its writes, or Pending if that is longer
	Typical time.Duration // what a write usually waits for; a single slow one does not count
	Last    time.Duration // what its latest completed write took
	Pending time.Duration // the age of its oldest write in progress
	Idle    time.Duration // for how long it has had nothing to write

	// SlowFor is how long its latest series of slow writes has lasted.
	SlowFor time.Duration

	Late         time.Duration // see Lateness
	LateAsLeader time.Duration // how late they would be if it led
	Overloaded   bool          // it has lately lacked CPU time for its writes or connections

	Aside         bool // it takes no clients because of an earlier verdict
	LosesPackets  bool // its large messages do not reach the leader
	ReachesOthers bool // but they reach another voter
	Yields        int  // see Link.Yield

	Dials map[string]FailedDials // see Dials.Report
}

// Verdict is the judgement of one member, with the observations that it rests on.
type Verdict struct {
	Member
	Report Report        // its latest; zero if there is none
	Heard  time.Time     // when that arrived, or when the term began
	Quiet  time.Duration // the time since Heard
	Lag    uint64        // how many entries it lacked then

	AsideFor time.Duration // for how long it had taken no clients then

	Condition Condition
	Reason    string // for operators; set from StaysBehind to Misplaced, and if the cause of a silence is known
	Lagging   bool   // it is more than a timeout behind the leader, whatever its Condition
	Joining   bool   // it does not vote, has not caught up in this term, and makes progress
	StepAside bool   // its clients are better served by the other members
	// SharesLoad says that it is busy, and that its clients would find no majority that is not.
	SharesLoad bool
	// CannotDial has the IDs of the voters to which its link is broken, while both ends respond.
	CannotDial []string
}

// Responds reports whether the member's process is known to run.
func (v Verdict) Responds() bool { return v.Condition < Unknown }

// Deserted reports whether the member has served no clients for DeadAfter timeouts, and is not about to do so again.
func (v Verdict) Deserted(timeout time.Duration) bool {
	return v.Quiet >= DeadAfter*timeout || v.AsideFor >= DeadAfter*timeout && (v.StepAside || v.Report.LosesPackets)
}

// Healthy reports whether the member makes progress, apart from a short delay.
func (v Verdict) Healthy() bool { return v.Condition <= Behind }

// KeepsUp reports whether the member applies the log in time. A disk that is only slower than the others may do so.
func (v Verdict) KeepsUp() bool { return v.Condition < Behind || v.Condition == SlowDisk && !v.Lagging }

// Current reports whether the member is a voter on which a quorum can rely.
func (v Verdict) Current() bool { return v.Voter && v.KeepsUp() && !v.Report.Stopping }

// fitToLead reports whether the member is current, and has no fault that would make it hand over again.
func (v Verdict) fitToLead() bool { return v.Current() && v.Healthy() }

// IsBusy reports whether the node has more work than time.
func (r Report) IsBusy() bool { return r.Overloaded || r.Late > SlowAbove }

func (r Report) diskTime() time.Duration { return max(r.Disk, r.Typical) }

// loadExplainsDisk reports whether the node's writes take no longer than their waits for the CPU explain. Lateness is a
// median of ten seconds, so it understates those waits on a node that has just become overloaded.
func (r Report) loadExplainsDisk(timeout time.Duration) bool {
	waits := turnsPerWrite * r.Late
	if r.Overloaded {
		waits = max(waits, DeadAfter*timeout)
	}
	return r.diskTime()-waits <= slowWrite(timeout)
}

// slowWrite is the time above which a write is slow. A short timeout does not make ordinary disks slow.
func slowWrite(timeout time.Duration) time.Duration { return max(timeout/5, 100*time.Millisecond) }

// ownFault returns what a report shows without a comparison with other members.
func (r Report) ownFault(timeout time.Duration) (Condition, string) {
	switch {
	case r.Pending > timeout:
		return DiskHangs, fmt.Sprintf("its disk hangs: a write has been waiting for %v. %s", round(r.Pending), checkDisk)
	case r.LosesPackets:
		return LosesPackets, "its large packets do not reach the leader. " + checkMTU
	}
	return OK, ""
}

const (
	checkDisk = "Check the volume and its I/O limits"
	checkMTU  = "Check the MTU and the bandwidth of its network"
)

func slowDiskReason(r Report) string {
	return fmt.Sprintf("its disk is slow: a write takes %v. %s", round(r.diskTime()), checkDisk)
}

func round(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }
