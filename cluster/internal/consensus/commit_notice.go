package consensus

//lint:file-ignore SA1019 Leader is deprecated, but raft still fills it: notices are like raft's own requests.

import (
	"sync"

	"github.com/hashicorp/raft"
)

// commitNotifier tells followers at once that an entry is committed. Raft itself tells them with its next
// AppendEntries, which on a quiet cluster is sent up to CommitTimeout (50 ms) later.
//
// A notice is an ordinary AppendEntries without entries. PrevLogEntry and PrevLogTerm name an entry of the leader's
// own term that is committed, and LeaderCommitIndex is its index. This is safe:
//
//   - A notice commits nothing that is not committed yet. A follower that lacks the entry refuses the request.
//   - A notice may arrive late, twice or out of order. The follower's commit index only grows, and a request without
//     entries never truncates a log.
//   - A notice of a deposed leader carries the old term. Followers that know a newer term refuse it. The answer to a
//     notice changes nothing in raft.
//
// The term is that of the last AppendEntries that raft sent. What was learnt in another term is dropped. Each
// follower has at most one goroutine, which runs only while a notice is due. It tells of the newest entry only, and
// only once. While a follower has a pipeline, that sends the notices instead.
type commitNotifier struct {
	send sendEntries

	mu        sync.Mutex
	stopped   bool
	term      uint64         // of our latest AppendEntries; only grows
	header    raft.RPCHeader // as raft fills it in that term; an empty Addr would unset the leader
	leader    []byte         // the older form of header.Addr
	newest    uint64         // entry of this term that this node knows to be committed
	followers map[raft.ServerID]*followerProgress

	running sync.WaitGroup // the followers' goroutines, and start's; Add only under mu while not stopped
}

// followerProgress is what the leader knows of a follower in one term. The mutex of the commitNotifier guards it.
type followerProgress struct {
	id        raft.ServerID
	target    raft.ServerAddress
	term      uint64
	match     uint64 // its log is the same as the leader's up to this index
	commit    uint64 // it knows that entries up to this index are committed
	underWay  uint64 // commit index that raft's request under way will tell it; 0 if there is none
	notified  uint64 // newest entry that a notice told of, also if the notice failed
	notifying bool   // the goroutine notify runs

	pipeline *pipeline // sends the notices; nil if notify does
}

// sendEntries is AppendEntries of a raft.Transport.
type sendEntries func(raft.ServerID, raft.ServerAddress, *raft.AppendEntriesRequest, *raft.AppendEntriesResponse) error

func newCommitNotifier(send sendEntries) *commitNotifier {
	return &commitNotifier{send: send, followers: make(map[raft.ServerID]*followerProgress)}
}

// sending records a request that raft is about to send. It returns nil if the request belongs to an older term.
func (n *commitNotifier) sending(
	id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest,
) *followerProgress {
	n.mu.Lock()
	defer n.mu.Unlock()
	if req.Term < n.term {
		return nil
	}
	if req.Term > n.term {
		n.term, n.header, n.leader, n.newest = req.Term, req.RPCHeader, req.Leader, 0
		clear(n.followers)
	}
	f := n.followers[id]
	if f == nil {
		f = &followerProgress{id: id, term: n.term}
		n.followers[id] = f
	}
	f.target = target
	f.underWay = max(f.underWay, commitAfter(req))
	return f
}

// answered records the outcome of a request that sending has returned f for.
func (n *commitNotifier) answered(
	f *followerProgress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, err error,
) {
	if f == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	// If two requests with the same commit index overlap, underWay is reset too early. The result is at most one
	// needless notice.
	if c := commitAfter(req); c != 0 && c == f.underWay {
		f.underWay = 0
	}
	f.learn(req, resp, err)
	n.startIfDue(f)
}

// committed records that an entry is committed, and starts the notices that are due.
func (n *commitNotifier) committed(index, term uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if term != n.term || index <= n.newest {
		return
	}
	n.newest = index
	for _, f := range n.followers {
		if f.pipeline != nil && max(f.commit, f.underWay) < index { // otherwise it was promised
			poke(f.pipeline.wake)
		}
		n.startIfDue(f)
	}
}

