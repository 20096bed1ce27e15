package rooms

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/fsm"
)

// ListMessages answers GET …/messages/{topic} with a page of the topic's kept messages, the oldest first.
func (s *Handlers) ListMessages(c *gin.Context, in *web.Input) error {
	topic, p := in.Segment("topic", protocol.BadKey), in.Page(false)
	if wrong := protocol.BadMessageID(p.After); p.After != "" && wrong != "" {
		in.Refuse("after", "%s", wrong)
	}
	var before fsm.MessageID
	if text, ok := in.Text("before"); ok {
		if before = protocol.ParseBefore(text, in.Refuse); p.After != "" {
			in.Refuse("before", "cannot be combined with after")
		}
	}
	x, err := s.front.SessionForRead(in, service.ReceiveTopic(topic))
	if err != nil {
		return err
	}
	return in.AnswerLarge(x.View.Rev(), min(x.KeptBytes(), protocol.MaxPageBytes), func(b []byte) []byte {
		if before != 0 {
			return protocol.AppendKeptBefore(b, x.Session, topic, before, p.Limit, x.View.Rev())
		}
		page := p.Begin(append(b, `{"messages":`...))
		x.KeptMessages(topic, fsm.ParseMessageID(p.After), func(m *fsm.KeptMessage) bool {
			return page.Add(m.ID.String(), func(b []byte) []byte { return protocol.AppendKept(b, m) })
		})
		return page.EndAt(x.View.Rev())
	})
}

// DeleteMessage answers DELETE …/messages/{topic}/{id}.
func (s *Handlers) DeleteMessage(c *gin.Context, in *web.Input) error {
	cmd := web.NewCommand(in, fsm.CommandTxn)
	topic, id := in.Segment("topic", protocol.BadKey), in.Segment("id", protocol.BadMessageID)
	cmd.Txn = protocol.SingleOp(protocol.DeleteMessage(topic, id))
	r, err := s.front.Do(in, cmd, "")
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.AppendVerb(nil, fsm.OpDeleteMessage, r))
}
