package service

import (
	"context"

	"conclave/client/wire"
	"conclave/fsm"
)

// MayNameRooms refuses a command that names other rooms, in its transaction or its fences, unless its sender is a backend
// whose token covers all of them. So no policy has to judge such a command. The caller of the command must be set.
func MayNameRooms(who *Principal, c *fsm.Command) error {
	rooms := append(c.Txn.OtherRooms(), c.FencedRooms()...)
	if len(rooms) > 0 && !c.Caller.IsBackend() {
		return wire.Errorf(wire.Forbidden, "only servers and operators that act as no peer may name other rooms").
			With("action", "other_rooms")
	}
	for _, room := range rooms {
		if !who.Covers(room) {
			return wire.Errorf(wire.Forbidden, `the token is not for the room %q: its claim "room" must name it`, room).
				With("action", "room").With("room", room)
		}
	}
	return nil
}

// RequireRules refuses a command that needs rules which the cluster has not begun. This node may be behind, so it refuses
// only after a linearizable read.
func (s *Service) RequireRules(ctx context.Context, c *fsm.Command) error {
	if c.CheckRules(s.node.View().Rules()) == nil {
		return nil
	}
	v, err := s.read(ctx)
	if err != nil {
		return err
	}
	if no := c.CheckRules(v.Rules()); no != nil {
		return no
	}
	return nil
}
