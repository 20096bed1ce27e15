package exitcode

import (
	"errors"
	"fmt"
	"testing"

	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

func TestExitCode_of_every_code_on_the_wire(t *testing.T) {
	for code, class := range wire.Codes {
		want := cli.ExitRefused
		switch {
		case code == wire.LockTimeout:
			want = cli.ExitTimedOut
		case class.Retry != wire.RetryNever:
			want = cli.ExitUnavailable
		}
		if got := Of(fmt.Errorf("wrapped: %w", wire.Errorf(code, "x"))); got != want {
			t.Errorf("%s: exit code %d, want %d", code, got, want)
		}
	}
	if got := Of(nil); got != cli.ExitDone {
		t.Errorf("no error: exit code %d", got)
	}
	if got := Of(errors.New("some file")); got != cli.ExitUnavailable {
		t.Errorf("any error: exit code %d", got)
	}
}
