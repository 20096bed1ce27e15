package node

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"

	"conclave/api"
	"conclave/cluster"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/usertext"
)

// tracer makes OpenTelemetry spans of writes and their steps. The SDK reads the standard variables that say which
// requests are traced, and how many spans may wait for the exporter. Further ones are dropped, so a slow receiver
// delays nothing.
type tracer struct {
	provider *sdktrace.TracerProvider
	spans    trace.Tracer
}

var _ api.Tracer = (*tracer)(nil)

// newTracer returns nil if no variable names a receiver of traces.
func newTracer(node string, logger *slog.Logger) (*tracer, error) {
	to, err := newTraceExporter()
	if to == nil || err != nil {
		return nil, err
	}
	about, err := resource.New(context.Background(), resource.WithAttributes(
		attribute.String("service.name", "conclave"), attribute.String("service.version", cli.Version),
		attribute.String("service.instance.id", node),
	), resource.WithFromEnv()) // what the variables say replaces the above
	if err != nil {
		return nil, cli.Usagef("OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	if protocol, name := standardVariable("PROTOCOL"); protocol != "" && !strings.HasPrefix(protocol, "http/") {
		logger.Warn("traces are sent over HTTP only: name the receiver's port for that, usually 4318", name, protocol)
	}
	seldom := rate.Sometimes{Interval: time.Minute}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		seldom.Do(func() { logger.Warn("traces are lost", "error", usertext.URLsIn(err.Error())) })
	}))
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(to), sdktrace.WithResource(about))
	logger.Info("writes are traced", "receiver", usertext.URL(to.url))
	return &tracer{provider, provider.Tracer("conclave")}, nil
}

// close sends the spans that still wait.
func (t *tracer) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = t.provider.Shutdown(ctx) // the error handler logs what is lost
}

// traceparent is the header that names a span (W3C Trace Context).
const traceparent = "traceparent"

// Start implements api.Tracer.
func (t *tracer) Start(header http.Header, name, room string) (string, func(status int)) {
	ctx := propagation.TraceContext{}.Extract(context.Background(), propagation.HeaderCarrier(header))
	ctx, span := t.spans.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer))
	if !span.IsRecording() {
		return "", func(int) {}
	}
	span.SetAttributes(attribute.String("conclave.room", room))
	own := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, own)
	return own[traceparent], func(status int) {
		span.SetAttributes(attribute.Int("http.response.status_code", status))
		if status >= http.StatusInternalServerError {
			span.SetStatus(codes.Error, "")
		}
		span.End()
	}
}

// Step implements api.Tracer, and serves as cluster.Config.Traced.
func (t *tracer) Step(s cluster.Step) {
	of := propagation.TraceContext{}.Extract(context.Background(), propagation.MapCarrier{traceparent: s.Span})
	_, span := t.spans.Start(of, s.Name, trace.WithTimestamp(s.Start))
	span.End(trace.WithTimestamp(s.End))
}
