package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// transport is the transport that raft uses. It wraps another one (TCP's or the simulation's) and changes
// these things:
//
//   - Heartbeats have no fast path. When hashicorp/raft handles a heartbeat outside its main loop, it may change the
//     term while the leader's log is being appended (hashicorp/raft#695). The Transport contract allows us to ignore
//     the handler.
//   - While raft is busy, the transport answers the heartbeats of the leader that this node follows (answerHeartbeat).
//   - A peer is encoded as its server id, never as its address. Raft records votes under what EncodePeer returns,
//     and addresses may change. LocalAddr and DecodePeer do the same, so what raft calls a leader's address is its
//     id.
//   - Entries go through a pipeline that cannot hang, unlike raft's own (pipeline).
//   - A follower that is behind gets as many entries in each request as its link allows (resize).
//   - A follower that returns gets its entries at once, without raft's backoff (retry.go).
//   - Followers learn of a commit at once (commitNotifier), and with three voters in advance (promise.go).
//   - Raft receives a snapshot when it has arrived completely, and never an outdated one (incoming.go).
//   - Terms that no election can have reached are refused (requests.go).
//   - Only the leader that this node follows can make it stand for election (check).
//   - A node that asks for a vote counts as a voter (acceptCandidate).
//   - Raft does not compare entries that this node knows to be committed (withoutCommitted).
//   - A leader tells its followers only of commits that are on its own disk (raftLog).
//
// Raft closes the transport on Shutdown.
type transport struct {
	raft.Transport
	preVote  raft.WithPreVote // the inner transport too: embedding raft.Transport hides its RequestPreVote
	self     raft.ServerID
	notifier *commitNotifier

	logger *slog.Logger

	consumer chan raft.RPC
	applied  atomic.Uint64 // the latest index that this node has published
	raft     atomic.Pointer[raft.Raft]
	log      *raftLog // set before raft starts; nil in tests that give raft a plain store
	terms    termLimit
	folder   string        // for arriving snapshots; "" is the folder of temporary files
	incoming chan struct{} // holds one for each snapshot that is arriving
	timeout  time.Duration // raft's heartbeat timeout

	abstains  func() bool // see Config
	distances distances
	limits    requestLimits
	promises  promises
	heard     atomic.Pointer[time.Time] // see Raft.Heard

	done    chan struct{} // closed by Close
	closing sync.Once
	running sync.WaitGroup // receive, and a goroutine for each snapshot that arrives and request that waits
}

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil) // without it raft silently turns pre-vote off
	_ raft.WithClose   = (*transport)(nil)
)

// newTransport wraps the transport of this node, whose server id is self. Requests of other servers wait until serve
// is called. Snapshots are received into folder.
func newTransport(inner raft.Transport, self raft.ServerID, folder string, logger *slog.Logger) (*transport, error) {
	preVote, ok := inner.(raft.WithPreVote)
	if !ok {
		return nil, fmt.Errorf("transport %T cannot pre-vote", inner)
	}
	t := &transport{
		Transport: inner, preVote: preVote, self: self, logger: logger,
		notifier: newCommitNotifier(inner.AppendEntries),
		consumer: make(chan raft.RPC), folder: folder, incoming: make(chan struct{}, maxIncoming),
		timeout: time.Second, done: make(chan struct{}),
	}
	return t, nil
}

// Consumer returns the channel from which raft takes requests.
func (t *transport) Consumer() <-chan raft.RPC { return t.consumer }

// serve starts to pass requests to r. It is called once. A test may leave r nil.
func (t *transport) serve(r *raft.Raft) {
	if r != nil {
		t.timeout = r.ReloadableConfig().HeartbeatTimeout
		t.raft.Store(r)
	}
	t.running.Go(t.receive)
}

// receive passes requests to raft. Snapshots, and requests that arrive while raft is busy, have their own goroutines,
// so that other requests do not wait for them.
func (t *transport) receive() {
	for {
		var rpc raft.RPC
		select {
		case rpc = <-t.Transport.Consumer():
		case <-t.done:
			return
		}
		refused := t.check(rpc.Command)
		if refused == nil && t.isFromLeader(rpc.Command) {
			t.heard.Store(new(time.Now()))
		}
		if req, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok {
			t.running.Go(func() { t.receiveSnapshot(rpc, req, refused) })
			continue
		}
		if refused != nil {
			t.logger.Warn("refuse a raft request", "request", fmt.Sprintf("%T", rpc.Command), "error", refused)
			rpc.Respond(nil, refused)
			continue
		}
		asked := rpc.Command
		rpc.Command = t.withoutCommitted(t.acceptCandidate(asked))
		select {
		case t.consumer <- rpc:
		default:
			t.running.Go(func() { t.waitForRaft(rpc, asked) })
		}
	}
}

