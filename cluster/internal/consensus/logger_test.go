package consensus

import (
	"bytes"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestLogger_WritesFormattedValues(t *testing.T) {
	var out bytes.Buffer
	Logger(slog.New(slog.NewTextHandler(&out, nil))).Info("initial configuration", "servers", hclog.Fmt("%d of %s", 3, "x"))
	if got := out.String(); !strings.Contains(got, `servers="3 of x"`) {
		t.Errorf("got %s", got)
	}
	out.Reset()
	Logger(slog.New(slog.NewTextHandler(&out, nil))).Error("failed to appendEntries to", "peer", "n2")
	Logger(slog.New(slog.NewTextHandler(&out, nil))).Error("failed to decode incoming command", "error", net.ErrClosed)
	if out.Len() > 0 {
		t.Errorf("it says %s", &out)
	}
}
