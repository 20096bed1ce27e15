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
	fill := fsm.Fill{After: takeExtent(in, ""), Growing: takeExtent(in, "growing_"), Lasting: in.Flag("lasting")}
	var open *fsm.Open
	if profile, ok := in.Text("reopen"); ok {
		open = s.front.OpenFor(in, profile, 0)
		fill.Reopens, fill.Lasting = true, fill.Lasting || open.Lasting
	}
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
	if no := v.Fit(x.Room, &by, fill); no != nil {
		return no
	}
	limits := s.limitsFor(in, sess.Limits, sess.Lasting || fill.Lasting)
	if open != nil {
		limits = s.limitsFor(in, open.Limits, fill.Lasting)
	}
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(wire.Limits(x.May.Unreserved(limits))))
}

func takeExtent(in *web.Input, prefix string) fsm.Extent {
	keys, _ := in.Number(prefix+"keys", 0, math.MaxInt32)
	bytes, _ := in.Number(prefix+"bytes", 0, math.MaxInt32)
	return fsm.Extent{Keys: int(keys), Bytes: int(bytes)}
}
