package node

import (
	"io"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/logqueue"
)

// AsLog returns w. If the command has --log-format json, each text that is written becomes a line of JSON, since
// collectors read stdout and stderr as one log. --log-level does not hide these lines.
func AsLog(cmd *cobra.Command, w io.Writer, level slog.Level) io.Writer {
	if format, _ := cmd.Flags().GetString("log-format"); format != "json" {
		return w
	}
	id, _ := cmd.Flags().GetString("id")
	return slog.NewLogLogger(slog.NewJSONHandler(w, nil).WithAttrs([]slog.Attr{slog.String("node", id)}), level).Writer()
}

// logPatience is how long the process waits for its log before it exits.
const logPatience = time.Second

// FlushLog gives the queued lines of serve a moment to be written. Call it before the process exits.
func FlushLog(cmd *cobra.Command) {
	if q, ok := cmd.ErrOrStderr().(*logqueue.Queue); ok {
		q.Flush(logPatience)
	}
}

// announcer writes the few lines of stdout, such as "ready". They follow what was logged before, unless a stream is
// blocked.
type announcer struct{ stdout, stderr *logqueue.Queue }

func (a announcer) Write(line []byte) (int, error) {
	a.stderr.Flush(logPatience / 4)
	defer a.stdout.Flush(logPatience / 4)
	return a.stdout.Write(line)
}

func droppedLines(q *logqueue.Queue) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "conclave_log_lines_dropped_total", Help: "Lines that were lost because stderr was blocked or failed.",
	}, func() float64 { return float64(q.Dropped()) })
}
