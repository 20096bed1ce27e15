package node

import (
	"io"
	"log/slog"

	"github.com/spf13/cobra"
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
