package cluster

import (
	"context"
	"sync"
	"time"

	"conclave/fsm"
)

// Call is one command of DoAll. Result and Err are what Do would have returned.
type Call struct {
	Context context.Context // only for its span
	Command *fsm.Command
	Result  *fsm.Result
	Err     error
}

// errAfterFailure is the outcome of the commands that follow a group without one.
var errAfterFailure = &UnavailableError{"earlier parts of the batch have failed, so this write was not attempted"}

// DoAll is Do for up to a few hundred independent commands, which are applied in this order. They reach the log in
// groups, each after the outcome of the one before. A malformed command is refused alone, and one that would overtake a
// refused one is not attempted: see fsm.Stops. DoAll always waits for the outcomes, which takes at most Config.Deadline
// for each group.
//
// Other clients wait for the commands no longer than if each had come alone: unless one of them is large, they count as
// small together.
func (n *Node) DoAll(calls []*Call) {
	p := pipeline{node: n, view: n.batcher.machine.View()}
	if len(calls) > 1 && p.view.KnowsPipelines() {
		p.id = n.batcher.pipelines.Add(1)
	}
	pending := make([]pendingCommand, len(calls))
	for i, call := range calls {
		p.add(call, &pending[i])
	}
	p.flush()
}

// pipeline is one DoAll in progress.
type pipeline struct {
	node *Node
	view *fsm.View
	id   uint64 // see fsm.Command.Pipeline

	// The commands that reach the log next.
	group    Group
	calls    []*Call
	pending  []*pendingCommand
	outcomes sync.WaitGroup

	stops  fsm.Stops // by the earlier groups
	failed bool      // one of them has no outcome
}

// add puts a call into the next group, or gives it its outcome.
func (p *pipeline) add(call *Call, pending *pendingCommand) {
	cmd := call.Command
	cmd.Pipeline = p.id
	size := cmd.Size()
	if no := checkCommand(p.view, cmd, size); no != nil {
		call.Result = &fsm.Result{Rev: p.view.Rev(), Refusal: no}
		return
	}
	*pending = pendingCommand{command: cmd, span: p.node.tracer.spanOf(call.Context), size: size}
	if call.Err = pending.encode(); call.Err != nil {
		return
	}
	if !p.group.Add(len(pending.encoded)) {
		p.flush()
		p.group.Add(len(pending.encoded))
	}
	if p.failed {
		call.Err = errAfterFailure
		return
	}
	if no := p.stops.Check(cmd); no != nil {
		call.Result = &fsm.Result{Rev: p.view.Rev(), Refusal: no}
		p.stops.Note(cmd, call.Result)
		return
	}
	pending.reply = func(r *fsm.Result, err error) {
		call.Result, call.Err = r, err
		p.outcomes.Done()
	}
	p.calls, p.pending = append(p.calls, call), append(p.pending, pending)
}

// flush submits the group, and waits for its outcomes.
func (p *pipeline) flush() {
	calls, group := p.calls, p.pending
	p.group, p.calls, p.pending = Group{}, nil, nil
	if len(group) == 0 {
		return
	}
	deadline, size, large := time.Now().Add(p.node.batcher.deadline), 0, false
	for _, c := range group {
		size, large = size+c.size, large || c.size > smallCommand
		c.size, c.deadline = 0, deadline
	}
	group[0].size, group[0].large = size, large
	p.outcomes.Add(len(group))
	if err := p.node.NewLane().push(group); err != nil {
		for _, c := range group {
			c.reply(nil, err)
		}
	}
	p.outcomes.Wait()
	for _, call := range calls {
		if call.Err != nil {
			p.failed = true
			return
		}
		p.stops.Note(call.Command, call.Result)
	}
}
