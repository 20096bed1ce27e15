package service

import (
	"cmp"
	"context"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// sealWork is the work for each key of a seal.
const sealWork = 512

// Seal uses up idempotency keys of the sender, and returns the revision at which that was done. Writes wait for it, so
// only the sender's own limits apply, and an overload refuses none.
func (s *Service) Seal(ctx context.Context, who *Principal, from limit.Remote, keys []string) (uint64, error) {
	c := &fsm.Command{Kind: fsm.CommandSeal, Caller: who.OutsideRooms(s.shareOf(from.Addr)), Seals: keys}
	if err := cmp.Or(s.NotRevoked(ctx, who), s.RequireRules(ctx, c)); err != nil {
		return 0, err
	}
	if by := &c.Caller; by.Token != nil {
		name := customer(by.Token.Key, by.User)
		work := limit.Draw{From: limit.Bucket{Kind: limit.CountTokenWork, Who: name}, Quota: RoomWork, Work: sealWork * len(keys)}
		draws := limit.AppendWrites([]limit.Draw{work}, by, "\x00"+name, "", limit.Quota{}, s.tokenQuotaOf(by), false)
		if bad := s.limits.Meter.Take(protocol.Window, draws...); bad != nil {
			return 0, bad
		}
	}
	r, err := s.node.Do(ctx, c)
	if err := protocol.Outcome(r, err); err != nil {
		return 0, err
	}
	return r.Rev, nil
}
