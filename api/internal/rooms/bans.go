package rooms

import (
	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
)

// ListBans answers GET …/barred with the users who are banned from the session. It is for backends.
func (s *Handlers) ListBans(_ *gin.Context, in *web.Input) error {
	x, err := s.front.SessionForRead(in, s.front.OnlyBackends(in, true))
	if err != nil {
		return err
	}
	const head = 50 // bytes of an item without its name
	list, size := wire.Bans{Barred: []wire.Ban{}}, 0
	x.Barred(func(user string) bool {
		ban := wire.Ban{User: user}
		if at := x.View.BanEndsAt(x.Session, user); at != 0 {
			ban.Until = protocol.FormatTime(at)
		}
		list.Barred = append(list.Barred, ban)
		size += head + len(user)
		return true
	})
	return in.AnswerLarge(x.View.Rev(), size, func(b []byte) []byte { return append(b, protocol.Marshal(list)...) })
}
