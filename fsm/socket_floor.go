package fsm

// A socket client acknowledges responses with two numbers in each write. Below Command.Floor, it has had a response to
// every request, or has given it up. The notification that an acquire waits counts as a response, so a long wait does
// not hold the floor down. The outcome of a wait is stored under the acquire's old id, however, so Command.WaitFloor
// names the oldest acquire whose outcome the client still needs.
//
// Both statements stay true for ever, so a late or repeated command does no harm with its old floors. A floor of 1
// acknowledges nothing, and serves to announce floors in a hello.

// fewAnswers is the number of responses up to which copying them for each write costs next to nothing.
const fewAnswers = 16

func (cmd *Command) isFromSocket() bool { return cmd.Client != "" || cmd.Kind == CommandAttach }

// floors checks the floors of a command from a socket or from HTTP.
func (f *form) floors(cmd *Command) {
	if cmd.isFromSocket() {
		f.check("floor", cmd.Floor <= max(cmd.Request, 1))
		f.check("wait_floor", cmd.WaitFloor <= cmd.Floor)
		return
	}
	f.check("Idempotency-Floor", cmd.WaitFloor == 0 && (cmd.Floor == 0 || IsFloorOf(cmd.Floor, cmd.Idem)))
}

// acknowledge drops the responses below a command's floors. From now on, a request below the floor is refused unless
// its response or its wait is still there. m must come from writeClient.
func (c *change) acknowledge(m *client, cmd *Command) {
	floor := cmd.Floor
	if floorTooHigh {
		floor++
	}
	m.forgotten = max(m.forgotten, floor-1)
	m.newest = max(m.newest, m.forgotten)
	seen := func(a *answer) bool {
		return a.id < floor && (a.flags&answerImmediate != 0 || cmd.WaitFloor == 0 || a.id < cmd.WaitFloor)
	}
	// Responses are nearly in the order of their ids. The few that this misses go with a later floor.
	end, count, bytes := 0, 0, 0
	for ; end < len(m.answers) && m.answers[end].id < floor; end++ {
		if a := &m.answers[end]; seen(a) {
			count++
			bytes += a.size()
		}
	}
	// Views share the array, so dropping means copying. With many requests in flight, wait until that frees a quarter.
	left := len(m.answers) - count
	if count == 0 || left > fewAnswers && bytes < m.bytes/4 {
		return
	}
	kept := make([]answer, 0, left+left/3+1)
	for i := range m.answers {
		if i >= end || !seen(&m.answers[i]) {
			kept = append(kept, m.answers[i])
		}
	}
	before := m.charge()
	m.answers = kept
	m.bytes -= bytes
	c.ses.remembered.bytes -= bytes
	c.chargeVisitor(before, m.charge())
}

// interrupted returns what takes the place of a wait when a backup is restored without its locks. The client's repeat
// then runs again, although its id is below the floor: see runsAgain.
func (a *answer) interrupted() answer {
	over := *a
	over.full = &Result{Rev: a.rev, Session: a.full.Session, Refusal: waitOver("", "", reasonGone)}
	over.flags = answerInFull
	return over
}
