package failover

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
//     of each other node reports this (cluster.Channel.Lost, which leads to Detector.ProcessEnded).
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
	wake     chan struct{} // has capacity 1; wakes ReplaceDeadLeader
	standing atomic.Uint64 // the term of the lost leader in whose place this node has stood last

	support         atomic.Pointer[support] // the latest, until WatchSilence has counted it
	silentElections atomic.Uint64           // how often this node has stood in a silent leader's place

	mu       sync.Mutex
	latest   leaderLoss
	previous time.Time     // when another leader, or this one in an earlier term, was lost
	changed  chan struct{} // closed and replaced with each loss
}

func newLossRecord() *lossRecord {
	return &lossRecord{wake: make(chan struct{}, 1), changed: make(chan struct{})}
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
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// noteSupport notes that this node helps to replace a lost leader.
func (s *lossRecord) noteSupport(l leaderLoss) {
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

// Request asks a voter whether it has lost a leader too.
type Request struct {
	Leader string `cbor:"1,keyasint"`
	Term   uint64 `cbor:"2,keyasint"`
}

// Answer says whether a voter has lost the leader too, and what the last entry of its log is.
type Answer struct {
	Lost    bool   `cbor:"1,keyasint,omitempty"`
	LogTerm uint64 `cbor:"2,keyasint,omitempty"`
	LogLast uint64 `cbor:"3,keyasint,omitempty"`
	Stands  bool   `cbor:"4,keyasint,omitempty"` // it stands for election in that leader's place
}

// ProcessEnded takes note that a member's process is gone. It does not block.
func (d *Detector) ProcessEnded(id raft.ServerID) {
	l := leaderLoss{leader: id, term: d.Raft.CurrentTerm(), contact: d.Raft.LastContact(), at: time.Now()}
	if !d.stillLost(l) {
		return // not the leader that this node follows
	}
	d.losses.record(l)
}

// stillLost reports whether this node still follows the lost leader in the same term, and has heard nothing from it
// since the loss.
func (d *Detector) stillLost(l leaderLoss) bool {
	return d.Raft.State() == raft.Follower && d.leaderID() == l.leader && d.Raft.LastContact().Equal(l.contact) &&
		d.Raft.CurrentTerm() == l.term && (!l.isSilence() || d.Raft.Heard().Equal(l.heard))
}

// Serve answers another voter that has lost the leader. It waits up to a quarter of the timeout for this
// node to notice the same.
func (d *Detector) Serve(ctx context.Context, r Request) Answer {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout/4)
	defer cancel()
	for {
		l, changed := d.losses.get()
		a := Answer{Lost: string(l.leader) == r.Leader && l.term == r.Term && d.stillLost(l)}
		a.Stands = d.losses.standing.Load() == r.Term
		if a.Lost {
			d.losses.noteSupport(l)
		}
		if a.Lost || a.Stands || d.Raft.CurrentTerm() > r.Term {
			a.LogTerm, a.LogLast = d.lastEntry()
			return a
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return a
		}
	}
}

// ReplaceDeadLeader stands for election when the leader is lost, at most once per leader and term.
func (d *Detector) ReplaceDeadLeader(ctx context.Context) {
	var acted leaderLoss // the last loss for which this node stood for election
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.losses.wake:
		}
		l, _ := d.losses.get()
		if l.leader == acted.leader && l.term == acted.term {
			continue
		}
		if d.standForElection(ctx, l) {
			acted = l
		}
	}
}

