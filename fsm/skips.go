package fsm

// MaySkip reports whether a transaction may have Skips.
func (v *View) MaySkip() bool { return v.s.has(conflictsSkip) }

// Conflicts reports whether this result of a transaction says that one of its conditions did not hold.
func (r *Result) Conflicts() bool { return r.Refusal == nil && !r.Applied || r.code() == CodeConflict }

// skips returns how many commands of the batch are not attempted after this result. A remembered result counts too, so
// that a repeat skips the same ones.
func (c *change) skips(cmd *Command, r *Result) uint64 {
	if cmd.Txn == nil || cmd.Txn.Skips == 0 || !c.has(conflictsSkip) || !r.Conflicts() {
		return 0
	}
	return cmd.Txn.Skips
}

// skipped is the result of a command that was not attempted. It is not remembered.
func (c *change) skipped() Result {
	return Result{Rev: c.s.rev, Refusal: refuse(CodeUnavailable, "an earlier write had a conflict"), Cost: commandCost}
}

func skipsIn(cmd *Command) string {
	if cmd.Txn != nil && cmd.Txn.Skips > 0 {
		return "stop_on_conflict"
	}
	return ""
}
