package api

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"conclave/api/internal/admin"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// TestBackup_isWholeOrBreaksOff: a client that has got all of the answer has got all of the backup.
func TestBackup_isWholeOrBreaksOff(t *testing.T) { memnet.Bubble(t, testBackup_isWholeOrBreaksOff) }

func testBackup_isWholeOrBreaksOff(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	s.do("PUT", keys+"k", "1").want(201)
	got := s.do("GET", "/v1/cluster/snapshot", "").want(200)
	info, err := fsm.CheckBackup(bytes.NewReader([]byte(got.body)))
	if err != nil || info.Rooms != 1 || info.Entries != 1 || info.Bytes != int64(len(got.body)) {
		t.Errorf("%+v, %v", info, err)
	}
	if got.header.Get("Conclave-Rev") == "" {
		t.Error("no revision")
	}
}

// logReader is a response that notes what the log has when its first byte is written.
type logReader struct {
	*httptest.ResponseRecorder
	log         *lockedBuffer
	atFirstByte string
}

func (r *logReader) Write(b []byte) (int, error) {
	if r.Body.Len() == 0 {
		r.atFirstByte = r.log.String()
	}
	return r.ResponseRecorder.Write(b)
}

// A download that breaks off has also revealed data.
func TestBackup_IsAuditedBeforeItsFirstByte(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		log := &lockedBuffer{}
		s := newTestServer(t, Config{Logger: slog.New(slog.NewTextHandler(log, nil))})
		s.open("r")
		request := httptest.NewRequestWithContext(t.Context(), "GET", "http://127.0.0.1/v1/cluster/snapshot", nil)
		request.Header.Set("X-Request-ID", "nightly")
		response := &logReader{ResponseRecorder: httptest.NewRecorder(), log: log}
		s.Handler().ServeHTTP(response, request)
		want := "msg=audit action=download_backup request=nightly rev=" + response.Header().Get("Conclave-Rev")
		if response.Code != http.StatusOK || !strings.Contains(response.atFirstByte, want) {
			t.Errorf("got %d, and the log had %q; want %q", response.Code, response.atFirstByte, want)
		}
	})
}

// TestBackup_severalAtATime: each keeps a copy of the state, so there are few.
func TestBackup_severalAtATime(t *testing.T) { memnet.Bubble(t, testBackup_severalAtATime) }

func testBackup_severalAtATime(t *testing.T) {
	s := newTestServer(t, Config{})
	for range admin.MaxBackups {
		s.admin.Backups <- struct{}{}
	}
	if got := s.do("GET", "/v1/cluster/snapshot", "").want(http.StatusServiceUnavailable); got.header.Get("Retry-After") == "" {
		t.Errorf("got %s", got.body)
	}
	<-s.admin.Backups
	s.do("GET", "/v1/cluster/snapshot", "").want(200)
}
