package logqueue

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// stuckFile takes no write until open is closed.
type stuckFile struct {
	strings.Builder
	open chan struct{}
}

func (f *stuckFile) Write(b []byte) (int, error) {
	<-f.open
	return f.Builder.Write(b)
}

func TestQueue_OnlyTheAuditLogWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lines = 2000
		file := &stuckFile{open: make(chan struct{})}
		q, reported := New(file), uint64(0)
		q.Resumed = func(dropped uint64) { reported += dropped }
		log := slog.New(q.Handler(func(w io.Writer) slog.Handler { return slog.NewTextHandler(w, nil) })).With("node", "n1")
		for range lines {
			log.Info("ordinary", "text", strings.Repeat("x", 1000))
		}
		audited := make(chan bool, 1)
		go func() { log.Info("audit"); audited <- true }()
		q.Flush(time.Minute)
		if log.Info("ordinary"); len(audited) > 0 {
			t.Error("a line of the audit log did not wait")
		}
		q.Release()
		<-audited
		close(file.open)
		synctest.Wait()
		written := uint64(strings.Count(file.String(), "ordinary"))
		if written+q.Dropped() != lines+1 || reported != q.Dropped() || file.Len() > maxBytes+2000 {
			t.Errorf("%d lines were written, %d dropped, and %d reported", written, q.Dropped(), reported)
		}
		if !strings.HasSuffix(file.String(), "msg=audit node=n1\n") {
			t.Error("the line of the audit log is missing, or out of order")
		}
	})
}
