package service

import (
	"context"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// MayNameRooms refuses a transaction that names other rooms, unless its sender is a backend whose token covers all of
// them. So no policy has to judge such a transaction. The caller of the command must be set.
func (s *Service) MayNameRooms(ctx context.Context, who *Principal, c *fsm.Command) error {
	rooms := c.Txn.OtherRooms()
	if rooms == nil {
		return nil
	}
	if !c.Caller.IsBackend() {
		return wire.Errorf(wire.Forbidden, "only servers and operators that act as no peer may name other rooms").
			With("action", "other_rooms")
	}
	for _, room := range rooms {
		if !who.Covers(room) {
			return wire.Errorf(wire.Forbidden, `the token is not for the room %q: its claim "room" must name it`, room).
				With("action", "room").With("room", room)
		}
	}
	return s.RequireRules(ctx, fsm.OtherRoomsRules, "room")
}

// RequireRules refuses a request that needs rules which the cluster has not begun, because an older member could not
// take part in it. field names what needs them. This node may be behind, so it refuses only after a linearizable read.
func (s *Service) RequireRules(ctx context.Context, rules int, field string) error {
	if s.node.View().Rules() >= rules {
		return nil
	}
	v, err := s.node.Read(ctx)
	if err != nil || v.Rules() >= rules {
		return err
	}
	return protocol.BadRequest(field, "needs rules %d, and the cluster has rules %d: "+
		"upgrade all nodes, then run conclave cluster finish-upgrade", rules, v.Rules()).With("reason", "rules")
}
