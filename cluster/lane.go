package cluster

import (
	"time"

	"conclave/fsm"
)

// Lane is a client connection's queue of commands. They are applied in the order of Submit, whatever happens to
// leaders. Lanes take turns, so that no client fills the node's batches alone. Only one goroutine at a time may use a
// lane.
type Lane struct {
	b     *batcher
	queue []*pendingCommand // guarded by b.mu
}

// pendingCommand is a command that waits for its outcome.
type pendingCommand struct {
	command  *fsm.Command
	encoded  []byte
	span     string // of the client's request, "" if it is not traced
	size     int    // the first command of a group has that of all, and the others 0
	large    bool   // of the first command: small commands of other lanes may pass the group
	more     int    // so many commands after it must be in the same batch
	deadline time.Time
	reply    func(*fsm.Result, error)
}

// Submit queues a command. done is called exactly once, within Config.Deadline, in the order of Submit per lane, after
// this node has published the change. A command that is refused at once (malformed, or the node is overloaded) is
// answered before earlier ones, on the caller's goroutine. So is every command while there is no leader for long. done
// must not block. c must not be changed afterwards. The error is nil, *UnavailableError or *UnknownError; refusals are
// in the result.
func (l *Lane) Submit(c *fsm.Command, done func(*fsm.Result, error)) { l.SubmitTraced("", c, done) }

// SubmitTraced is like Submit, for a client's request that has a span; see Step.
func (l *Lane) SubmitTraced(span string, c *fsm.Command, done func(*fsm.Result, error)) {
	if res, err := l.submit(&pendingCommand{command: c, span: span, reply: done}); res != nil || err != nil {
		done(res, err)
	}
}

// SubmitGroup is like SubmitTraced for the commands of a Group, which reach the log together or not at all. Each is
// still applied or refused by itself, and done is called with its index. If one is malformed, all get its refusal.
func (l *Lane) SubmitGroup(span string, commands []*fsm.Command, done func(int, *fsm.Result, error)) {
	if len(commands) == 0 {
		return
	}
	group := make([]*pendingCommand, len(commands))
	for i, c := range commands {
		group[i] = &pendingCommand{command: c, reply: func(res *fsm.Result, err error) { done(i, res, err) }}
	}
	group[0].span = span
	if res, err := l.submit(group...); res != nil || err != nil {
		for i := range commands {
			done(i, res, err)
		}
	}
}

// submit queues all of the commands, or returns why it queues none. They have one deadline, so they also expire
// together.
func (l *Lane) submit(group ...*pendingCommand) (*fsm.Result, error) {
	first, view, deadline := group[0], l.b.machine.View(), time.Now().Add(l.b.deadline)
	for _, p := range group {
		p.deadline = deadline
		first.size += p.command.Size()
		if no := checkCommand(view, p.command, first.size); no != nil {
			return &fsm.Result{Rev: view.Rev(), Refusal: no}, nil
		}
		if err := p.encode(); err != nil {
			return nil, err
		}
	}
	first.large = first.size > smallCommand
	return nil, l.push(group)
}

func (p *pendingCommand) encode() (err error) {
	p.encoded, err = fsm.EncodeCommand(p.command)
	if err != nil {
		return &UnavailableError{err.Error()}
	}
	return nil
}

// push queues a group whose commands have been checked, measured and encoded.
func (l *Lane) push(group []*pendingCommand) error {
	b, first := l.b, group[0]
	if why := b.whyNoWrites(); why != "" {
		return &UnavailableError{why}
	}
	if b.link.longWithoutLeader() {
		return &UnavailableError{"there has been no leader for some time"}
	}
	b.mu.Lock()
	if b.closed || b.queuedBytes+first.size > maxQueuedBytes || len(group) > maxBatchCommands {
		reason := "the node is overloaded"
		if b.closed {
			reason = "the node is closing"
		}
		b.mu.Unlock()
		return &UnavailableError{reason}
	}
	first.more = len(group) - 1
	b.queuedBytes += first.size
	b.queuedCommands += len(group)
	if l.queue = append(l.queue, group...); len(l.queue) == len(group) {
		b.enqueue(l)
	}
	b.reportOpen()
	due := b.due(time.Now())
	b.mu.Unlock()
	if due {
		b.wake.send()
	}
	return nil
}

// enqueue puts a lane that has commands behind the other lanes. The caller holds mu.
func (b *batcher) enqueue(l *Lane) {
	if l.queue[0].large {
		b.large = append(b.large, l)
	} else {
		b.small = append(b.small, l)
	}
}

// checkCommand refuses commands that must not reach the log, because some replica could not read them.
func checkCommand(v *fsm.View, c *fsm.Command, size int) *fsm.Refusal {
	if size > fsm.MaxCommandBytes {
		return &fsm.Refusal{
			Code: fsm.CodeLimitExceeded, Message: "the command is too large",
			Details: fsm.Details{Limit: "command_bytes", Max: fsm.MaxCommandBytes, Actual: int64(size)},
		}
	}
	if no := c.Check(); no != nil {
		return no
	}
	return c.CheckRules(v.Rules())
}
