package rooms

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/fsm"
)

// listPartBytes is the size from which a part of a whole list is written.
const listPartBytes = 64 << 10

// wholeList is all entries of a store that match a page, without its limit.
type wholeList struct {
	view    *fsm.View // of this room alone
	session *fsm.Session
	sight   service.Sight
	store   string
	page    protocol.Page
}

// answerWhole writes a list in parts. It keeps one state of the room and one part in memory, whatever the list's size.
func (s *Handlers) answerWhole(c *gin.Context, in *web.Input, l wholeList) error {
	if in.InBatch() {
		return web.ErrAlone
	}
	partBytes := min(protocol.PageSize(l.session), listPartBytes+l.session.Limits.ValueBytes)
	if err := in.Reserve(partBytes); err != nil {
		return err
	}
	remote, connection := in.Remote, http.NewResponseController(c.Writer)
	in.Remote.Unmetered = true // each part is charged as it is written, so that concurrent lists see the rate limit
	kill := func() {
		_ = connection.SetWriteDeadline(time.Now()) // fails only if the connection is closed
	}
	defer s.hub.HoldState(l.session, l.view.Rev(), s.front.SenderOf(c.Request).Share(remote.Addr), kill)()

	buf := limit.TakeBuffer(partBytes)
	b := append(appendListHead(*buf, l.store, l.view.Rev()), '[')
	_ = web.Answer(c, http.StatusOK, l.view.Rev(), nil) // it cannot fail
	var err error
	write := func() {
		remote.Charge(len(b))
		_, err = c.Writer.Write(b)
		b = b[:0]
	}
	separator := ""
	l.session.PeekEntries(l.store, l.page.Prefix, l.page.After, func(e *fsm.Entry) bool {
		if seen := l.sight.SeenEntry(l.store, e); seen != nil {
			b, separator = protocol.AppendEntry(append(b, separator...), seen), ","
		}
		if len(b) >= listPartBytes {
			write()
		}
		return err == nil
	})
	if err == nil { // otherwise the client is gone
		b = append(b, "]}"...)
		write()
	}
	limit.GiveBuffer(buf, b)
	return nil
}

// appendListHead appends a list of entries up to its array.
func appendListHead(b []byte, store string, rev uint64) []byte {
	b = protocol.AppendString(append(b, `{"store":`...), store)
	return append(protocol.AppendNumber(b, "rev", rev), `,"entries":`...)
}
