package service

import (
	"context"

	"conclave/access"
	"conclave/client/wire"
)

// NoPolicy says why a user is refused under Config.NeedsPolicy.
const NoPolicy = "users are refused while no policy covers this room: " +
	"an operator sets one with conclave policy set FILE, or with serve --policy FILE"

// NeedsPolicy returns Config.NeedsPolicy.
func (s *Service) NeedsPolicy() bool { return s.cfg.NeedsPolicy }

// requirePolicy refuses a user while Config.NeedsPolicy is set and no policy covers the room. The default policy would
// let the user read and write everything in it.
func (s *Service) requirePolicy(ctx context.Context, who *Principal, room string) error {
	if !s.cfg.NeedsPolicy || who.IsBackend() || s.node.View().PolicyFor(room).Rooms != "" {
		return nil
	}
	if p := who.peer; p != nil && p.Token != nil && (p.Token.Role == access.Server || p.Token.Role == access.Operator) {
		return nil
	}
	v, err := s.read(ctx) // this node may be behind
	if err != nil {
		return err
	}
	if v.PolicyFor(room).Rooms == "" {
		return wire.Errorf(wire.Unavailable, "%s", NoPolicy)
	}
	return nil
}
