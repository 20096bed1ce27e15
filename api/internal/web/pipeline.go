package web

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
)

// These refuse the writes of a batch that follow a failed read, and another token's refusal.
var (
	errAfterFailure = wire.Errorf(wire.Unavailable, "earlier parts of the batch have failed, so this write was not attempted")
	errAfterRefusal = wire.Errorf(wire.Unavailable, "an earlier write of the batch was refused, so this one was not attempted")
)

// pipeline serves the writes of a batch. It runs their handlers in order, each on a coroutine, until they have a command.
// Then it submits the commands together, and lets the handlers respond.
//
// Until the commands are submitted, only one of the coroutines runs at a time, so the fields need no lock.
type pipeline struct {
	waiting []*part         // for the results of their commands, in order
	debt    time.Duration   // the longest pause that a part has asked for
	stopped map[string]stop // by room, or for allRooms
}

// stop is the refusal of a write that its client will send again.
type stop struct {
	refusal *wire.Error
	token   service.SealedToken
}

// allRooms is no room's name.
const allRooms = "*"

// begin runs the handler of a write until it has a command, or has responded.
func (s *Front) begin(p *part, serve func()) {
	p.runner = s.runners.take()
	if p.runner.run(serve) {
		s.runners.give(p.runner)
		return
	}
	p.batch.waiting = append(p.batch.waiting, p)
}

// submit is Node.Do for a part. It suspends the handler until the pipeline has the result.
func (p *part) submit(ctx context.Context, cmd *fsm.Command) (*fsm.Result, error) {
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	p.call = cluster.Call{Context: ctx, Command: cmd}
	p.runner.suspend()
	return p.call.Result, p.call.Err
}

// finish applies the commands of the waiting parts, and resumes their handlers. Those that may wait again are added to
// running.
func (s *Front) finish(ctx context.Context, pipe *pipeline, running *sync.WaitGroup) {
	sleep(ctx, pipe.debt)
	calls := make([]*cluster.Call, len(pipe.waiting))
	for i, p := range pipe.waiting {
		calls[i] = &p.call
	}
	if service.SharedReadFailed(ctx) { // a second wait would exceed the deadline
		for _, call := range calls {
			call.Err = errAfterFailure
		}
	} else if len(calls) > 0 {
		s.node.DoAll(calls)
	}
	for _, p := range pipe.waiting {
		s.resume(p, running)
	}
}

// resume lets a handler respond. After anything but a first success, it may ask the leader about a lease, so then the
// other parts do not wait for it.
func (s *Front) resume(p *part, running *sync.WaitGroup) {
	if protocol.Outcome(p.call.Result, p.call.Err) == nil && !p.call.Result.Repeated {
		s.respond(p)
		return
	}
	running.Go(func() { s.respond(p) })
}

func (s *Front) respond(p *part) {
	p.runner.resume()
	s.runners.give(p.runner)
}

// isAdmitting reports whether the part is a write whose command has not been submitted. p may be nil.
func (p *part) isAdmitting() bool { return p != nil && p.runner != nil && p.call.Command == nil }

// checkOrder refuses a write that would overtake an earlier one of its batch, in any room that it writes.
func (p *part) checkOrder(r *http.Request, cmd *fsm.Command) *wire.Error {
	p.otherRooms, p.isDecoded = cmd.Txn.OtherWrittenRooms(), true
	if p.batch.stopped == nil {
		return nil
	}
	for _, room := range append([]string{cmd.Room, allRooms}, p.otherRooms...) {
		switch earlier := p.batch.stopped[room]; {
		case earlier.refusal == nil:
		case earlier.token == service.Bearer(r.Header):
			return earlier.refusal
		default:
			return errAfterRefusal
		}
	}
	return nil
}

// noteRefusal stops the later writes of a batch in the rooms of a part, if that part is to be sent again.
func noteRefusal(c *gin.Context, e *wire.Error) {
	p := partOf(c.Request)
	if !p.isAdmitting() || e != ErrAlone && e.Retry != wire.RetrySafe && e.Code != wire.Unauthenticated {
		return
	}
	if p.batch.stopped == nil {
		p.batch.stopped = map[string]stop{}
	}
	refused := stop{e, service.Bearer(c.Request.Header)}
	for _, room := range append([]string{roomOf(c)}, p.otherRooms...) {
		p.batch.stopped[room] = refused
	}
	if !p.isDecoded && strings.HasSuffix(c.FullPath(), "/txn") { // its body may name any room
		p.batch.stopped[allRooms] = refused
	}
}

// pause makes a request wait. The writes of a batch wait together, once they all are admitted.
func pause(r *http.Request, wait time.Duration) {
	if p := partOf(r); p.isAdmitting() {
		p.batch.debt = max(p.batch.debt, wait)
		return
	}
	sleep(r.Context(), wait)
}
