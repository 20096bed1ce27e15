package api

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"conclave/internal/memnet"
)

func TestWebhooks_ASuccessHidesNoFailure(t *testing.T) {
	memnet.Bubble(t, testWebhooks_ASuccessHidesNoFailure)
}

func testWebhooks_ASuccessHidesNoFailure(t *testing.T) {
	s := newTestServer(t, Config{WebhookSecret: anyWebhookKey})
	var repaired atomic.Bool
	var refused atomic.Int64
	s.do("PUT", "/v1/webhooks/results", receiver(t, "", func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), `"room":"bad`) && !repaired.Load() {
			refused.Add(1)
			w.WriteHeader(http.StatusInternalServerError)
		}
	})).want(200)
	s.deliver()
	for _, room := range []string{"bad1", "bad2", "good"} {
		s.do("PUT", "/v1/rooms/"+room, "{}").want(201)
		s.do("DELETE", "/v1/rooms/"+room, "").want(200)
		time.Sleep(time.Second)
	}
	s.do("POST", "/v1/webhooks/results/pause", "").want(200) // so that the counts stand still
	time.Sleep(time.Second)
	got, attempts := s.webhook("results"), 0
	for _, d := range got.Next {
		if attempts += d.Attempts; d.Last == nil || d.Last.Status != 500 || d.Last.At > got.Last.At {
			t.Errorf("%s has the last response %+v, and the webhook %+v", d.Room, d.Last, got.Last)
		}
	}
	if got.Delivered != 1 || got.Failing != 2 || int64(attempts) != refused.Load() {
		t.Errorf("got %+v, want 2 failing with %d attempts", got, refused.Load())
	}

	repaired.Store(true)
	s.do("POST", "/v1/webhooks/results/start", "").want(200)
	time.Sleep(time.Second)
	if got := s.webhook("results"); got.Delivered != 3 || got.Failing != 0 || !got.Last.OK {
		t.Errorf("after the repair: %+v", got)
	}
}
