//go:build unix

package scenarios

import (
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// replicaFront is a reverse proxy before one node, which can hold back the streams of events and refuse acquires.
type replicaFront struct {
	env      string // sends a replica through it
	server   *httptest.Server
	isStale  atomic.Bool            // the streams deliver nothing more
	refusal  atomic.Pointer[string] // the body of a 400 for each acquire
	acquires atomic.Int32           // not counting those in batches
}

func (f *fleet) startFront(node int, roundTrip time.Duration) *replicaFront {
	front := &replicaFront{}
	transport := &http.Transport{MaxIdleConnsPerHost: 256}
	forward := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: f.cluster.http[node]}) },
		Transport: transport,
		ErrorLog:  log.New(io.Discard, "", 0),
		ModifyResponse: func(r *http.Response) error {
			if strings.HasSuffix(r.Request.URL.Path, "/events") {
				r.Body = staleStream{r.Body, r.Request.Context(), &front.isStale}
			}
			return nil
		},
	}
	front.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && strings.Contains(r.URL.Path, "/locks/") {
			front.acquires.Add(1)
			if refusal := front.refusal.Load(); refusal != nil {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusBadRequest)
				_, _ = io.WriteString(w, *refusal)
				return
			}
		}
		forward.ServeHTTP(w, r)
	}))
	var links sync.WaitGroup
	if roundTrip > 0 {
		front.server.Listener = &distantListener{
			Listener: front.server.Listener, oneWay: roundTrip / 2, stopped: f.t.Context().Done(), work: &links,
		}
	}
	front.server.Start()
	f.t.Cleanup(func() {
		front.server.CloseClientConnections()
		front.server.Close()
		transport.CloseIdleConnections()
		links.Wait()
	})
	front.env = "CONCLAVE_SERVER=" + front.server.URL
	return front
}

type staleStream struct {
	io.ReadCloser
	request context.Context
	isStale *atomic.Bool
}

func (s staleStream) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	if s.isStale.Load() {
		<-s.request.Done()
		return 0, s.request.Err()
	}
	return n, err
}
