// Package series applies the independent writes of one socket request, in order and each at most once. To the state
// machine, each is an ordinary command with an id of its own, so it has its own revision and its own remembered answer.
//
// Commands enter the log in groups, all of a group or none, and a group waits for the one before it. So the writes that
// have reached the log are always the first ones, and a repeat can go on where an earlier copy has stopped. After a
// conflict that stops the rest, the state machine skips the rest of the group.
//
// Package socket calls it. It starts no goroutine, and only one at a time may use a Series.
package series

import (
	"context"
	"sync"
	"time"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
)

const (
	// maxReturned is the size of returned values after which no further write is attempted.
	maxReturned = 1 << 20
	// itemBytes is about the work of an empty command.
	itemBytes = 512
	// outcomeBytes is about the size of one outcome without its values.
	outcomeBytes = 64
)

// Series is a request `writes` in progress. Set its fields, Add the writes, and Run it once.
type Series struct {
	Node      service.Node
	Service   *service.Service
	Limits    *limit.Limits
	Lane      service.Lane
	Room      string
	Arrival   service.Arrival
	Span      string // "" if the request is not traced
	Translate func(error) *wire.Error

	steps    []step // those that will not be attempted are cut off
	next     int    // the first step that was not submitted
	decided  int    // so many steps have reached the log with an earlier copy of the request
	admitted int
	logged   bool // some command has a result
	returned int  // bytes of the values in the results

	locked map[lockedKey]*wire.Error
}

// step is one write of a series.
type step struct {
	protocol.Write
	command      *fsm.Command
	ticket       service.Ticket
	wasForbidden bool // in an earlier copy of the request
	result       *fsm.Result
	refusal      *wire.Error
}

type lockedKey struct {
	store, key string
	fence      uint64
	index      int
}

// groupLane is a lane that can keep commands together; see cluster.Lane. On any other, each group has one command.
type groupLane interface {
	SubmitGroup(span string, commands []*fsm.Command, done func(int, *fsm.Result, error))
}

// Add appends a write with its command, which lacks the transaction. It returns about how much memory its result
// takes.
func (s *Series) Add(w protocol.Write, c *fsm.Command) (bytes int) {
	st := step{Write: w, command: c, refusal: w.Fault}
	if c.Txn = w.Txn; w.Txn != nil {
		bytes = protocol.AnswerSize(w.Txn)
		if no := c.Check(); no != nil {
			st.refusal = protocol.Refusal(no)
		}
	}
	s.steps = append(s.steps, st)
	return bytes
}

// Run waits for the outcomes, or returns the error of the whole request. That is safe to retry only if this copy of the
// request has applied nothing.
func (s *Series) Run(ctx context.Context) *wire.Error {
	bad := s.run(ctx)
	if bad != nil && bad.Retry == wire.RetrySafe && s.logged {
		return wire.Errorf(wire.UnknownOutcome, "only some of the writes have an outcome: %s", bad.Message)
	}
	return bad
}

// Size returns about how many bytes AppendOutcomes appends.
func (s *Series) Size() int { return s.returned + len(s.steps)*outcomeBytes }

// AppendOutcomes appends the result of the request, and counts its refusals.
func (s *Series) AppendOutcomes(b []byte, m *metrics.Set) []byte {
	b = append(b, `{"outcomes":[`...)
	for i := range s.steps {
		if i > 0 {
			b = append(b, ',')
		}
		if st := &s.steps[i]; st.refusal != nil {
			m.Errors.WithLabelValues(string(st.refusal.Code)).Inc()
			b = append(append(b, `{"error":`...), protocol.Marshal(st.refusal)...)
		} else {
			b = st.AppendResult(append(b, `{"ok":`...), st.result)
		}
		b = append(b, '}')
	}
	return append(b, ']', '}')
}

func (s *Series) run(ctx context.Context) *wire.Error {
	if bad := s.recall(ctx); bad != nil {
		return bad
	}
	for s.next < len(s.steps) {
		if st := &s.steps[s.next]; st.IsLeft() || s.returned >= maxReturned && s.next >= s.decided && st.refusal == nil {
			return s.skipRest(ctx)
		}
		group, bad := s.gather(ctx)
		switch {
		case len(group) > 0: // its results correct the estimates of work, so a refused write gets another try
			bad = s.apply(ctx, group)
		case bad != nil && bad.Code == wire.RateLimited && s.logged && s.next >= s.decided:
			return s.skipRest(ctx)
		}
		if bad != nil {
			return bad
		}
	}
	return nil
}

