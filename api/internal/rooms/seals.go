package rooms

import (
	"encoding/json/v2"
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// PostSeals answers POST /v1/seals.
func (s *Handlers) PostSeals(c *gin.Context, in *web.Input) error {
	refuseRoomHeaders(in)
	var body wire.Seals
	err := json.Unmarshal(in.SmallBytes(), &body, json.RejectUnknownMembers(true))
	if err != nil || len(body.Keys) == 0 || len(body.Keys) > wire.MaxSeals {
		in.Refuse("body", `must be {"keys":[…]}, with 1 to %d keys`, wire.MaxSeals)
	}
	for i, key := range body.Keys {
		if !fsm.IsSequenceKey(key) {
			in.Refuse(fmt.Sprintf("keys[%d]", i), "must have the form ~NAME~NUMBER")
		}
	}
	if err := in.Done(); err != nil {
		return err
	}
	rev, err := s.svc.Seal(c.Request.Context(), s.front.SenderOf(c.Request), in.Remote, body.Keys)
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, rev, protocol.Marshal(wire.SealsResult{Sealed: len(body.Keys)}))
}
