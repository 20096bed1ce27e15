package admin

import (
	"log/slog"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
)

// LogLevels are the levels that operators can choose, by their names.
var LogLevels = map[string]slog.Level{
	"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
}

// GetLogLevel answers GET /v1/log-level.
func (s *Handlers) GetLogLevel(c *gin.Context, in *web.Input) error {
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	return s.answerLogLevel(c)
}

// PutLogLevel answers PUT /v1/log-level: it changes the level of this node until its process ends.
func (s *Handlers) PutLogLevel(c *gin.Context, in *web.Input) error {
	o := in.Object()
	name := o.Bounded("level", protocol.MaxStoreBytes)
	level, known := LogLevels[name]
	if !known {
		o.Refuse("level", "must be debug, info, warn or error")
	}
	o.Done()
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	// The audit log is on the level info. Write its line while the lower one of the two levels is set.
	s.cfg.LogLevel.Set(min(level, s.cfg.LogLevel.Level()))
	by := s.front.OperatorOf(c, in)
	s.front.AuditHTTP(in, "set_log_level", &by, s.node.View().Rev(), "given", name)
	s.cfg.LogLevel.Set(level)
	return s.answerLogLevel(c)
}

func (s *Handlers) answerLogLevel(c *gin.Context) error {
	level := wire.LogLevel{Level: strings.ToLower(s.cfg.LogLevel.Level().String())}
	return web.Answer(c, http.StatusOK, s.node.View().Rev(), protocol.Marshal(level))
}
