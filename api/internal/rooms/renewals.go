package rooms

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// PostRenewals answers POST /v1/renewals. It is only a shortcut, so it gives no reasons: whatever it does not renew at
// once is left to RenewLock.
func (s *Handlers) PostRenewals(c *gin.Context, in *web.Input) error {
	ctx, who := c.Request.Context(), s.front.SenderOf(c.Request)
	if !who.IsBackend() {
		return wire.Errorf(wire.Forbidden, "only servers and operators may renew many locks at once").
			With("action", "renewals")
	}
	locks := takeRenewals(in)
	if err := in.Done(); err != nil {
		return err
	}
	v, by := s.node.View(), who.OutsideRooms(in.Remote.Addr)
	refs, indexes := make([]fsm.LeaseRef, 0, len(locks)), make([]int, 0, len(locks))
	result := wire.RenewalsResult{NotRenewed: []int{}}
	for i, l := range locks {
		by.Owner = l.Owner
		ref := fsm.LeaseRef{
			Room: l.Room, Session: l.Session, Store: cmp.Or(l.Store, protocol.DefaultStore), Key: l.Key, Fence: l.Fence,
			Owner: by.LockOwner(),
		}
		sight, err := s.svc.SightOf(v, l.Room, &by)
		if err == nil && who.Covers(l.Room) && service.KeepLock(ref.Store, ref.Key)(&sight) == nil {
			refs, indexes = append(refs, ref), append(indexes, i)
		} else {
			result.NotRenewed = append(result.NotRenewed, i)
		}
	}
	left, err := s.node.RenewAll(ctx, refs)
	if err != nil {
		return err
	}
	for _, i := range left {
		result.NotRenewed = append(result.NotRenewed, indexes[i])
	}
	slices.Sort(result.NotRenewed)
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(result))
}

// refuseRoomHeaders refuses the headers that only a request in a room can have.
func refuseRoomHeaders(in *web.Input) {
	for _, name := range []string{protocol.HeaderSession, protocol.HeaderPeer, protocol.HeaderPeerKey} {
		if _, given := in.Header(name); given {
			in.Refuse(name, "is not possible here, because this request is about no single room")
		}
	}
}

// takeRenewals takes the locks from the body. A name that no lock can have is not an error, but is not renewed.
func takeRenewals(in *web.Input) []wire.Renewal {
	refuseRoomHeaders(in)
	var body wire.Renewals
	if json.Unmarshal(in.SmallBytes(), &body, json.RejectUnknownMembers(true)) != nil || len(body.Locks) == 0 {
		in.Refuse("body", `must be {"locks":[{"room":…,"key":…,"fence":…,"owner":…},…]}, with optional store and session`)
		return nil
	}
	for i, l := range body.Locks {
		if l.Room == "" || l.Key == "" || l.Fence == 0 || l.Owner == "" {
			in.Refuse(fmt.Sprintf("locks[%d]", i), "needs room, key, fence and owner")
			return nil
		}
	}
	return body.Locks
}
