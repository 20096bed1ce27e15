package cluster

import (
	"context"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/fsm"
)

// How a cluster gets to the rules of a new version (see fsm.NewestRules):
//
//  1. Each node registers the highest number that it knows. The leader goes on writing entries that all can read.
//  2. When all members, replicas too, know a higher number, a day begins in which they can go back.
//  3. After that day, or when an operator says so, the leader writes entries with that number.
//
// A new cluster has the newest rules at once. One whose rules are too old for writes does not wait: see old_rules.go.

// wayBack is how long the members run a new version, without a restart, before its rules begin.
const wayBack = 24 * time.Hour

// rulesPrefix and a number say in a registration which rules a node knows. Earlier versions accept any text there.
const rulesPrefix = "rules-"

// Upgrade describes rules that have not begun yet.
type Upgrade struct {
	Rules   int
	Waiting []string  // the members that last ran a version without these rules
	Begins  time.Time // zero while members are waited for
	// BlocksWrites says that the cluster takes no writes until these rules begin.
	BlocksWrites bool
}

// registration returns what this node registers in the log.
func (b *batcher) registration() *fsm.Register {
	return &fsm.Register{
		PeerAddr: b.cfg.PeerAddr, HTTPAddr: b.cfg.HTTPAddr, Version: b.cfg.Version,
		Features: []string{rulesPrefix + strconv.Itoa(b.cfg.Rules)}, Memory: b.cfg.Memory, Process: b.process,
	}
}

// knownRules returns the highest number of rules that a node has registered.
func knownRules(r *fsm.Register) int {
	for _, text := range r.Features {
		if rules, err := strconv.Atoi(strings.TrimPrefix(text, rulesPrefix)); err == nil {
			return rules
		}
	}
	return fsm.SecondRules
}

// upgrader counts the day after which new rules begin.
type upgrader struct {
	*env
	machine  *fsm.Machine
	raft     *consensus.Raft
	members  *memberList
	progress *progress
	leader   *leaderWatch

	mu         sync.Mutex
	upgraded   map[raft.ServerID]uint64 // the starts of the members from which rulesBegin counts
	rulesBegin time.Time
}

// upgradedMembers returns the incarnations of the members that know some rules, and the names of the others.
func (up *upgrader) upgradedMembers(rules int) (starts map[raft.ServerID]uint64, waiting []string) {
	view := up.machine.View()
	starts = map[raft.ServerID]uint64{}
	for _, s := range up.members.configuration().Servers {
		name := nodeOf(s.ID)
		info, _ := view.Node(name)
		// A member that has replaced another one of its name may not have registered yet.
		member := Identity{Node: name, Dir: strings.TrimPrefix(string(s.ID), name+".")}
		if member.started(info.Incarnation) && knownRules(&info.Register) >= rules {
			starts[s.ID] = info.Incarnation
		} else {
			waiting = append(waiting, name)
		}
	}
	return starts, waiting
}

// pending returns the upgrade that is under way, nil if there is none. It also starts the countdown when all members
// know the new rules, and starts it again when one of them has restarted.
func (up *upgrader) pending() *Upgrade {
	if rules := up.machine.View().Rules(); rules == fsm.FirstRules || rules >= up.cfg.Rules {
		return nil
	}
	if old := up.blockingMembers(); len(old) > 0 {
		return &Upgrade{Rules: up.oldestWritable(), Waiting: old, BlocksWrites: true}
	}
	starts, waiting := up.upgradedMembers(up.cfg.Rules)
	u := &Upgrade{Rules: up.cfg.Rules, Waiting: waiting}
	up.mu.Lock()
	defer up.mu.Unlock()
	if len(waiting) > 0 {
		up.upgraded = nil
		return u
	}
	if !maps.Equal(starts, up.upgraded) {
		up.upgraded, up.rulesBegin = starts, time.Now().Add(up.cfg.WayBack)
	}
	u.Begins = up.rulesBegin
	return u
}

// watchUpgrade runs until the cluster has this program's rules. Every node counts the day, so that a change of leader
// does not start it again.
func (up *upgrader) watchUpgrade(old oldLog) {
	var told time.Time
	for up.sleep(up.timeout) {
		if !up.progress.caughtUp.Load() {
			continue
		}
		u, applied := up.pending(), up.machine.View().Index()
		if u == nil {
			if old.any || !told.IsZero() {
				up.log.Info("the upgrade is finished", "rules", up.cfg.Rules)
				up.dropLogUpTo(applied)
			}
			return
		}
		if old.ofSecondRelease {
			// The log may begin with entries of the first release. An empty node would apply them by other rules.
			old.ofSecondRelease = false
			up.dropLogUpTo(applied)
			continue
		}
		if u.Begins.IsZero() {
			continue
		}
		if !u.Begins.Equal(told) {
			told = u.Begins
			up.log.Warn("all members know new rules; once they begin, earlier versions cannot read the data: "+
				"save a backup before", "rules", u.Rules, "begin", formatTime(u.Begins))
		}
		if l := up.leader.leads(); l != nil && time.Now().After(u.Begins) {
			l.beginRules(u.Rules)
		}
	}
}

// dropLogUpTo has a snapshot taken, behind which no entry up to an applied index is kept. First it gives the followers
// time to get these entries.
func (up *upgrader) dropLogUpTo(index uint64) {
	if up.sleep(2 * up.timeout) {
		up.raft.DropLogUpTo(index)
	}
}

// FinishUpgrade begins the rules of this program now. It is refused while a member does not know them. The errors are
// those of AddMember.
func (n *Node) FinishUpgrade(ctx context.Context) error {
	if _, err := n.Read(ctx); err != nil {
		return err
	}
	if err := n.upgrader.pending().refusal(); err != nil { // a leader of the last release could not say so
		return err
	}
	if err := n.changeMembers(ctx, memberRequest{Op: memberFinishUpgrade}); err != nil {
		return err
	}
	_, err := n.Read(ctx) // the caller's next request may need the rules on this node
	return err
}

// refusal says why an upgrade cannot be finished; nil if it can, or if there is none.
func (u *Upgrade) refusal() error {
	if u == nil || len(u.Waiting) == 0 {
		return nil
	}
	return refuse(fsm.CodeConflict, "%s last ran a version without rules %d: upgrade or remove each such member first",
		strings.Join(u.Waiting, ", "), u.Rules)
}

func (l *leadership) finishUpgrade(ctx context.Context, rules int) error {
	begun := func() bool { return l.machine.View().Rules() >= rules }
	if begun() {
		return nil
	}
	_, waiting := l.upgrader.upgradedMembers(rules)
	if err := (&Upgrade{Rules: rules, Waiting: waiting}).refusal(); err != nil {
		return err
	}
	l.beginRules(rules)
	if l.await(ctx, begun) != nil || !begun() {
		return &UnknownError{"the log entry with the new rules was not committed in time"}
	}
	return nil
}

// beginRules has a log entry made. It and all after it have at least these rules.
func (l *leadership) beginRules(rules int) {
	l.mu.Lock()
	l.rules, l.entryDue = max(l.rules, rules), true
	l.mu.Unlock()
	l.wake.send()
}
