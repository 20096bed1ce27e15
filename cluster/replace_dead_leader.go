package cluster

import (
	"cmp"
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A dead leader is replaced at once, without waiting for raft's election timeout.
//
//  1. The leader's process dies. The kernel of its machine closes its connections and refuses new ones. The channel
//     of each other node reports this (Channel.Lost).
//  2. A voter that follows this leader asks the other voters whether they have lost it too.
//  3. If a majority has, this node included, the voter with the best log stands for election. If it does not, the
//     voter with the next best log stands candidateDelay later. It asks again before: a candidate asks for votes only
//     when its new term is on its disk, and a second candidate would split the vote.
//
// Raft's rules decide the election, so a false alarm costs one needless election. To keep false alarms rare, a node
// stands for election only if
//
//   - it is a voter and in raft's state Follower: raft obeys TimeoutNow in every state, so a healthy leader would be
//     deposed, and a non-voter would raise the term;
//   - it has not done so before for the same leader and term;
//   - the leader was not elected moments ago, shortly after another leader was lost (recentlyElected);
//   - it has heard nothing from the leader since the loss.

// candidateDelay is how long a voter waits for each voter with a better log to stand first.
const candidateDelay = 150 * time.Millisecond

// moreAnswersWait is how long a voter that has a majority waits for the remaining answers. They may come from voters
// with a better log.
const moreAnswersWait = 20 * time.Millisecond

// leaderLoss says that the process of the leader that this node follows is gone, or silent (silent_leader.go).
type leaderLoss struct {
	leader  raft.ServerID
	term    uint64    // this node's term at that time
	contact time.Time // raft's last contact at that time; if raft reports a later one, the leader lives
	at      time.Time
	heard   time.Time // when the last request of a silent leader arrived; zero if its process is gone
}

func (l leaderLoss) isSilence() bool { return !l.heard.IsZero() }

// lossRecord holds the latest loss of a leader.
type lossRecord struct {
	wake     signal        // has capacity 1; wakes replaceDeadLeader
	standing atomic.Uint64 // the term of the lost leader in whose place this node has stood last

	support         atomic.Pointer[support] // the latest, until watchSilence has counted it
	silentElections atomic.Uint64           // how often this node has stood in a silent leader's place

	mu       sync.Mutex
	latest   leaderLoss
	previous time.Time     // when another leader, or this one in an earlier term, was lost
	changed  chan struct{} // closed and replaced with each loss
}

func newLossRecord() *lossRecord {
	return &lossRecord{wake: newSignal(), changed: make(chan struct{})}
}

// get returns the latest loss, and a channel that is closed at the next one.
func (s *lossRecord) get() (leaderLoss, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest, s.changed
}

func (s *lossRecord) record(l leaderLoss) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest.leader != l.leader || s.latest.term != l.term {
		s.previous = s.latest.at
	}
	s.latest = l
	close(s.changed)
	s.changed = make(chan struct{})
}

// supports notes that this node helps to replace a lost leader.
func (s *lossRecord) supports(l leaderLoss) {
	if l.isSilence() {
		s.support.Store(&support{l.term, time.Now()})
	}
}

// previousLoss returns when the loss before the latest one was, of another leader or in another term.
func (s *lossRecord) previousLoss() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.previous
}

type leaderLostRequest struct {
	Leader string `cbor:"1,keyasint"`
	Term   uint64 `cbor:"2,keyasint"`
}

// leaderLostAnswer says whether a voter has lost the leader too, and what the last entry of its log is.
type leaderLostAnswer struct {
	Lost    bool   `cbor:"1,keyasint,omitempty"`
	LogTerm uint64 `cbor:"2,keyasint,omitempty"`
	LogLast uint64 `cbor:"3,keyasint,omitempty"`
	Stands  bool   `cbor:"4,keyasint,omitempty"` // it stands for election in that leader's place
}

// memberLost is called by the channel when a member's process is gone.
func (n *Node) memberLost(id raft.ServerID) {
	if h, ok := n.vitals.leading(); ok {
		h.End(string(id))
		return
	}
	l := leaderLoss{leader: id, term: n.raft.CurrentTerm(), contact: n.raft.LastContact(), at: time.Now()}
	if !n.stillLost(l) {
		return // not the leader that this node follows
	}
	n.losses.record(l)
	n.losses.wake.send()
}

// stillLost reports whether this node still follows the lost leader in the same term, and has heard nothing from it
// since the loss.
func (n *Node) stillLost(l leaderLoss) bool {
	return n.raft.State() == raft.Follower && n.leaderID() == l.leader && n.raft.LastContact().Equal(l.contact) &&
		n.raft.CurrentTerm() == l.term && (!l.isSilence() || n.raft.Heard().Equal(l.heard))
}

// serveLeaderLost answers another voter that has lost the leader. It waits up to a quarter of the timeout for this
// node to notice the same.
func (n *Node) serveLeaderLost(ctx context.Context, r leaderLostRequest) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout/4)
	defer cancel()
	for {
		l, changed := n.losses.get()
		a := leaderLostAnswer{Lost: string(l.leader) == r.Leader && l.term == r.Term && n.stillLost(l)}
		a.Stands = n.losses.standing.Load() == r.Term
		if a.Lost {
			n.losses.supports(l)
		}
		if a.Lost || a.Stands || n.raft.CurrentTerm() > r.Term {
			a.LogTerm, a.LogLast = n.lastEntry()
			return a, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return a, nil
		}
	}
}

