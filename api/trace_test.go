package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"conclave/api/internal/limit"
	"conclave/cluster"
)

// countingTracer gives all requests the same span.
type countingTracer struct{ steps int }

func (*countingTracer) Start(http.Header, string, string) (string, func(int)) {
	return "span", func(int) {}
}

func (t *countingTracer) Step(cluster.Step) { t.steps++ }

// BenchmarkServer_Put answers writes, from the router to the state machine and back, without a network or a log.
func BenchmarkServer_Put(b *testing.B) {
	for name, cfg := range map[string]Config{"untraced": {}, "traced": {Tracer: &countingTracer{}}} {
		b.Run(name, func(b *testing.B) {
			cfg.TokenWritesPerS, cfg.TokenWritesBurst = limit.MaxTokenWrites, limit.MaxTokenWrites
			s := newTestServer(b, cfg)
			s.do("PUT", "/v1/rooms/r", "{}").want(http.StatusCreated)
			h := s.Handler()
			b.ReportAllocs()
			for b.Loop() {
				req := httptest.NewRequest("PUT", "/v1/rooms/r/stores/default/keys/k", strings.NewReader("1"))
				w := httptest.NewRecorder()
				if h.ServeHTTP(w, req); w.Code >= 300 {
					b.Fatal(w.Code, w.Body)
				}
			}
		})
	}
}
