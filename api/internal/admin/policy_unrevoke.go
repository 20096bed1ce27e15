package admin

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// Unrevoke answers POST /v1/policy/unrevoke: it ends the revocation that has the same user and key. It also succeeds if
// there is none, so that it can be repeated.
func (s *Handlers) Unrevoke(c *gin.Context, in *web.Input) error {
	o := in.Object()
	x := revocation(o)
	x.Lift = true
	o.Done()
	r, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandRevoke, Revoke: x})
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.Marshal(wire.Unrevoked{Rev: r.Rev, Lifted: r.Changed}))
}
