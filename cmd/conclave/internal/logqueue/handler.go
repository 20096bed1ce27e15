package logqueue

import (
	"context"
	"io"
	"log/slog"
)

// auditMessage is the message of each line of the audit log.
const auditMessage = "audit"

// Handler returns a handler that writes to the queue. format makes the underlying ones: the audit log needs its own,
// because a handler holds a lock while it writes.
func (q *Queue) Handler(format func(io.Writer) slog.Handler) slog.Handler {
	return handler{format(q), format(q.Waiting())}
}

type handler struct {
	slog.Handler
	audit slog.Handler
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == auditMessage {
		return h.audit.Handle(ctx, r)
	}
	return h.Handler.Handle(ctx, r)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs), h.audit.WithAttrs(attrs)}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.audit.WithGroup(name)}
}
