package commands

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"time"

	"conclave/cmd/conclave/internal/cli"
)

// waitNotice is the log of a watch's client, which has a line for each attempt that fails. It tells once in each outage
// why the watch waits. Otherwise a wrong or outdated --server would look like a quiet room.
type waitNotice struct {
	slog.Handler
	to       io.Writer
	asJSON   bool
	patience time.Duration // a shorter outage is not worth a warning

	began time.Time // of the latest outage
	told  bool
}

func (n *waitNotice) Enabled(context.Context, slog.Level) bool { return true }

func (n *waitNotice) Handle(_ context.Context, line slog.Record) error {
	attrs := map[string]string{}
	for attr := range line.Attrs {
		attrs[attr.Key] = attr.Value.String()
	}
	switch attrs["failures"] {
	case "":
		return nil
	case "1":
		n.began, n.told = line.Time, false
	}
	if n.told || line.Time.Sub(n.began) < n.patience {
		return nil
	}
	n.told = true
	warning := "the watch waits for a server: " + attrs["err"]
	if n.asJSON {
		return json.NewEncoder(cli.ForJSON(n.to)).Encode(map[string]string{"warning": warning})
	}
	cli.PrintLine(n.to, "warning: %s", warning)
	return nil
}
