package node

import (
	"fmt"
	"strings"
	"testing"

	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
)

func TestTraceExporter_refuses_wrong_settings(t *testing.T) {
	for name, value := range map[string]string{
		"OTEL_EXPORTER_OTLP_ENDPOINT":        "collector:4317",
		"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "grpc://collector",
		"OTEL_EXPORTER_OTLP_HEADERS":         "secret",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://localhost")
			t.Setenv(name, value)
			_, err := newTraceExporter()
			if exitcode.Of(err) != cli.ExitUsage || !strings.Contains(err.Error(), name) {
				t.Errorf("got %v, want an error of usage that names %s", err, name)
			}
			if strings.Contains(fmt.Sprint(err), "secret") {
				t.Errorf("%v repeats a secret", err)
			}
		})
	}
}

func TestTraceExporter_CanBeTurnedOff(t *testing.T) {
	for setting, sends := range map[string]bool{
		"OTEL_SDK_DISABLED=TRUE": false, "OTEL_TRACES_EXPORTER=none": false,
		"OTEL_SDK_DISABLED=false": true, "OTEL_TRACES_EXPORTER=otlp": true,
	} {
		t.Run(setting, func(t *testing.T) {
			name, value, _ := strings.Cut(setting, "=")
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://localhost")
			t.Setenv(name, value)
			if e, err := newTraceExporter(); err != nil || (e != nil) != sends {
				t.Errorf("got %v, %v", e, err)
			}
		})
	}
}
