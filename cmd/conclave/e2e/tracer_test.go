package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"conclave/cmd/conclave/internal/node"
	"conclave/internal/tier"
)

// receiver is an OTLP server that keeps all spans.
type receiver struct {
	mu    sync.Mutex
	spans []receivedSpan
	fault string
}

type receivedSpan struct {
	node.OtlpSpan
	service, node string
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var body node.OtlpTraces
	decoder := json.NewDecoder(req.Body)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&body); err != nil || req.Method != "POST" || req.URL.Path != "/v1/traces" ||
		req.Header.Get("Content-Type") != "application/json" || req.Header.Get("Key") != "a b" {
		r.fault = fmt.Sprintf("%s %s with %v: %v", req.Method, req.URL, req.Header, err)
	}
	for _, of := range body.ResourceSpans {
		about := map[string]string{}
		for _, a := range of.Resource.Attributes {
			about[a.Key] = a.Value["stringValue"]
		}
		for _, s := range of.ScopeSpans[0].Spans {
			r.spans = append(r.spans, receivedSpan{s, about["service.name"], about["service.instance.id"]})
		}
	}
	_, _ = io.WriteString(w, "{}")
}

// trace returns the spans of a trace.
func (r *receiver) trace(id string) (spans []receivedSpan) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.spans {
		if s.TraceID == id {
			spans = append(spans, s)
		}
	}
	return spans
}

// A write is one trace: its spans come from the node that took the request, and from the leader.
func TestTracer_Both(t *testing.T) {
	tier.Long(t)
	tier.Both(t)
	var r receiver
	server := httptest.NewServer(&r)
	defer server.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", server.URL)
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "key=a%20b")
	t.Setenv("OTEL_SERVICE_NAME", "rooms")
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "50")
	c := startCluster(t, 3)
	c.open("hall")
	leader := c.leader()
	steps := []string{"batch", "commit", "apply", "fan-out", "queue", "replicate"}
	const path = "/v1/rooms/hall/stores/default/keys/k"

	for i, taker := range []*testNode{leader, c.other(leader)} {
		t.Run([]string{"at the leader", "forwarded"}[i], func(t *testing.T) {
			caller := strings.Repeat(fmt.Sprint(i+1), 16)
			// A busy leader may commit a forwarded write before it learns its span, so that case gets three attempts.
			var spans []receivedSpan
			for attempt := 0; attempt <= 2*i && len(spans) <= len(steps); attempt++ {
				trace := fmt.Sprintf("%s%016d", caller, attempt)
				req, _ := http.NewRequestWithContext(t.Context(), "PUT", taker.url()+path, strings.NewReader("1"))
				req.Header.Set("traceparent", "00-"+trace+"-"+caller+"-01")
				res, err := http.DefaultClient.Do(req)
				if err != nil {
					t.Fatal(err)
				}
				res.Body.Close()
				within(patience/3, func() bool {
					spans = r.trace(trace)
					return len(spans) > len(steps)
				})
			}
			at := slices.IndexFunc(spans, func(s receivedSpan) bool { return s.Parent == caller })
			if at < 0 {
				t.Fatalf("no span is a child of the caller's: %+v", spans)
			}
			root := spans[at]
			want := "PUT /v1/rooms/:room/stores/:store/keys/:key"
			if root.Name != want || root.Kind != 2 || root.node != taker.id {
				t.Errorf("got the request's span %+v, want %s of %s", root, want, taker.id)
			}
			var names []string
			for _, s := range slices.Delete(spans, at, at+1) {
				names = append(names, s.Name)
				node := taker.id
				if s.Name == "queue" || s.Name == "replicate" {
					node = leader.id
				}
				if s.Parent != root.SpanID || s.node != node || s.service != "rooms" || s.Start > s.End {
					t.Errorf("got %+v, want a child of %s from %s", s, root.SpanID, node)
				}
			}
			slices.Sort(names)
			if want := slices.Sorted(slices.Values(steps)); !slices.Equal(names, want) {
				t.Errorf("got the steps %v, want %v", names, want)
			}
		})
	}
	t.Run("over a socket", func(t *testing.T) {
		if _, err := c.join("hall", 0).Put(t.Context(), "k", 2); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the write has a trace", func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			return slices.ContainsFunc(r.spans, func(s receivedSpan) bool {
				return s.Name == "socket put" && s.Parent == ""
			})
		})
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fault != "" {
		t.Errorf("the receiver got %s", r.fault)
	}
}
