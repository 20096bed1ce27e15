package commands

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"

	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
)

func TestReport_puts_the_code_first(t *testing.T) {
	conflict := wire.Errorf(wire.Conflict, "moved on").With("exists", true).With("version", 3.0).With("rev", 1041.0)
	for _, c := range []struct {
		err    error
		asJSON bool
		want   string
	}{
		{wire.Errorf(wire.Locked, "by ada"), false, "locked: by ada\n"},
		{fmt.Errorf("in a call: %w", conflict), false, "conflict: moved on\n  it is at version 3, rev 1041\n"},
		{conflict, true, `{"code":"conflict","message":"moved on","retry":"never","details":{"exists":true,"rev":1041,"version":3}}` + "\n"},
		{
			wire.Errorf(wire.LimitExceeded, "over the limit bytes").With("limit", "bytes").With("max", 1e6).With("actual", 3e7),
			false, "limit_exceeded: over the limit bytes: 30000000 is more than 1000000\n",
		},
		{
			wire.Errorf(wire.Unauthenticated, "a token is needed").With("reason", "missing"), false,
			"unauthenticated: a token is needed: set CONCLAVE_TOKEN, or pass --token-file. To sign one, an operator " +
				"passes --operator-key, and a backend sets CONCLAVE_KEY and CONCLAVE_SECRET\n",
		},
		{wire.Errorf(wire.Unauthenticated, "too old").With("reason", "expired"), false, "unauthenticated: too old\n"},
		{cli.Usagef("no such flag"), false, "usage: no such flag\n"},
		{errors.New("disk full"), false, "unavailable: disk full\n"},
		{fmt.Errorf("get: %w", context.Canceled), false, "interrupted: get: context canceled\n"},
		{&exitcode.Error{Code: 7}, false, ""},
	} {
		var out bytes.Buffer
		report(&out, c.err, c.asJSON)
		if out.String() != c.want {
			t.Errorf("report(%v) wrote %q, want %q", c.err, &out, c.want)
		}
	}
}
