package job

import (
	"context"
	"time"
)

// watchdog does nothing on Windows, which has neither SIGSTOP nor Ctrl-Z.
type watchdog struct{}

func startWatchdog(context.Context, func() time.Duration, time.Duration) (*watchdog, error) {
	return nil, nil
}

func (*watchdog) claimSIGTERM() bool { return true }

func (*watchdog) stop() (fired bool) { return false }
