package web

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
)

// AwaitTurn has a request over HTTP wait if both its address and its connection have caused much work.
func (s *Front) AwaitTurn(c *gin.Context) {
	t, u := s.limits.Throttle, limit.User{Addr: s.limits.ClientAddress(c.Request), Name: c.Request.RemoteAddr}
	pause(c.Request, t.Spare(u, t.Arrived(u.Addr, limit.HttpRequestTime), 0, limit.HttpRequestTime))
}

// roomOf returns the room in the path of a request, "" if it is not properly escaped.
func roomOf(c *gin.Context) string {
	room, _ := url.PathUnescape(c.Param("room"))
	return room
}

// sleep waits, which is no work.
func sleep(ctx context.Context, wait time.Duration) {
	if wait <= 0 {
		return
	}
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	select {
	case <-time.After(wait):
	case <-ctx.Done():
	}
}

// measured is the writer of a response whose work is measured.
type measured struct {
	gin.ResponseWriter
	work limit.Stopwatch
}

// measure starts the stopwatch of a request, which its context has from then on.
func measure(c *gin.Context) *measured {
	m := &measured{ResponseWriter: c.Writer}
	m.work.Start()
	c.Writer, c.Request = m, c.Request.WithContext(m.work.In(c.Request.Context()))
	return m
}

func (m *measured) Write(b []byte) (int, error) {
	defer m.work.Wrote(time.Now(), len(b))
	return m.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (m *measured) Unwrap() http.ResponseWriter { return m.ResponseWriter }
