package api

import (
	"bytes"
	"net/http"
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