// gather admits the next steps that can enter the log together, and returns their indexes. It stops at a refusal that
// can be retried, and returns that too.
func (s *Series) gather(ctx context.Context) (group []int, _ *wire.Error) {
	_, together := s.Lane.(groupLane)
	first, returned := s.next, s.returned
	var size cluster.Group
	for ; s.next < len(s.steps); s.next++ {
		st := &s.steps[s.next]
		if st.IsLeft() || s.next > first && s.next >= s.decided && returned >= maxReturned {
			break
		}
		grown := size
		if len(group) > 0 && !together || !grown.Add(st.command.Size()) {
			break
		}
		if st.refusal != nil {
			continue
		}
		var err error
		arrival := s.Arrival
		arrival.Pipelined, arrival.Place, arrival.Parts = true, s.admitted+1, len(s.steps)
		if st.ticket, err = s.Service.Admit(ctx, st.command, arrival); err != nil {
			bad := s.Translate(err)
			if bad.Retry != wire.RetryNever {
				return group, bad
			}
			st.refusal = bad
			continue
		}
		s.admitted++
		group, size, returned = append(group, s.next), grown, returned+s.mayReturn(st.command.Txn)
	}
	return group, nil
}

// stops reports whether a conflict of this step ends the series. It does not if an earlier copy has gone beyond it.
func (s *Series) stops(i int) bool { return s.steps[i].StopOnConflict && i+1 >= s.decided }

// mayReturn estimates the size of the values in the result of an admitted transaction, or in its conflict.
func (s *Series) mayReturn(t *fsm.Txn) (bytes int) {
	session := s.Node.View().Session(s.Room)
	for _, branch := range [...][]fsm.Operation{t.Then, t.Else} {
		for i := range branch {
			if op := &branch[i]; session != nil && (op.Kind == fsm.OpGet || op.Kind.Computes() || op.If != nil) {
				bytes += s.Limits.Meter.Pending(s.Room, op.Store, op.Key)
				if e := session.Entry(op.Store, op.Key); e != nil {
					bytes += len(e.Value)
				}
			}
		}
	}
	return bytes
}

// apply submits a group, and notes its outcomes.
func (s *Series) apply(ctx context.Context, group []int) *wire.Error {
	commands := make([]*fsm.Command, len(group))
	for n, i := range group {
		if commands[n] = s.steps[i].command; s.stops(i) {
			commands[n].Txn.Skips = uint64(len(group) - 1 - n)
		}
	}
	results, errs := s.submit(ctx, commands)
	for n, i := range group {
		s.Service.Settle(commands[n], s.steps[i].ticket, results[n])
	}
	for n, i := range group {
		if errs[n] != nil {
			return s.Translate(errs[n])
		}
		st, res := &s.steps[i], results[n]
		no := res.Refusal
		switch {
		case idIsTaken(no) && s.logged: // see skipRest
			s.steps = s.steps[:i]
			return nil
		case idIsTaken(no), no != nil && no.Code == fsm.CodeUnavailable, s.Arrival.Repeat && isShutOut(no):
			return protocol.Refusal(no)
		case st.wasForbidden:
			no = forbiddenAgain(st.Txn, no)
		}
		s.logged, s.returned = true, s.returned+protocol.ValueBytes(res)
		if st.result = res; no != nil {
			st.refusal = s.explain(ctx, no)
		}
		if s.stops(i) && no != nil && no.Code == fsm.CodeUnknownOutcome {
			s.forgetRest(i)
			return nil
		}
		if s.stops(i) && st.command.Txn.StopsAt(res) {
			s.steps = s.steps[:i+1]
			return nil
		}
	}
	return nil
}

// submit waits for the results of commands.
func (s *Series) submit(ctx context.Context, commands []*fsm.Command) ([]*fsm.Result, []error) {
	results, errs := make([]*fsm.Result, len(commands)), make([]error, len(commands))
	var all sync.WaitGroup
	all.Add(len(commands))
	done := func(i int, res *fsm.Result, err error) {
		results[i], errs[i] = res, err
		all.Done()
	}
	if lane, ok := s.Lane.(groupLane); ok {
		lane.SubmitGroup(s.Span, commands, done)
	} else {
		for i, c := range commands {
			s.Lane.SubmitTraced(s.Span, c, func(res *fsm.Result, err error) { done(i, res, err) })
		}
	}
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	all.Wait()
	return results, errs
}

// explain translates a refusal. It asks the leader only once how long the holder of a key has left.
func (s *Series) explain(ctx context.Context, no *fsm.Refusal) *wire.Error {
	if no.Code != fsm.CodeLocked {
		return s.Translate(no)
	}
	at := lockedKey{no.Details.Store, no.Details.Key, no.Details.Fence, -1}
	if no.Details.Index != nil {
		at.index = *no.Details.Index
	}
	if s.locked == nil {
		s.locked = map[lockedKey]*wire.Error{}
	}
	if s.locked[at] == nil {
		s.locked[at] = s.Translate(s.Service.ExplainLocked(ctx, s.Room, no))
	}
	return s.locked[at]
}
