package admin

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/api/internal/webhook"
	"conclave/client/wire"
	"conclave/fsm"
)

// deliveryID names a notice of a webhook. The session's id tells clusters apart.
func deliveryID(name string, n *fsm.Notice) string {
	return name + "_" + n.Session + "_" + strconv.FormatUint(n.Number, 36)
}

// findDelivery returns the notice with an id, nil if no outbox has it.
func findDelivery(v *fsm.View, id string) *fsm.Notice {
	number, _ := strconv.ParseUint(id[strings.LastIndexByte(id, '_')+1:], 36, 64)
	for _, w := range v.Webhooks() {
		if n := w.Notice(number); n != nil && deliveryID(w.Name, n) == id {
			return n
		}
	}
	return nil
}

// WebhookMessage returns what a receiver is sent for a notice.
func (s *Handlers) WebhookMessage(name string, n *fsm.Notice) webhook.Message {
	m := webhook.Message{ID: deliveryID(name, n)}
	body := boundedBody{most: fsm.DefaultWebhookBody}
	if w := s.node.View().Webhook(name); w != nil {
		body.most = w.Settings.BodyLimit()
	}
	if writeNotice(&body, n) == nil {
		m.Body = body.bytes.Bytes()
		return m
	}
	address := s.cfg.URL + "/v1/rooms/" + url.PathEscape(n.Room) + "/results/" + m.ID
	m.Body, m.Partial = append(protocol.AppendText(appendNoticeHead(nil, n), "state_url", address), "}}"...), true
	return m
}

var errBodyTooLarge = errors.New("the body is too large")

// boundedBody takes so many bytes. The receiver fetches a larger state from GetResult.
type boundedBody struct {
	bytes bytes.Buffer
	most  int
}

func (b *boundedBody) Write(more []byte) (int, error) {
	if b.bytes.Len()+len(more) > b.most {
		return 0, errBodyTooLarge
	}
	return b.bytes.Write(more)
}

// appendNoticeHead appends the beginning of a wire.WebhookEvent, up to the members that may be large.
func appendNoticeHead(b []byte, n *fsm.Notice) []byte {
	b = protocol.AppendString(append(b, `{"type":`...), string(n.Type))
	b = protocol.AppendTime(protocol.AppendName(b, "timestamp"), n.At)
	b = protocol.AppendString(append(b, `,"data":{"room":`...), n.Room)
	b = protocol.AppendNumber(protocol.AppendText(b, "session", n.Session), "rev", n.Rev())
	b = protocol.AppendTime(protocol.AppendName(b, "started_at"), n.StartedAt)
	if n.Type == fsm.NoticeEnded {
		b = protocol.AppendText(protocol.AppendTime(protocol.AppendName(b, "ended_at"), n.At), "reason", n.Reason)
	}
	if n.Restored {
		b = append(b, `,"restored":true`...)
	}
	if n.Type != fsm.NoticeStarted {
		b = protocol.AppendNumber(b, "peers", uint64(n.Peers()))
	}
	return b
}

// writeNotice writes a whole wire.WebhookEvent, an entry at a time. It stops at the first error.
func writeNotice(to io.Writer, n *fsm.Notice) (err error) {
	b := appendNoticeHead(nil, n)
	switch {
	case n.StateLost:
		b = append(b, `,"state_lost":true`...)
	case n.Type != fsm.NoticeStarted:
		if b, err = writeEndedKeys(to, b, n); err != nil {
			return err
		}
		b = append(appendVisits(b, n), `,"stores":{`...)
		open := "" // the store whose object is not closed yet
		n.Entries(func(store string, e *fsm.Entry) bool {
			switch open {
			case store:
				b = append(b, ',')
			case "":
				b = append(protocol.AppendString(b, store), ":{"...)
			default:
				b = append(protocol.AppendString(append(b, "},"...), store), ":{"...)
			}
			_, err = to.Write(protocol.AppendEntry(append(protocol.AppendString(b, e.Key), ':'), e))
			b, open = b[:0], store
			return err == nil
		})
		if open != "" {
			b = append(b, '}')
		}
		b = append(b, '}')
	}
	if err == nil {
		_, err = to.Write(append(b, "}}"...))
	}
	return err
}

// writeEndedKeys writes b and the member "ended", if the notice has it. It returns what is still to be written.
func writeEndedKeys(to io.Writer, b []byte, n *fsm.Notice) ([]byte, error) {
	if len(n.EndedKeys()) == 0 {
		return b, nil
	}
	before := `,"ended":[`
	for _, k := range n.EndedKeys() {
		b = protocol.AppendString(append(append(b, before...), `{"store":`...), k.Store)
		b = append(protocol.AppendText(protocol.AppendText(b, "key", k.Key), "reason", k.Reason), '}')
		if _, err := to.Write(b); err != nil {
			return nil, err
		}
		b, before = b[:0], ","
	}
	return append(b, ']'), nil
}

