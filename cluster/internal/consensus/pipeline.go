package consensus

//lint:file-ignore SA1019 Leader is deprecated, but raft still fills it.

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// pipelineWindow is how many of raft's requests may be without a response. As many commit notices may be, too.
const pipelineWindow = 32

// PipelineDepth is how many requests the pipeline of the inner transport must accept without waiting for a response.
const PipelineDepth = 4 * pipelineWindow

// shortestTimer is the shortest wait that is worth a timer. In an idle process, Go's timers fire up to 1 ms late.
const shortestTimer = 1500 * time.Microsecond

var (
	errPipelineEnded = errors.New("the pipeline has ended")
	errFarBehind     = errors.New("the follower is too far behind for a pipeline")
)

// pipeline sends entries and commit notices to one follower in one term, in order and without waiting for responses.
// It wraps the pipeline of the inner transport, so the follower receives ordinary requests. Raft allows those to be
// late, lost or repeated, so nothing here affects safety, except for what transport.promise adds.
//
// With raft's own pipeline a follower can hang for ever (hashicorp/raft#612): after a refusal raft stops reading
// responses, and its sender waits for room that only reading makes. Here the goroutine collect reads every response,
// the windows are smaller than the buffers below them, and the first failure ends all waits. Raft then goes back to
// one request at a time, until one succeeds.
type pipeline struct {
	t      *transport
	id     raft.ServerID
	target raft.ServerAddress
	inner  raft.AppendPipeline

	responses chan raft.AppendFuture // for raft
	requests  chan struct{}          // holds one for each of raft's requests without a response
	notices   chan struct{}          // holds one for each notice without a response
	wake      chan struct{}          // a notice may be due
	written   chan struct{}          // the follower or this node has written entries
	ended     chan struct{}
	end       func() // closes ended

	sending chan struct{}             // holds one while a request is sent, and guards the next three fields
	header  raft.AppendEntriesRequest // raft's last request without its entries, for its sender and term
	sent    uint64                    // the last entry that was sent
	told    uint64                    // the highest commit index that was sent

	mu       sync.Mutex
	underWay []sentRequest // the oldest first
	writes   int           // those of them that have entries
	took     time.Duration // until the response to a request with entries, smoothed
}

// sentRequest is a request without a response.
type sentRequest struct {
	progress *followerProgress
	window   chan struct{} // pipeline.requests or pipeline.notices
}

// AppendEntriesPipeline implements raft.Transport.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	inner, err := t.Transport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	p := &pipeline{
		t: t, id: id, target: target, inner: inner, responses: make(chan raft.AppendFuture, pipelineWindow),
		requests: make(chan struct{}, pipelineWindow), notices: make(chan struct{}, pipelineWindow),
		wake: make(chan struct{}, 1), written: make(chan struct{}, 1), sending: make(chan struct{}, 1),
		ended: make(chan struct{}),
	}
	p.end = sync.OnceFunc(func() {
		close(p.ended)
		t.notifier.takeBack(p)
	})
	if !t.notifier.start(p.collect) || !t.notifier.start(p.notify) {
		return nil, errors.Join(raft.ErrTransportShutdown, p.Close())
	}
	return p, nil
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.responses }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.end()
	return p.inner.Close()
}

// AppendEntries implements raft.AppendPipeline.
func (p *pipeline) AppendEntries(
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	if !p.take(p.requests) {
		return nil, errPipelineEnded
	}
	if more := p.t.resize(p.id, req); more {
		p.end() // in a pipeline raft would send the rest only with its next entry; without one it goes on at once
		return nil, errFarBehind
	}
	p.t.limitCommit(req)
	req.LeaderCommitIndex = max(req.LeaderCommitIndex, p.t.promise(p.id, req.Term, lastCovered(req)))
	if !p.take(p.sending) {
		return nil, errPipelineEnded
	}
	first := p.header.Term == 0
	p.header = *req
	p.header.Entries, p.header.Leader = nil, nil //nolint:staticcheck // see IsPipelinedNotice
	p.sent = lastCovered(req)
	future, err := p.send(req, resp, p.requests)
	<-p.sending
	if err != nil {
		return nil, err
	}
	if first { // only now: until the first request, the pipeline does not know what the follower has
		p.t.notifier.handTo(p, req.Term)
	}
	if first || p.mayNotify(req) {
		poke(p.wake)
	}
	if len(req.Entries) > 0 {
		p.holdBack(lastCovered(req))
	}
	return future, nil
}

// mayNotify reports whether a notice may have become due while a request was sent. Later changes wake notify anyway.
func (p *pipeline) mayNotify(sent *raft.AppendEntriesRequest) bool {
	return p.t.log == nil || min(p.t.log.durableIndex(), lastCovered(sent)) > sent.LeaderCommitIndex
}