// isFromLeader reports whether a request comes from the leader of this node's term, or of a later one.
func (t *transport) isFromLeader(command any) bool {
	term, _, leads := requestTerms(command)
	r := t.raft.Load()
	return leads && r != nil && term >= r.CurrentTerm()
}

// errBusy is the answer to a request that raft did not take in time.
var errBusy = errors.New("raft has been busy for too long")

// waitForRaft passes a request to raft when raft is ready. asked is the request as it arrived. After one timeout the
// sender no longer waits, and will ask again. So there are never many requests that wait.
func (t *transport) waitForRaft(rpc raft.RPC, asked any) {
	look := time.NewTicker(t.timeout / heartbeatLooks)
	defer look.Stop()
	for range heartbeatLooks {
		select {
		case t.consumer <- rpc:
			return
		case <-t.done:
			rpc.Respond(nil, raft.ErrTransportShutdown)
			return
		case <-look.C:
			if answer := t.answerHeartbeat(asked); answer != nil {
				rpc.Respond(answer, nil)
				return
			}
		}
	}
	rpc.Respond(nil, errBusy)
}

// heartbeatLooks is how often within a timeout a busy raft's transport looks whether it can answer a heartbeat.
const heartbeatLooks = 20

// answerHeartbeat answers a heartbeat in the place of a busy raft. It returns nil if only raft may answer.
//
// Raft has one goroutine, which also writes to the disk. If heartbeats waited for it, a leader would lose its place
// whenever the disks of a majority stall for longer than the timeout, and the election would need those disks too.
//
// Why it is safe: a leader goes on leading because of the answer, and does nothing else. Commits need answers to
// entries, which only raft gives, and reads need a round of their own. Even so, the answer is true. It says that this
// node had not voted in a later term when the heartbeat arrived.
//
//   - Terms: raft sets its term, on the disk and then in memory, before it votes in it or stands for election. The term
//     in memory never falls. So if it is still the heartbeat's, this node has given no vote in a later term, and no
//     other leader has been elected with its help. Raft's own answer at this moment would be the same.
//   - A vote under way: raft may be writing a later term, or its vote, at this moment. Then it forgot its leader
//     before, and it answers the candidate afterwards. A heartbeat that was answered before that vote proves nothing
//     about the time after it, as always.
//   - A node that stands for election, or leads, is no follower. Raft must then decide itself who has to step down.
//   - Nothing of raft changes here: not its term, its leader or the time of its last contact. That is what
//     hashicorp/raft#695 is about. When raft has finished with a request of the leader, it notes the time itself.
//
// Requests that name entries or a commit always wait for raft.
func (t *transport) answerHeartbeat(command any) *raft.AppendEntriesResponse {
	req, ok := command.(*raft.AppendEntriesRequest)
	r := t.raft.Load()
	if !ok || r == nil || len(req.Entries) > 0 || req.PrevLogEntry > 0 || req.LeaderCommitIndex > 0 {
		return nil
	}
	_, leader := r.LeaderWithID()
	if leader != raft.ServerID(req.ID) || r.State() != raft.Follower || r.CurrentTerm() != req.Term {
		return nil
	}
	return &raft.AppendEntriesResponse{RPCHeader: t.header(), Term: req.Term, LastLog: r.LastIndex(), Success: true}
}

// check returns why a request must not reach raft, nil if it may.
func (t *transport) check(command any) error {
	r := t.raft.Load()
	if r == nil {
		return nil
	}
	if req, ok := command.(*raft.TimeoutNowRequest); ok {
		// Raft itself would obey any server, in every state.
		if _, leader := r.LeaderWithID(); r.State() != raft.Follower || leader != raft.ServerID(req.ID) {
			return fmt.Errorf("%q asks this node to stand for election, but is not the leader that it follows", req.ID)
		}
		return nil
	}
	if req, ok := command.(*raft.RequestPreVoteRequest); ok && req.Term > r.CurrentTerm() {
		// Raft grants it to its own leader. But one that has stepped down waits a timeout before it asks, and one that has
		// restarted so quickly asks again.
		_, leader := r.LeaderWithID()
		if heard := t.heard.Load(); leader == raft.ServerID(req.ID) && heard != nil && time.Since(*heard) < t.timeout*3/4 {
			return fmt.Errorf(
				"%q asks for votes while it still leads: it has just restarted, or a clone of it may be running", req.ID)
		}
	}
	if err := checkForm(command); err != nil {
		return err
	}
	return t.terms.checkRequest(r.CurrentTerm(), command)
}

