package fsm

// StopsAt reports whether this result of the transaction is a conflict after which later writes must wait. The state
// machine and the node that builds the response both ask here, so they agree on which writes were attempted.
func (t *Txn) StopsAt(r *Result) bool {
	if r.Refusal == nil {
		return !r.Applied
	}
	return r.Refusal.Code == CodeConflict && (!t.PassesBounds || r.Refusal.Details.Reason != reasonBound)
}

// skips returns how many commands of the batch are not attempted after this result. A remembered result counts too, so
// that a repeat skips the same ones. So does a forgotten one, which may have been a conflict.
func (c *change) skips(cmd *Command, r *Result) uint64 {
	if cmd.Txn == nil || cmd.Txn.Skips == 0 || !c.has(conflictsSkip) {
		return 0
	}
	if cmd.Txn.StopsAt(r) || r.code() == CodeUnknownOutcome && c.has(responsesGiveWay) {
		return cmd.Txn.Skips
	}
	return 0
}

// skipped is the result of a command that was not attempted. It is not remembered.
func (c *change) skipped() Result {
	return Result{Rev: c.s.rev, Refusal: refuse(CodeUnavailable, "an earlier write had a conflict"), Cost: commandCost}
}
