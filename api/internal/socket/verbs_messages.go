package socket

import (
	"cmp"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/fsm"
)

// messages responds with a page of the kept messages of a topic: the last ones before an id.
func (k *Socket) messages(r *request) {
	topic, _ := r.O.Str("topic")
	if wrong := protocol.BadKey(topic); wrong != "" {
		r.O.Refuse("topic", "%s", wrong)
	}
	before := fsm.AfterAllMessages
	if text, ok := r.O.Str("before"); ok {
		before = protocol.ParseBefore(text, r.O.Refuse)
	}
	limit, _ := r.O.Number("limit", 1, protocol.MaxPage)
	k.readSession(r, service.ReceiveTopic(topic), func(v *fsm.View, session *fsm.Session, _ *service.Sight) error {
		r.answerBytes = min(session.KeptBytes(), protocol.MaxPageBytes)
		return k.writer.sendOK(r, func(b []byte) []byte {
			return protocol.AppendKeptBefore(b, session, topic, before, cmp.Or(int(limit), protocol.MaxPage), v.Rev())
		})
	})
}