// standForElection waits until a majority confirms that the leader is lost and voters with a better log have had
// their chance, then stands for election. It returns false if it did not stand: another term has begun, the leader
// lives, or this node must not stand.
func (d *Detector) standForElection(ctx context.Context, l leaderLoss) bool {
	if self, ok := d.ownServer(); !ok || self.Suffrage != raft.Voter || d.recentlyElected(l) {
		return false
	}
	var others lossPoll
	// Other voters may notice the loss later, so ask again. After one timeout raft begins an election by itself.
	for !others.confirmed {
		if !d.stillLost(l) || time.Since(l.at) > d.Timeout {
			return false
		}
		if others = d.confirmLoss(ctx, l); !others.confirmed && !sleep(ctx, d.Timeout/50) {
			return false
		}
	}
	for until := time.Now().Add(time.Duration(others.better) * candidateDelay); time.Now().Before(until); {
		if !d.stillLost(l) || !sleep(ctx, d.Timeout/100) {
			return false
		}
	}
	if others.rival || others.better > 0 && d.confirmLoss(ctx, l).rival {
		return false
	}
	d.losses.standing.Store(l.term)
	if !d.Raft.Campaign(func() bool { return d.stillLost(l) }) {
		d.losses.standing.Store(0)
		return false
	}
	message := "the leader's process is gone: standing for election"
	if l.isSilence() {
		message = "the leader is silent: standing for election"
		d.losses.noteSupport(l)
		d.losses.silentElections.Add(1)
	}
	d.Log.Info(message,
		"leader", l.leader, "term", l.term, "better", others.better, "after", time.Since(l.at).Round(time.Microsecond))
	return true
}

// recentlyElected reports whether this node had known the lost leader for less than one timeout, and another leader
// was lost less than two timeouts before. When leaders fail this quickly, raft's own timeouts replace them.
func (d *Detector) recentlyElected(l leaderLoss) bool {
	if l.at.Sub(d.losses.previousLoss()) > 2*d.Timeout {
		return false // also for the first leader: none was lost before it
	}
	since, ok := d.KnownSince(l.leader, l.term)
	return ok && l.at.Sub(since) < d.Timeout
}

// lossPoll is what the other voters say about a lost leader.
type lossPoll struct {
	confirmed bool // a majority has lost it
	better    int  // how many of these rank before this node
	rival     bool // a voter that ranks before this node stands for election
}

// confirmLoss asks the other voters whether they have lost the same leader.
func (d *Detector) confirmLoss(ctx context.Context, l leaderLoss) (poll lossPoll) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout/2)
	defer cancel()
	type said struct {
		id raft.ServerID
		Answer
	}
	servers := d.servers()
	answers := make(chan said, len(servers)) // never full: AskLost calls back once for each
	request := Request{Leader: string(l.leader), Term: l.term}
	voters, confirmed, asked := 0, 1, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		if voters++; s.ID == d.Self || s.ID == l.leader {
			continue
		}
		asked++
		d.Voters.AskLost(ctx, s.ID, request, func(a Answer) { answers <- said{s.ID, a} })
	}
	var others <-chan time.Time
	for asked > 0 {
		if confirmed > voters/2 && others == nil {
			others = time.After(moreAnswersWait)
		}
		select {
		case a := <-answers:
			asked--
			poll.rival = poll.rival || a.Stands && d.ranksBefore(a.id, a.Answer)
			if a.Lost {
				confirmed++
				if d.ranksBefore(a.id, a.Answer) {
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
func (d *Detector) ranksBefore(id raft.ServerID, a Answer) bool {
	term, last := d.lastEntry()
	return cmp.Or(cmp.Compare(a.LogTerm, term), cmp.Compare(a.LogLast, last), cmp.Compare(d.Self, id)) > 0
}

// lastEntry returns the term and index of the last entry of this node's log, or of its snapshot if that is newer.
func (d *Detector) lastEntry() (term, index uint64) {
	stats := d.Raft.Stats() // raft tells the term nowhere else
	number := func(key string) uint64 {
		v, err := strconv.ParseUint(stats[key], 10, 64)
		if err != nil {
			d.Log.Warn("read raft's statistics", "key", key, "error", err) // 0: the other voters stand first
		}
		return v
	}
	if snapshot := number("last_snapshot_index"); snapshot > number("last_log_index") {
		return number("last_snapshot_term"), snapshot
	}
	return number("last_log_term"), number("last_log_index")
}
