package series

import (
	"context"
	"slices"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// A repeat of a series gets its outcomes from the log's memory of answers. This file adds the two outcomes that the log
// does not remember by itself: "forbidden" and "not attempted".

// recall finds out how far earlier copies of the request have come. A write without an answer before one with an answer
// was forbidden. It must not run again: it may be allowed by now, and would then take effect out of order.
func (s *Series) recall(ctx context.Context) *wire.Error {
	v := s.Node.View()
	if s.Arrival.Repeat {
		var err error
		if v, err = s.Node.Read(ctx); err != nil {
			return s.Translate(err)
		}
	}
	session := v.Session(s.Room)
	for i := range s.steps { // the first one may have been forbidden
		if st := &s.steps[i]; session.Answered(st.command) {
			if no := session.OtherRequest(st.command); no != nil && session.OtherRequest(st.skipped()) != nil {
				return protocol.Refusal(no) // before its further writes, whose ids may be unused, are applied
			}
			break
		}
	}
	for i := len(s.steps) - 1; i >= 0; i-- {
		if st := &s.steps[i]; session.Answered(st.command) {
			s.decided = max(s.decided, i+1)
		} else if i < s.decided && st.refusal == nil && !st.IsLeft() {
			st.wasForbidden = true
			st.command.Txn, st.command.Client, st.command.Request, st.command.Hash = dryRun(st.Txn), "", 0, nil
			st.command.Floor, st.command.WaitFloor = 0, 0
		}
	}
	return nil
}

const dryRunKey = "(dry run of a repeat)"

// dryRun returns a transaction that is certain to be refused and undone, at the latest for a revision that no entry
// has. It serves to ask the policy for its reason again.
func dryRun(t *fsm.Txn) *fsm.Txn {
	never := &fsm.If{Rev: new(uint64(protocol.MaxNumber - 1))}
	refused := func(ops []fsm.Operation) []fsm.Operation {
		return slices.Concat(ops[:min(len(ops), fsm.MaxOperations-1)], []fsm.Operation{
			{Kind: fsm.OpDelete, Store: protocol.DefaultStore, Key: dryRunKey, If: never},
		})
	}
	return &fsm.Txn{If: t.If, Then: refused(t.Then), Else: refused(t.Else)}
}

// forbiddenAgain returns the refusal of a write that was forbidden before, given that of its dry run.
func forbiddenAgain(t *fsm.Txn, now *fsm.Refusal) *fsm.Refusal {
	if now.Code != fsm.CodeForbidden || now.Details.Key == dryRunKey {
		return &fsm.Refusal{Code: fsm.CodeForbidden, Message: "the policy did not allow this write when it was its turn"}
	}
	no := *now
	if t.Single {
		no.Details.Index = nil
	}
	return &no
}

// skipRest ends a series that has done enough work for one request. The client will send the other writes under new
// ids, so no copy of this request may apply them. Therefore empty transactions use up their ids.
func (s *Series) skipRest(ctx context.Context) *wire.Error {
	var commands []*fsm.Command
	for _, st := range s.steps[s.next:] {
		commands = append(commands, st.skipped())
	}
	s.Service.ChargeWork(commands[0], len(commands)*itemBytes)
	results, errs := s.submit(ctx, commands)
	for i := range commands {
		if protocol.Outcome(results[i], errs[i]) != nil { // another copy may have got there first
			return wire.Errorf(wire.UnknownOutcome, "only some of the writes have an outcome")
		}
	}
	s.steps = s.steps[:s.next]
	return nil
}

// forgetRest ends a series at a write that would stop it after a conflict, and whose response is forgotten. The client
// may have sent the later writes again under new ids, or another copy may still apply them.
func (s *Series) forgetRest(from int) {
	for i := from + 1; i < len(s.steps); i++ {
		s.steps[i].refusal = s.steps[from].refusal
	}
	s.next = len(s.steps)
}

// skipped returns the command that uses up the step's id.
func (st *step) skipped() *fsm.Command {
	c := *st.command
	c.Txn, c.Hash = &fsm.Txn{}, []byte{^c.Hash[0], c.Hash[1], c.Hash[2], c.Hash[3]}
	return &c
}

func idIsTaken(no *fsm.Refusal) bool { return no != nil && no.Details.Reason == "request_id" }

// isShutOut reports a refusal that comes before the log looks for an earlier copy, and so says nothing about that copy.
func isShutOut(no *fsm.Refusal) bool {
	return no != nil && no.Code == fsm.CodeForbidden && (no.Details.Action == "join" || no.Details.Reason == "barred")
}
