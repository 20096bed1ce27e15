package consensus

import (
	"maps"
	"sync"

	"github.com/hashicorp/raft"
)

// With at most three voters, the leader and one follower are a majority. So an entry that is on the leader's disk is
// committed as soon as that follower has written it, and the follower need not wait a round trip to be told. The leader
// sends it the commit index in advance: a promise. The follower needs no code for this. It accepts a commit index only
// up to the end of the request, and only if its log matches the leader's up to there.
//
// Why it is safe. Leader L of term T promises entry i, of term T, to follower F, and F accepts. Suppose that U is the
// first term after T whose leader lacks i.
//
//  1. That leader's configuration is C, the latest in L's log when L promised. A later one follows i in every log that
//     has it. A candidate with an earlier one lacks the committed entry of C, and cannot win.
//  2. L and F are a majority of C, so one of them voted for it in U.
//  3. Both had i on their disks while they were still in T, and so before that vote: L checks its disk first and its
//     term last, and F refuses requests of T once it is in a later term. No leader before U has made them delete i.
//  4. A voter that has i votes for no candidate that lacks it (section 5.4.3 of the Raft paper). So there is no U.
//
// This is Raft's own rule for a commit; only the node that applies the rule differs. It uses no clock. It does not
// matter whether L restarts, hands over or is deposed while the promise travels: F accepts it in T, or not at all.
//
// The price: a follower may acknowledge a write that the leader's commit index does not cover yet. So the leader
// records each promise before it sends it, and whatever must see all acknowledged writes waits for Raft.Promised too.
// A later leader needs no record, because it commits all entries of its log before it serves anything.

// promises holds the highest index that this node has promised in its latest term as the leader.
type promises struct {
	mu          sync.Mutex
	term, index uint64
	to          map[raft.ServerID]uint64 // the same for each follower
}

func (p *promises) record(to raft.ServerID, term, index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if term > p.term {
		p.term, p.index, p.to = term, 0, map[raft.ServerID]uint64{}
	}
	if term == p.term {
		p.index, p.to[to] = max(p.index, index), max(p.to[to], index)
	}
}

// Promised returns the highest index that this leader has promised in a term, 0 if there is none. A follower may have
// applied it although CommitIndex is lower. If the term ends, that entry may never be committed. The result is valid if
// the node still leads in the term afterwards.
func (r *Raft) Promised(term uint64) uint64 {
	p := &r.transport.promises
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.term != term || forgetPromises {
		return 0
	}
	return p.index
}

// PromisedTo is like Promised, for each follower. It includes those that have been removed since.
func (r *Raft) PromisedTo(term uint64) map[raft.ServerID]uint64 {
	p := &r.transport.promises
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.term != term {
		return nil
	}
	return maps.Clone(p.to)
}

// promise returns an index of this term, at most sent, that is committed if a follower accepts a request that covers
// it; 0 if there is none. The order of the checks is part of the proof.
func (t *transport) promise(to raft.ServerID, term, sent uint64) uint64 {
	if t.log == nil {
		return 0
	}
	index := sent
	if !promiseBeforeSync {
		index = min(sent, t.log.durableIndex())
	}
	// An entry that follows a committed one of this term is of this term too.
	if newest := t.notifier.newestOf(term); newest == 0 || index <= newest || !t.isMajorityWith(to, term) {
		return 0
	}
	t.promises.record(to, term, index)
	return index
}

// IsMajorityWith reports whether this node leads in a term, its latest configuration is committed, and this node and
// another one are a majority of its voters.
func (r *Raft) IsMajorityWith(other raft.ServerID, term uint64) bool {
	return r.transport.isMajorityWith(other, term)
}

func (t *transport) isMajorityWith(other raft.ServerID, term uint64) bool {
	// Raft writes a configuration to the log, then puts it in force, and then commits it. So if the latest one in the
	// log is committed before GetConfiguration, and is still the latest afterwards, that is the one that it returned.
	r, config := t.raft.Load(), t.log.latestConfig()
	if r == nil || r.CommitIndex() < config {
		return false
	}
	voters, pair := 0, 0
	for _, s := range membersInForce(t, r.GetConfiguration().Configuration().Servers) {
		isVoter := s.Suffrage == raft.Voter
		if isVoter {
			voters++
		}
		if (s.ID == other || s.ID == t.self) && (isVoter || countReplicas) {
			pair++
		}
	}
	return pair == 2 && (voters <= 3 || countFourAsThree && voters == 4) &&
		t.log.latestConfig() == config && t.leadsTerm(term)
}
