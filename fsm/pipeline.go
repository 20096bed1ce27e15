package fsm

import "slices"

// The writes of an HTTP batch are applied in order. If one is refused without being remembered, its retry may succeed. A
// later write that had been applied meanwhile would then be overwritten by an earlier one, so it is not attempted.

// Stops are the rooms in which the later writes of a batch are not attempted. The zero value has none.
type Stops struct{ rooms []string }

// Note adds the rooms of a command, if its result is a refusal that a retry may not get again.
func (s *Stops) Note(cmd *Command, r *Result) {
	no := r.Refusal
	if no == nil || no.Code != CodeUnavailable && no.Code != CodeUnauthenticated && no.Details.Limit != limitOfResponses {
		return
	}
	for _, room := range append(cmd.Txn.OtherWrittenRooms(), cmd.Room) {
		s.rooms = appendNew(s.rooms, room)
	}
}

// Check refuses a command that may write one of the rooms.
func (s *Stops) Check(cmd *Command) *Refusal {
	stopped := func(room string) bool { return slices.Contains(s.rooms, room) }
	if len(s.rooms) == 0 || !stopped(cmd.Room) && !slices.ContainsFunc(cmd.Txn.OtherWrittenRooms(), stopped) {
		return nil
	}
	return refuse(CodeUnavailable, "an earlier write of the batch was refused, so this one was not attempted")
}

// KnowsPipelines reports whether commands may have a Pipeline.
func (v *View) KnowsPipelines() bool { return v.s.has(pipelinesStop) }

// follow prepares the change for the next command of a node's batch.
func (c *change) follow(cmd *Command) {
	if cmd.Pipeline == 0 || cmd.Pipeline != c.pipeline {
		c.pipeline, c.stops = cmd.Pipeline, Stops{}
	}
}
