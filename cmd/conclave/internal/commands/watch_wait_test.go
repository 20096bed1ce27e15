package commands

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestWatch_says_once_why_it_waits(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var attempts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		if attempts.Add(1) == 3 {
			cancel()
		}
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	var stderr strings.Builder
	Run(ctx, []string{"watch", "r", "--server", server.URL, "--patience", "0"}, nil, io.Discard, &stderr)
	if strings.Count(stderr.String(), "waits for a server: unavailable: "+server.URL) != 1 {
		t.Errorf("got %q", &stderr)
	}
}

func TestWatch_warns_in_each_outage(t *testing.T) {
	t.Parallel()
	for flag, warning := range map[string]string{"--json=false": "warning: the watch", "--json": `{"warning":"the watch`} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var attempts atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.HasSuffix(r.URL.Path, "/events") {
				return
			}
			w.Header().Set("Content-Type", "text/event-stream")
			switch attempts.Add(1) {
			case 1:
				_, _ = io.WriteString(w, "data: {\"snapshot\":{},\"rev\":1}\n\n")
			case 3: // the room is quiet between the outages
				_, _ = io.WriteString(w, "data: {\"rev\":1}\n\n")
			case 5:
				cancel()
			default:
				w.WriteHeader(http.StatusBadGateway)
			}
		}))
		defer server.Close()
		var stderr strings.Builder
		Run(ctx, []string{"watch", "r", "--server", server.URL, "--patience", "0", flag}, nil, io.Discard, &stderr)
		if strings.Count(stderr.String(), warning) != 2 {
			t.Errorf("got %q", &stderr)
		}
	}
}
