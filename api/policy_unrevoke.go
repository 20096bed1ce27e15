package api

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/client/wire"
	"conclave/fsm"
)

// unrevoke answers POST /v1/policy/unrevoke: it ends the revocation of a user or a key. It also succeeds if there is
// none, so that it can be repeated.
func (s *Server) unrevoke(c *gin.Context, in *input) error {
	o := in.object()
	x := o.revocation()
	x.Lift = true
	o.done()
	r, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandRevoke, Revoke: x})
	if err != nil {
		return err
	}
	return answer(c, http.StatusOK, r.Rev, marshal(wire.Unrevoked{Rev: r.Rev, Lifted: r.Changed}))
}
