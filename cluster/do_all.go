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

// DoAll is Do for up to a few hundred independent commands, which reach the log together and in this order, or not at all.
// A malformed one is refused alone. It always waits for the outcomes, which takes at most Config.Deadline.
//
// Other clients wait for the commands no longer than if each had come alone: unless one of them is large, they count as
// small together.
func (n *Node) DoAll(calls []*Call) {
	b := n.batcher
	deadline, view := time.Now().Add(b.deadline), b.machine.View()
	pending := make([]pendingCommand, len(calls))
	group := make([]*pendingCommand, 0, len(calls))
	var outcomes sync.WaitGroup
	size, large := 0, false
	for i, call := range calls {
		own := call.Command.Size()
		if no := checkCommand(view, call.Command, own); no != nil {
			call.Result = &fsm.Result{Rev: view.Rev(), Refusal: no}
			continue
		}
		pending[i] = pendingCommand{
			command: call.Command, span: n.tracer.spanOf(call.Context), deadline: deadline,
			reply: func(r *fsm.Result, err error) {
				call.Result, call.Err = r, err
				outcomes.Done()
			},
		}
		group, size, large = append(group, &pending[i]), size+own, large || own > smallCommand
	}
	if len(group) == 0 {
		return
	}
	group[0].size, group[0].large = size, large
	outcomes.Add(len(group))
	if err := n.NewLane().push(group); err != nil {
		for _, p := range group {
			p.reply(nil, err)
		}
	}
	outcomes.Wait()
}
