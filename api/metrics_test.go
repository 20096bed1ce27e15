package api

import (
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/internal/memnet"
)

// Besides the content: calls of /metrics in a loop must not each ask the leader.
func TestServer_metrics(t *testing.T) { memnet.Bubble(t, testServer_metrics) }

func testServer_metrics(t *testing.T) {
	s := newTestServer(t, Config{})
	s.open("r")
	s.do("PUT", "/v1/rooms/r/stores/default/keys/k", "1").want(201)
	s.do("GET", "/v1/rooms/r/stores/default/keys/secret-name", "").want(404)
	s.do("GET", "/v1/nowhere", "").want(404)
	got := s.do("GET", "/metrics", "").want(200).body
	for _, want := range []string{
		`conclave_http_requests_total{method="PUT",route="/v1/rooms/:room/stores/:store/keys/:key",status="201"} 1`,
		`conclave_http_requests_total{method="GET",route="/v1/rooms/:room/stores/:store/keys/:key",status="404"} 1`,
		`conclave_http_requests_total{method="GET",route="none",status="404"} 1`,
		`conclave_batches_total{status="applied"} 2`,
		`conclave_commands_total 2`,
		"conclave_raft_leader 1",
		"conclave_raft_term 1",
		"conclave_ready 1",
		`conclave_members{voter="true"} 3`,
		"conclave_sockets 0",
		"conclave_watchers 0",
		"conclave_lock_waits 0",
		"conclave_disk_write_seconds",
		"conclave_raft_applied_index",
		"conclave_raft_commit_index",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s", want)
		}
	}
	if strings.Contains(got, "secret-name") {
		t.Error("a label has a client's word")
	}
	if n := s.store.leaderAsked.Load(); n != 0 {
		t.Errorf("the leader was asked %d times", n)
	}
	if want := "conclave_rev " + s.do("GET", "/v1", "").header.Get("Conclave-Rev") + "\n"; !strings.Contains(got, want) {
		t.Errorf("no %q", want)
	}
}

// The metrics tell what all rooms hold, and requests over sockets by verb. The errors have one count for both ways.
func TestMetrics_OfSocketsAndLimits(t *testing.T) {
	memnet.Bubble(t, testMetrics_OfSocketsAndLimits)
}

func testMetrics_OfSocketsAndLimits(t *testing.T) {
	s := newTestServer(t, Config{})
	s.do("PUT", "/v1/cluster/limits", `{"rooms":1000}`).want(200)
	s.do("GET", "/v1/nowhere", "").want(404)
	c := s.sockets().join("r", "")
	c.must(nil, "put", `"key":"k","value":2`)
	c.fails(wire.BadRequest, "secret-name", "")
	c.fails(wire.NotFound, "remove_peer", `"peer":"pnobody"`)
	got := s.do("GET", "/metrics", "").want(200).body
	for _, want := range []string{
		`conclave_errors_total{code="not_found"} 2`,
		`conclave_errors_total{code="unavailable"} 0`,
		`conclave_errors_total{code="unknown_outcome"} 0`,
		`conclave_socket_request_seconds_count{do="put"} 1`,
		`conclave_socket_request_seconds_count{do="other"} 1`,
		`conclave_errors_total{code="bad_request"} 1`,
		"conclave_rooms 1",
		"conclave_peers 1",
		"conclave_state_bytes ",
		"conclave_rooms_limit 1000",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s", want)
		}
	}
	if strings.Contains(got, "secret-name") || strings.Contains(got, "conclave_peers_limit") {
		t.Error("a label has a client's word, or there is a limit that nobody has set")
	}
}
