package rooms

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/fsm"
)

// postEphemeral answers POST …/messages with an ephemeral message.
func (s *Handlers) postEphemeral(c *gin.Context, in *web.Input, cmd *fsm.Command, m *fsm.Message) error {
	if cmd.Open != nil {
		in.Refuse("open_ms", "an ephemeral message cannot open a session; leave open_ms and lasting out")
	}
	if err := in.Done(); err != nil {
		return err
	}
	by, err := s.front.Caller(in.Request(), cmd.Room, "")
	if err != nil {
		return err
	}
	if err := s.front.MayAudit(in); err != nil {
		return err
	}
	cmd.Caller = by
	if err := service.MayNameRooms(s.front.SenderOf(in.Request()), cmd); err != nil {
		return err
	}
	if bad := s.svc.ChargeEphemeral(cmd.Room, cmd.Session, &by, m); bad != nil {
		return bad
	}
	if err := s.svc.Allowed(in.Request().Context(), cmd.Room, &by, service.MaySend(&by, m)); err != nil {
		return err
	}
	v, err := s.viewForEphemeral(in.Request().Context(), cmd)
	if err != nil {
		return err
	}
	session, err := protocol.LiveSession(v, cmd.Room, cmd.Session)
	if err == nil {
		if _, no := v.Ephemeral(session, m, by); no != nil && no.Code == fsm.CodeForbidden {
			err = no
		}
	}
	if err != nil { // this node may be behind
		if v, err = s.node.Read(in.Request().Context()); err == nil {
			session, err = protocol.LiveSession(v, cmd.Room, cmd.Session)
		}
	}
	if err == nil {
		s.svc.NoteWrite(in.Remote, cmd.Room, &by, len(m.Data))
		err = s.hub.SendEphemeral(v, session, by, m)
	}
	if err != nil {
		return err
	}
	if in.AuditNote() != "" {
		s.front.AuditHTTP(in, "send_message", &by, v.Rev(), "room", cmd.Room, "topic", m.Topic)
	}
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.RevBody(v.Rev())(nil))
}

// viewForEphemeral returns this node's state. If the message has fences, they are checked by a linearizable read.
func (s *Handlers) viewForEphemeral(ctx context.Context, cmd *fsm.Command) (*fsm.View, error) {
	if len(cmd.Fences) == 0 {
		return s.node.Stale()
	}
	v, err := s.node.Read(ctx)
	if err != nil {
		return nil, err
	}
	if no := v.CheckFences(cmd); no != nil {
		return nil, no
	}
	return v, nil
}

// PostMessage answers POST …/messages, which peers and servers may send.
func (s *Handlers) PostMessage(c *gin.Context, in *web.Input) error {
	cmd := s.front.WithOpen(in, web.NewCommand(in, fsm.CommandTxn))
	o := in.Object()
	m, ephemeral := o.Message(), o.Flag("ephemeral")
	o.Done()
	if ephemeral {
		return s.postEphemeral(c, in, cmd, m)
	}
	cmd.Txn = protocol.SingleOp(fsm.Operation{Kind: fsm.OpSend, Message: m})
	r, err := s.front.Do(in, cmd, "")
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.AppendVerb(nil, fsm.OpSend, r))
}