// take waits for room in a channel. It returns false if the pipeline has ended.
func (p *pipeline) take(room chan struct{}) bool {
	select {
	case room <- struct{}{}:
		return !p.hasEnded()
	case <-p.ended:
		return false
	}
}

func (p *pipeline) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// send sends a request, for which the caller has taken room in a window. The caller holds sending.
func (p *pipeline) send(
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, window chan struct{},
) (raft.AppendFuture, error) {
	p.told = max(p.told, commitAfter(req))
	progress := p.t.notifier.sending(p.id, p.target, req)
	p.mu.Lock()
	p.underWay = append(p.underWay, sentRequest{progress, window})
	if len(req.Entries) > 0 {
		p.writes++
	}
	p.mu.Unlock()
	future, err := p.inner.AppendEntries(req, resp)
	if err != nil {
		p.end()
	}
	return future, err
}

// holdBack waits for as long as the follower needs to write a request, or until it has written all. The entries of
// that time then go into one request. A follower syncs its disk once for each, so a slow one would fall behind.
// Work that is small beside the distance is not worth the wait. It grows as soon as requests queue up.
//
// A wait that is too short for a timer ends when this node has written the request's last entry itself.
func (p *pipeline) holdBack(last uint64) {
	trip := p.t.distances.to(p.id)
	p.mu.Lock()
	work := p.took - trip
	if p.took == 0 { // a new pipeline waits for its first response, or it would fill its window with tiny requests
		work = p.t.timeout / 10
	}
	p.mu.Unlock()
	if work <= trip/4 {
		return
	}
	timer := time.NewTimer(work)
	defer timer.Stop()
	short := work < shortestTimer && p.t.log != nil
	for p.isWriting() && (!short || p.t.log.durableIndex() < last) {
		select {
		case <-p.written:
		case <-timer.C:
			return
		case <-p.ended:
			return
		}
	}
}

func (p *pipeline) isWriting() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.writes > 0
}

// notify sends commit notices (see commitNotifier). They follow their entries, so they need not wait until the follower
// has confirmed those.
func (p *pipeline) notify() {
	for {
		select {
		case <-p.wake:
		case <-p.ended:
			return
		}
		if !p.take(p.notices) || !p.take(p.sending) {
			return
		}
		req := p.header
		index := p.t.promise(p.id, req.Term, p.sent)
		if newest := p.t.notifier.newestOf(req.Term); newest <= p.sent {
			index = max(index, newest)
		}
		if index > p.told { // both kinds of index are of this term
			req.PrevLogEntry, req.PrevLogTerm, req.LeaderCommitIndex = index, req.Term, index
			_, _ = p.send(&req, new(raft.AppendEntriesResponse), p.notices) // a failure ends the pipeline
		} else {
			<-p.notices
		}
		<-p.sending
	}
}

// IsPipelinedNotice reports whether a request is a commit notice from a pipeline. Its sender does not wait for the
// response, so the receiver may send that with a later one. Only these requests lack the deprecated field Leader.
func IsPipelinedNotice(command any) bool {
	req, ok := command.(*raft.AppendEntriesRequest)
	//nolint:staticcheck // raft still fills the deprecated field
	return ok && len(req.Leader) == 0 && len(req.Entries) == 0 && req.PrevLogEntry > 0
}

// collect reads the responses, until the first failure or refusal. It passes them on to raft, except for the successes
// of notices.
func (p *pipeline) collect() {
	defer p.end()
	for {
		var future raft.AppendFuture
		select {
		case future = <-p.inner.Consumer():
		case <-p.ended:
			return
		case <-p.t.done:
			return
		}
		req, resp, took := future.Request(), future.Response(), time.Since(future.Start())
		err := future.Error()
		err = p.t.checkAnswer(p.id, resp.Term, err)
		sent := p.answered(req, took)
		p.t.notifier.answered(sent.progress, req, resp, err)
		if err != nil {
			// Raft never reads a future's error, and counts each future as contact with the follower. So it must not
			// see a timeout. A quick failure is passed on as a refusal, which makes raft send the entries again sooner.
			if took > p.t.timeout/10 {
				return
			}
			*resp = raft.AppendEntriesResponse{}
		}
		success := resp.Success
		if sent.window == p.requests || !success {
			select {
			case p.responses <- future:
			case <-p.ended:
				return
			case <-p.t.done:
				return
			}
		}
		if !success {
			return
		}
		<-sent.window
	}
}

// answered removes the oldest request that is under way, and returns it.
func (p *pipeline) answered(req *raft.AppendEntriesRequest, took time.Duration) sentRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	sent := p.underWay[0]
	p.underWay = p.underWay[1:]
	if len(req.Entries) > 0 {
		if p.took == 0 {
			p.took = took
		}
		p.took += (took - p.took) / 4
		p.writes--
		poke(p.written)
	}
	return sent
}

// poke wakes the goroutine that receives from a channel of capacity 1.
func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
