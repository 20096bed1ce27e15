package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/usertext"
)

// traceExporter sends spans with OTLP over HTTP, as JSON. OpenTelemetry's own exporter would make the program 11 MB
// larger, because it brings gRPC.
type traceExporter struct {
	url     string
	headers http.Header
	client  http.Client
}

var _ sdktrace.SpanExporter = (*traceExporter)(nil)

// newTraceExporter reads the standard variables of OTLP exporters. It returns nil if they name no receiver, or turn
// tracing off.
func newTraceExporter() (*traceExporter, error) {
	to, name := standardVariable("ENDPOINT")
	says := func(name, value string) bool { return strings.EqualFold(usertext.Unquote(os.Getenv(name)), value) }
	if to == "" || says("OTEL_SDK_DISABLED", "true") || says("OTEL_TRACES_EXPORTER", "none") {
		return nil, nil
	}
	u, err := url.Parse(to)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, cli.Usagef("%s: want a URL such as http://localhost:4318, where OTLP is received over HTTP, got %q",
			name, usertext.URL(to))
	}
	if !strings.Contains(name, "TRACES") {
		u = u.JoinPath("v1/traces")
	}
	e := &traceExporter{url: u.String(), headers: http.Header{}, client: http.Client{Timeout: 10 * time.Second}}
	e.client.Transport = &http.Transport{ // without pings, a silent HTTP/2 connection is used until TCP gives up
		Proxy: http.ProxyFromEnvironment, IdleConnTimeout: time.Minute, TLSHandshakeTimeout: 10 * time.Second,
		HTTP2: &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 5 * time.Second},
	}
	e.headers.Set("Content-Type", "application/json")
	list, name := standardVariable("HEADERS")
	for pair := range strings.SplitSeq(list, ",") {
		key, escaped, found := strings.Cut(pair, "=")
		value, err := url.PathUnescape(escaped)
		if strings.TrimSpace(pair) != "" && (!found || err != nil) {
			return nil, cli.Usagef("%s: want a list such as key=value,key=value", name) // the list may have secrets
		}
		if found {
			e.headers.Set(strings.TrimSpace(key), strings.TrimSpace(value))
		}
	}
	return e, nil
}

// standardVariable returns a setting of OTLP exporters and the variable that it is from. One for traces alone goes
// first.
func standardVariable(setting string) (value, name string) {
	for _, name = range []string{"OTEL_EXPORTER_OTLP_TRACES_" + setting, "OTEL_EXPORTER_OTLP_" + setting} {
		if value = usertext.Unquote(os.Getenv(name)); value != "" {
			break
		}
	}
	return value, name
}

// The types below are those of opentelemetry-proto in JSON, as far as our spans need them. Numbers of 64 bits are
// strings.
type OtlpTraces struct {
	ResourceSpans []otlpResourceSpans `json:"resourceSpans"`
}

type otlpResourceSpans struct {
	Resource struct {
		Attributes []otlpAttribute `json:"attributes"`
	} `json:"resource"`
	ScopeSpans []otlpScopeSpans `json:"scopeSpans"`
}

type otlpScopeSpans struct {
	Scope struct {
		Name string `json:"name"`
	} `json:"scope"`
	Spans []OtlpSpan `json:"spans"`
}

type OtlpSpan struct {
	TraceID    string          `json:"traceId"`
	SpanID     string          `json:"spanId"`
	Parent     string          `json:"parentSpanId,omitempty"`
	Name       string          `json:"name"`
	Kind       int             `json:"kind"`
	Start      string          `json:"startTimeUnixNano"`
	End        string          `json:"endTimeUnixNano"`
	Attributes []otlpAttribute `json:"attributes,omitempty"`
	Status     *otlpStatus     `json:"status,omitempty"`
}

type otlpStatus struct {
	Code int `json:"code"`
}

type otlpAttribute struct {
	Key   string            `json:"key"`
	Value map[string]string `json:"value"` // the type and the value
}

func otlpAttributes(list []attribute.KeyValue) (out []otlpAttribute) {
	for _, a := range list {
		kind := "stringValue"
		if a.Value.Type() == attribute.INT64 {
			kind = "intValue"
		}
		out = append(out, otlpAttribute{string(a.Key), map[string]string{kind: a.Value.String()}})
	}
	return out
}

// ExportSpans implements sdktrace.SpanExporter. All spans are of the same resource and scope.
func (e *traceExporter) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	if len(spans) == 0 {
		return nil
	}
	var of otlpResourceSpans
	var scope otlpScopeSpans
	of.Resource.Attributes = otlpAttributes(spans[0].Resource().Attributes())
	scope.Scope.Name = spans[0].InstrumentationScope().Name
	for _, s := range spans {
		span := OtlpSpan{
			TraceID: s.SpanContext().TraceID().String(), SpanID: s.SpanContext().SpanID().String(),
			Name: s.Name(), Kind: int(s.SpanKind()), // the numbers are the same
			Start:      strconv.FormatInt(s.StartTime().UnixNano(), 10),
			End:        strconv.FormatInt(s.EndTime().UnixNano(), 10),
			Attributes: otlpAttributes(s.Attributes()),
		}
		if s.Parent().SpanID().IsValid() {
			span.Parent = s.Parent().SpanID().String()
		}
		if s.Status().Code == codes.Error {
			span.Status = &otlpStatus{Code: 2}
		}
		scope.Spans = append(scope.Spans, span)
	}
	of.ScopeSpans = []otlpScopeSpans{scope}
	body, err := json.Marshal(OtlpTraces{[]otlpResourceSpans{of}})
	if err != nil {
		return err
	}
	return e.send(ctx, body)
}

func (e *traceExporter) send(ctx context.Context, body []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = e.headers
	answer, err := e.deliver(req)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 512)) // also so that the connection can be used again
	if answer.StatusCode/100 != 2 {
		return fmt.Errorf("%s responds with %s: %s", usertext.URL(e.url), answer.Status, text)
	}
	return nil
}

// Shutdown implements sdktrace.SpanExporter.
func (e *traceExporter) Shutdown(context.Context) error { return nil }
