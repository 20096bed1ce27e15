package rooms

import (
	"math"
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// GetFit answers GET …/fit: it checks the quotas for content that takes several writes, and returns the room's limits.
func (s *Handlers) GetFit(c *gin.Context, in *web.Input) error {
	after, growing, lasting := takeExtent(in, ""), takeExtent(in, "growing_"), in.Flag("lasting")
	x, err := s.front.SessionForRead(in, service.SeeAll)
	if err != nil {
		return err
	}
	by, err := s.front.Caller(c.Request, x.Room, "")
	if err != nil {
		return err
	}
	v := s.node.View() // that of x lacks the totals
	sess, err := protocol.LiveSession(v, x.Room, x.ID)
	if err != nil {
		return err
	}
	if no := v.Fit(x.Room, &by, after, growing, lasting); no != nil {
		return no
	}
	limits := s.limitsFor(in, sess.Limits, sess.Lasting || lasting)
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(wire.Limits(limits)))
}

func takeExtent(in *web.Input, prefix string) fsm.Extent {
	keys, _ := in.Number(prefix+"keys", 0, math.MaxInt32)
	bytes, _ := in.Number(prefix+"bytes", 0, math.MaxInt32)
	return fsm.Extent{Keys: int(keys), Bytes: int(bytes)}
}