// leads reports whether this node's raft leads.
func (t *transport) leads() bool {
	r := t.raft.Load()
	return r != nil && r.State() == raft.Leader
}

func (t *transport) isShutDown() bool {
	r := t.raft.Load()
	return r != nil && r.State() == raft.Shutdown
}

// leadsTerm reports whether this node's raft leads in that term.
func (t *transport) leadsTerm(term uint64) bool {
	r := t.raft.Load()
	return r != nil && r.CurrentTerm() == term && r.State() == raft.Leader && r.CurrentTerm() == term
}

// acceptCandidate changes a request for a vote so that raft does not ask whether its own latest configuration has the
// candidate as a voter. The candidate's log says that it is one, and the entry that made it one may be missing in
// ours. If the old leader is gone for good, that log may be the only one that can win; with raft's check no server
// could be elected.
//
// A removed server that still asks for votes has a shorter log, and raft refuses it for that.
func (t *transport) acceptCandidate(command any) any {
	switch req := command.(type) {
	case *raft.RequestVoteRequest:
		asked := *req
		asked.ID = nil // then raft does not look it up, and votes for Addr
		return &asked
	case *raft.RequestPreVoteRequest:
		r := t.raft.Load()
		if r == nil {
			break
		}
		for _, s := range r.GetConfiguration().Configuration().Servers {
			if s.Suffrage == raft.Voter {
				asked := *req
				asked.ID = []byte(s.ID) // raft uses it for this check alone
				return &asked
			}
		}
	}
	return command
}

// withoutCommitted changes a leader's request so that raft does not compare entries that this node has and knows to be
// committed. Raft would look them up in its log. If only a snapshot has them, raft would not find them, refuse the
// request, and never catch up.
//
// This is safe. Raft refuses requests of an earlier term than its own. Any other leader has all entries that were
// committed in its term and before (leader completeness, section 5.4 of the Raft paper). So up to there its entries are
// the same as this node's. PrevLogEntry, the entry before the request's first one, is removed only if this node has it
// as well.
//
// Raft would also treat all entries in its log, up to the leader's commit index, as committed. Here the commit index
// ends with the last entry of the request, as in the paper: later entries may come from an old leader.
func (t *transport) withoutCommitted(command any) any {
	req, ok := command.(*raft.AppendEntriesRequest)
	if !ok {
		return command
	}
	rest := *req
	rest.LeaderCommitIndex = commitAfter(req)
	if t.hasCommitted(rest.PrevLogEntry) {
		rest.PrevLogEntry, rest.PrevLogTerm = 0, 0
	}
	for len(rest.Entries) > 0 && t.hasCommitted(rest.Entries[0].Index) {
		rest.Entries = rest.Entries[1:]
	}
	return &rest
}

// campaignRetry is how long campaign waits for raft before it asks may again.
const campaignRetry = 5 * time.Millisecond

// campaign makes raft stand for election now, as if the leader had asked it to, if may returns true. Raft obeys in
// every state, so may must return false on a leader and on a non-voter.
func (t *transport) campaign(may func() bool) bool {
	rpc := raft.RPC{Command: t.timeoutNow(), RespChan: make(chan raft.RPCResponse, 1)}
	for may() {
		select {
		case t.consumer <- rpc:
			return true
		case <-t.done:
			return false
		case <-time.After(campaignRetry):
		}
	}
	return false
}

// timeoutNow returns the request with which a leader asks its successor to stand for election.
func (t *transport) timeoutNow() *raft.TimeoutNowRequest {
	return &raft.TimeoutNowRequest{RPCHeader: t.header()}
}

// header returns the header of this server's messages, as raft fills it in.
func (t *transport) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(t.self), Addr: []byte(t.self)}
}

