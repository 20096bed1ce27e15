package api

import (
	"log/slog"
	"strings"
	"testing"

	"conclave/api/internal/admin"
	"conclave/internal/memnet"
)

// The level changes at once. The line of the audit log is there whether the level rises or falls.
func TestLogLevel_ChangesWhileTheNodeRuns(t *testing.T) {
	memnet.Bubble(t, testLogLevel_ChangesWhileTheNodeRuns)
}

func testLogLevel_ChangesWhileTheNodeRuns(t *testing.T) {
	log := &lockedBuffer{}
	level := new(slog.LevelVar)
	level.Set(slog.LevelWarn)
	logger := slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: level}))
	s := newTestServer(t, Config{Logger: logger, LogLevel: level})
	for _, step := range []struct {
		to    string
		lines int // of the audit log, which is on the level info
	}{{"debug", 1}, {"error", 2}, {"warn", 2}, {"info", 3}} {
		to := step.to
		s.do("PUT", "/v1/log-level", `{"level":"`+to+`"}`).want(200)
		if got := s.do("GET", "/v1/log-level", "").want(200).text("level"); got != to || level.Level() != admin.LogLevels[to] {
			t.Errorf("got %s, and the logger has %v, want %s", got, level, to)
		}
		if n := strings.Count(log.String(), "action=set_log_level"); n != step.lines {
			t.Errorf("%d lines in the audit log after %s, want %d", n, to, step.lines)
		}
	}
	for _, body := range []string{
		`{"level":"loud"}`, `{"level":"DEBUG"}`, `{"level":7}`, `{}`, `{"level":"debug","more":1}`,
	} {
		s.do("PUT", "/v1/log-level", body).refused("bad_request")
	}
	if level.Level() != slog.LevelInfo {
		t.Errorf("a refused request has changed the level to %v", level)
	}
}
