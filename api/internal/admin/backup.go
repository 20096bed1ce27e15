package admin

import (
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/web"
	"conclave/client/wire"
)

// MaxBackups is how many backups this node sends at the same time. Each one keeps the state as it was when it began,
// and so every entry that is changed meanwhile twice.
const MaxBackups = 2

// GetBackup answers GET /v1/cluster/snapshot: it streams the whole state. Nobody waits for it, and the node's memory
// does not grow with the state. It does not count as reading (remote.charge): an operator who makes a backup can go on.
func (s *Handlers) GetBackup(c *gin.Context) {
	in := s.front.NewInput(c)
	q := in.Consistency()
	err := s.requireOperator(c, in)
	if err != nil {
		s.front.Fail(c, err)
		return
	}
	select {
	case s.Backups <- struct{}{}:
		defer func() { <-s.Backups }()
	default:
		s.front.Fail(c, wire.Errorf(wire.Unavailable, "this node sends %d backups already; use another one", MaxBackups))
		return
	}
	v, err := s.svc.View(c.Request.Context(), q)
	if err != nil {
		s.front.Fail(c, err)
		return
	}
	s.front.AuditHTTP(in, "download_backup", new(s.front.OperatorOf(c, in)), v.Rev())
	c.Header(web.HeaderRev, strconv.FormatUint(v.Rev(), 10))
	c.Header("Content-Type", "application/octet-stream")
	c.Header("Cache-Control", "no-store")
	c.Status(http.StatusOK)
	if err := v.WriteBackup(c.Writer); err != nil {
		// The client must not take what it has for the whole: end the connection, not the answer.
		panic(http.ErrAbortHandler)
	}
}