// handOver asks a server to stand for election as this leader's successor, and waits for its answer until ctx ends.
func (t *transport) handOver(ctx context.Context, to raft.Server) error {
	answer := make(chan error, 1)
	if !t.notifier.start(func() {
		answer <- t.TimeoutNow(to.ID, to.Address, t.timeoutNow(), &raft.TimeoutNowResponse{})
	}) {
		return raft.ErrTransportShutdown
	}
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// committed says that the entry with that index and term is committed and on this node's disk. If this node leads in
// that term, it tells its followers. Every node calls it before it applies entries; it never blocks.
func (t *transport) committed(index, term uint64) { t.notifier.committed(index, term) }

// published says that this node has published the entry with that index.
func (t *transport) published(index uint64) {
	t.applied.Store(max(index, t.applied.Load())) // raft's FSM goroutine alone calls this
}

// AppendEntries sends a heartbeat once, and any other request until the follower responds.
func (t *transport) AppendEntries(
	id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (err error) {
	t.retryUntil(id, req.Term, func() bool {
		*resp = raft.AppendEntriesResponse{}
		err = t.appendOnce(id, target, req, resp)
		return err == nil || lastCovered(req) == 0
	})
	return err
}

// appendOnce sends entries, and notes from the answer what the follower has.
func (t *transport) appendOnce(
	id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	t.resize(id, req)
	t.limitCommit(req)
	f := t.notifier.sending(id, target, req)
	began := time.Now()
	err := t.Transport.AppendEntries(id, target, req, resp)
	switch took := time.Since(began); {
	case t.raft.Load() == nil:
	case lastCovered(req) == 0: // a heartbeat
		t.noteRoundTrip(id, took, err)
	default:
		t.limits.record(id, req.Entries, took, t.timeout, err)
	}
	err = t.checkAnswer(id, resp.Term, err)
	t.notifier.answered(f, req, resp, err)
	return err
}

// limitCommit keeps the commit index of a request within this node's disk: see raftLog.
func (t *transport) limitCommit(req *raft.AppendEntriesRequest) {
	if t.log != nil && !skipDiskWait {
		req.LeaderCommitIndex = min(req.LeaderCommitIndex, t.log.durableIndex())
	}
}

// RequestVote asks a server for its vote.
func (t *transport) RequestVote(
	id raft.ServerID, target raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	began := time.Now()
	err := t.Transport.RequestVote(id, target, req, resp)
	t.noteRoundTrip(id, time.Since(began), err) // a new leader needs the distance before its first heartbeat
	return t.checkAnswer(id, resp.Term, err)
}

// RequestPreVote asks a server whether it would vote for this one.
func (t *transport) RequestPreVote(
	id raft.ServerID, target raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if t.abstains != nil && t.abstains() {
		return errors.New("this node does not stand for election at present")
	}
	err := t.preVote.RequestPreVote(id, target, req, resp)
	return t.checkAnswer(id, resp.Term, err)
}

// InstallSnapshot sends a snapshot, and stops if this server no longer leads. Otherwise raft's shutdown would wait
// for a snapshot that no server needs.
func (t *transport) InstallSnapshot(
	id raft.ServerID, target raft.ServerAddress,
	req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	sent := func() {}
	if t.log != nil {
		// Raft counts the entries to keep from the end of the log, which may grow a little after noteSnapshot.
		sent = t.log.sends(id, req.LastLogIndex-min(req.LastLogIndex, maxAppendEntries))
	}
	err := t.Transport.InstallSnapshot(id, target, req, resp, &snapshotWhileLeading{data, t.raft.Load()})
	if sent(); err != nil { // only raft can read the snapshot again: let it, once the follower responds
		t.retryUntil(id, req.Term, func() bool { return t.distances.responded(id) })
	}
	return t.checkAnswer(id, resp.Term, err)
}

// snapshotWhileLeading is a snapshot whose Read fails when the sender no longer leads.
type snapshotWhileLeading struct {
	data io.Reader
	raft *raft.Raft
}

func (s *snapshotWhileLeading) Read(b []byte) (int, error) {
	if s.raft != nil && s.raft.State() != raft.Leader {
		return 0, raft.ErrLeadershipLost
	}
	return s.data.Read(b)
}

// checkAnswer returns an error if an answer has a term that no election can have reached.
func (t *transport) checkAnswer(from raft.ServerID, term uint64, err error) error {
	if r := t.raft.Load(); r != nil && err == nil {
		if err = t.terms.checkTerm(r.CurrentTerm(), term); err != nil {
			err = fmt.Errorf("response of %s: %w", from, err)
		}
	}
	return err
}

// SetHeartbeatHandler does nothing: heartbeats go through Consumer like all requests.
func (t *transport) SetHeartbeatHandler(func(raft.RPC)) {}

// LocalAddr returns this server's id.
func (t *transport) LocalAddr() raft.ServerAddress { return raft.ServerAddress(t.self) }

// EncodePeer returns the server's id, whatever its address is.
func (t *transport) EncodePeer(id raft.ServerID, _ raft.ServerAddress) []byte { return []byte(id) }

// DecodePeer is the inverse of EncodePeer.
func (t *transport) DecodePeer(b []byte) raft.ServerAddress { return raft.ServerAddress(b) }

// Close stops the commit notices and closes the inner transport if it can be closed.
func (t *transport) Close() error {
	t.notifier.stop()
	var err error
	if c, ok := t.Transport.(raft.WithClose); ok {
		err = c.Close()
	}
	t.closing.Do(func() { close(t.done) })
	t.running.Wait()
	t.notifier.wait() // after the close, which ends the requests under way
	return err
}