// replaceDeadLeader stands for election when the leader is lost, at most once per leader and term.
func (n *Node) replaceDeadLeader() {
	var acted leaderLoss // the last loss for which this node stood for election
	for {
		select {
		case <-n.done:
			return
		case <-n.losses.wake:
		}
		l, _ := n.losses.get()
		if l.leader == acted.leader && l.term == acted.term {
			continue
		}
		if n.standForElection(l) {
			acted = l
		}
	}
}

// standForElection waits until a majority confirms that the leader is lost and voters with a better log have had
// their chance, then stands for election. It returns false if it did not stand: another term has begun, the leader
// lives, or this node must not stand.
func (n *Node) standForElection(l leaderLoss) bool {
	if self, ok := n.member(n.self.ServerID()); !ok || self.Suffrage != raft.Voter || n.recentlyElected(l) {
		return false
	}
	var others lossPoll
	// Other voters may notice the loss later, so ask again. After one timeout raft begins an election by itself.
	for !others.confirmed {
		if !n.stillLost(l) || time.Since(l.at) > n.timeout {
			return false
		}
		if others = n.confirmLoss(l); !others.confirmed && !n.sleep(n.timeout/50) {
			return false
		}
	}
	for until := time.Now().Add(time.Duration(others.better) * candidateDelay); time.Now().Before(until); {
		if !n.stillLost(l) || !n.sleep(n.timeout/100) {
			return false
		}
	}
	if others.rival || others.better > 0 && n.confirmLoss(l).rival {
		return false
	}
	n.losses.standing.Store(l.term)
	if !n.raft.Campaign(func() bool { return n.stillLost(l) }) {
		n.losses.standing.Store(0)
		return false
	}
	message := "the leader's process is gone: standing for election"
	if l.isSilence() {
		message = "the leader is silent: standing for election"
		n.losses.supports(l)
		n.losses.silentElections.Add(1)
	}
	n.log.Info(message,
		"leader", l.leader, "term", l.term, "better", others.better, "after", time.Since(l.at).Round(time.Microsecond))
	return true
}

// recentlyElected reports whether this node had known the lost leader for less than one timeout, and another leader
// was lost less than two timeouts before. When leaders fail this quickly, raft's own timeouts replace them.
func (n *Node) recentlyElected(l leaderLoss) bool {
	if l.at.Sub(n.losses.previousLoss()) > 2*n.timeout {
		return false // also for the first leader: none was lost before it
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.lastLeader.leader == l.leader && n.lastLeader.term == l.term && l.at.Sub(*n.leaderSince.Load()) < n.timeout
}

// lossPoll is what the other voters say about a lost leader.
type lossPoll struct {
	confirmed bool // a majority has lost it
	better    int  // how many of these rank before this node
	rival     bool // a voter that ranks before this node stands for election
}

// confirmLoss asks the other voters whether they have lost the same leader.
func (n *Node) confirmLoss(l leaderLoss) (poll lossPoll) {
	ctx, cancel := context.WithTimeout(n.ctx, n.timeout/2)
	defer cancel()
	type said struct {
		id raft.ServerID
		leaderLostAnswer
	}
	servers := n.configuration().Servers
	answers := make(chan said, len(servers)) // never full: Send calls back once for each
	request := encode(leaderLostRequest{Leader: string(l.leader), Term: l.term})
	voters, confirmed, asked := 0, 1, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		if voters++; s.ID == n.self.ServerID() || s.ID == l.leader {
			continue
		}
		asked++
		n.channel.Send(ctx, s.ID, methodLeaderLost, request, func(data []byte, err error) {
			var a leaderLostAnswer
			if err != nil || decode(data, &a) != nil {
				a = leaderLostAnswer{}
			}
			answers <- said{s.ID, a}
		})
	}
	var others <-chan time.Time
	for asked > 0 {
		if confirmed > voters/2 && others == nil {
			others = time.After(moreAnswersWait)
		}
		select {
		case a := <-answers:
			asked--
			poll.rival = poll.rival || a.Stands && n.ranksBefore(a.id, a.leaderLostAnswer)
			if a.Lost {
				confirmed++
				if n.ranksBefore(a.id, a.leaderLostAnswer) {
					poll.better++
				}
			}
		case <-others:
			asked = 0
		case <-ctx.Done():
			return poll
		}
	}
	poll.confirmed = confirmed > voters/2
	return poll
}

// ranksBefore reports whether another voter should stand for election before this one: it has the better log or, with
// equal logs, the lower server id.
func (n *Node) ranksBefore(id raft.ServerID, a leaderLostAnswer) bool {
	term, last := n.lastEntry()
	return cmp.Or(cmp.Compare(a.LogTerm, term), cmp.Compare(a.LogLast, last), cmp.Compare(n.self.ServerID(), id)) > 0
}

// lastEntry returns the term and index of the last entry of this node's log, or of its snapshot if that is newer.
func (n *Node) lastEntry() (term, index uint64) {
	stats := n.raft.Stats() // raft tells the term nowhere else
	number := func(key string) uint64 {
		v, err := strconv.ParseUint(stats[key], 10, 64)
		if err != nil {
			n.log.Warn("read raft's statistics", "key", key, "error", err) // 0: the other voters stand first
		}
		return v
	}
	if snapshot := number("last_snapshot_index"); snapshot > number("last_log_index") {
		return number("last_snapshot_term"), snapshot
	}
	return number("last_log_term"), number("last_log_index")
}