// newestOf returns the newest entry of a term that this leader knows to be committed, 0 if there is none.
func (n *commitNotifier) newestOf(term uint64) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if term != n.term {
		return 0
	}
	return n.newest
}

// handTo leaves the notices for a follower to its pipeline, which has sent a request in that term.
func (n *commitNotifier) handTo(p *pipeline, term uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.followers[p.id]; f != nil && f.term == term && !p.hasEnded() {
		f.pipeline, f.underWay = p, 0 // the last request of an earlier pipeline may never get a response
	}
}

// takeBack undoes handTo for a pipeline that has ended.
func (n *commitNotifier) takeBack(p *pipeline) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.followers[p.id]; f != nil && f.pipeline == p {
		f.pipeline, f.underWay = nil, 0
		n.startIfDue(f)
	}
}

// synced says that more entries are on this node's disk, so that the pipelines can promise them.
func (n *commitNotifier) synced() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, f := range n.followers {
		if f.pipeline != nil {
			poke(f.pipeline.written)
			poke(f.pipeline.wake)
		}
	}
}

// match returns the index up to which a follower is known to have the log, in that term; 0 if nothing is known.
func (n *commitNotifier) match(id raft.ServerID, term uint64) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.followers[id]; f != nil && f.term == term {
		return f.match
	}
	return 0
}

// start runs f in a goroutine that wait waits for. It returns false after stop.
func (n *commitNotifier) start(f func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.stopped {
		n.running.Go(f)
	}
	return !n.stopped
}

// stop lets no further goroutine start. wait waits for those that run.
func (n *commitNotifier) stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped = true
}

func (n *commitNotifier) wait() { n.running.Wait() }

// due reports whether f should be told of the newest committed entry: it has the entry, it does not know that the
// entry is committed, and no request under way will tell it.
func (n *commitNotifier) due(f *followerProgress) bool {
	i := n.newest
	return !n.stopped && f.term == n.term && i > 0 && f.pipeline == nil &&
		f.match >= i && f.commit < i && f.underWay < i && f.notified < i
}

func (n *commitNotifier) startIfDue(f *followerProgress) {
	if f.notifying || !n.due(f) {
		return
	}
	f.notifying = true
	n.running.Go(func() { n.notify(f) })
}

// notify sends notices to a follower until none is due.
func (n *commitNotifier) notify(f *followerProgress) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.due(f) {
		f.notified = n.newest
		req := &raft.AppendEntriesRequest{
			RPCHeader:         n.header,
			Leader:            n.leader,
			Term:              f.term,
			PrevLogEntry:      n.newest,
			PrevLogTerm:       f.term,
			LeaderCommitIndex: n.newest,
		}
		target := f.target
		n.mu.Unlock()
		var resp raft.AppendEntriesResponse
		err := n.send(f.id, target, req, &resp)
		n.mu.Lock()
		f.learn(req, &resp, err)
	}
	f.notifying = false
}

// learn updates f from a successful answer. Errors and refusals prove nothing.
func (f *followerProgress) learn(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, err error) {
	if err != nil || !resp.Success || resp.Term != f.term {
		return
	}
	f.match = max(f.match, lastCovered(req))
	f.commit = max(f.commit, commitAfter(req))
}

// lastCovered returns the index up to which a follower that accepts req has the same log as the leader.
func lastCovered(req *raft.AppendEntriesRequest) uint64 {
	if n := len(req.Entries); n > 0 {
		return req.Entries[n-1].Index
	}
	return req.PrevLogEntry
}

// commitAfter returns the commit index that a follower has at least after it has accepted req. Raft takes the smaller
// of the leader's commit index and the follower's last index.
func commitAfter(req *raft.AppendEntriesRequest) uint64 {
	return min(req.LeaderCommitIndex, lastCovered(req))
}
