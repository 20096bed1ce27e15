package sim

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"conclave/cluster"
)

func TestLog_SaysOnceWhyALeaderStepsDown(t *testing.T) {
	var log bytes.Buffer // the handler has a lock
	logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	opts := ordinary(197)
	opts.Configure = func(cfg *cluster.Config) { cfg.Logger = logger }
	inBubble(t, opts, func(_ *testing.T, c *Cluster, _ *History) {
		c.settled()
		for _, f := range c.Followers() {
			c.Kill(f)
		}
		time.Sleep(10 * time.Second)
	})
	got := log.String()
	if strings.Count(got, "failed to contact") != 1 || !strings.Contains(got, "quorum of nodes, stepping down") {
		t.Errorf("want one line with the reason, got:\n%s", got)
	}
}
