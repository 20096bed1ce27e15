package rooms

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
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

// Bar answers PUT …/barred/{user}: a backend bans a user, whether or not the user is in the room.
func (s *Handlers) Bar(c *gin.Context, in *web.Input) error {
	return s.changeBan(c, in, fsm.CommandBar)
}

// Unbar answers DELETE …/barred/{user}: a user who was removed may come back.
func (s *Handlers) Unbar(c *gin.Context, in *web.Input) error {
	return s.changeBan(c, in, fsm.CommandUnbar)
}

func (s *Handlers) changeBan(c *gin.Context, in *web.Input, kind fsm.CommandKind) error {
	cmd := web.NewCommand(in, kind)
	cmd.Target = in.Segment("user", func(user string) string {
		if protocol.BadText(user) {
			return "is not the name of a user"
		}
		return ""
	})
	r, err := s.front.Do(in, cmd, "")
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.RevBody(r.Rev)(nil))
}