func appendVisits(b []byte, n *fsm.Notice) []byte {
	visits, cut := n.Users()
	users := make([]wire.Visit, len(visits))
	for i, v := range visits {
		users[i] = wire.Visit{
			User: v.User, Name: v.Name, FirstAt: protocol.FormatTime(v.First),
			LastAt: protocol.FormatTime(v.Last),
		}
	}
	if b = protocol.AppendRaw(b, "users", protocol.Marshal(users)); cut {
		b = append(b, `,"more_users":true`...)
	}
	return b
}

// exampleMessage returns a message of the last type that a webhook gets, about a made-up poll.
func exampleMessage(w *fsm.Webhook) webhook.Message {
	now := protocol.WallNow()
	begun, ended := protocol.FormatTime(now-30*60_000), protocol.FormatTime(now)
	kind := w.Settings.Events[len(w.Settings.Events)-1]
	result := wire.SessionResult{Room: "example", Session: "s0-example", Rev: 3, StartedAt: begun}
	if kind != fsm.NoticeStarted {
		store := protocol.DefaultStore
		if len(w.Settings.Stores) > 0 {
			store = w.Settings.Stores[0]
		}
		result.Peers, result.Users = 1, []wire.Visit{{User: "ada", Name: "Ada", FirstAt: begun, LastAt: ended}}
		by := wire.By{Kind: "peer", Peer: "p1", User: "ada"}
		result.Stores = map[string]map[string]wire.Entry{store: {"votes": {
			Key: "votes", Value: []byte(`{"ada":"pizza"}`), Version: 1, Rev: 2, CreatedRev: 2, At: begun,
			By: by,
		}, "price": { // a receiver that verifies JSON which it has serialised again gets 1.5, and fails at once
			Key: "price", Value: []byte(`1.50`), Version: 1, Rev: 1, CreatedRev: 1, At: begun, By: by,
		}}}
		if kind == fsm.NoticeKeyEnded {
			key := strings.Replace(w.Settings.Watch[0], "*", "example", 1)
			result.Ended = []wire.EndedKey{{Store: store, Key: key, Reason: "expired"}}
			result.Stores[store][key] = wire.Entry{
				Key: key, Value: []byte(`"open"`), Version: 1, Rev: 1, CreatedRev: 1, At: begun, By: by,
			}
		}
	}
	if kind == fsm.NoticeEnded {
		result.EndedAt, result.Reason = ended, "empty"
	}
	return webhook.Message{
		ID:   protocol.RandomName(w.Name + "_test_"),
		Body: protocol.Marshal(wire.WebhookEvent{Type: string(kind), Timestamp: ended, Test: true, Data: result}),
	}
}

// GetResult answers GET …/results/{id} with the whole body of a delivery, while it waits or is kept.
func (s *Handlers) GetResult(c *gin.Context, in *web.Input) error {
	room, id, session := in.Room(), in.Segment("id", protocol.BadKey), in.Session()
	if err := in.Done(); err != nil {
		return err
	}
	by, err := s.front.Caller(c.Request, room, "")
	if err != nil {
		return err
	}
	v, err := s.node.Read(c.Request.Context())
	if err == nil {
		err = s.front.OnlyBackends(in, true)(nil)
	}
	if err == nil {
		_, err = s.svc.SightOf(v, room, &by)
	}
	if err != nil {
		return err
	}
	n := findDelivery(v, id)
	if n == nil || n.Room != room || session != "" && session != n.Session {
		return wire.Errorf(wire.NotFound, "this room has no such result; one is kept for at most an hour after delivery")
	}
	// The buffer is small, but a slow reader keeps the notice in memory after the outbox has dropped it.
	size := 0
	n.Entries(func(_ string, e *fsm.Entry) bool {
		const entryHead = 200
		size += entryHead + len(e.Key) + len(e.Value)
		return true
	})
	if err := in.Reserve(size); err != nil {
		return err
	}
	_ = web.Answer(c, http.StatusOK, v.Rev(), nil)
	out := bufio.NewWriterSize(c.Writer, limit.FreeBytes)
	if errors.Join(writeNotice(out, n), out.Flush()) != nil {
		panic(http.ErrAbortHandler) // the client must not take what it has for the whole
	}
	return nil
}
