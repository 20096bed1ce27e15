package admin

import (
	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
)

// ListRevocations answers GET /v1/policy/revocations with those that are in force.
func (s *Handlers) ListRevocations(c *gin.Context, in *web.Input) error {
	v, err := s.operatorView(c, in)
	if err != nil {
		return err
	}
	const head = 100 // bytes of an item without its name
	list, size := wire.Revocations{Revocations: []wire.Revocation{}}, 0
	for _, r := range v.Revocations() {
		item := wire.Revocation{User: r.User, Key: r.Key, Leaked: r.Leaked}
		if !r.Leaked {
			item.At, item.Until = protocol.FormatTime(r.At), protocol.FormatTime(r.Until)
		}
		list.Revocations = append(list.Revocations, item)
		size += head + len(r.User) + len(r.Key)
	}
	return in.AnswerLarge(v.Rev(), size, func(b []byte) []byte { return append(b, protocol.Marshal(list)...) })
}
