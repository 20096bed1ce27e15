package main

import (
	"context"
	"time"

	"conclave/client"
)

// watchdog does nothing on Windows, which has neither SIGSTOP nor Ctrl-Z.
type watchdog struct{}

func startWatchdog(context.Context, *client.Lock, time.Duration) (*watchdog, error) { return nil, nil }

func (*watchdog) claimSIGTERM() bool { return true }

func (*watchdog) stop() (fired bool) { return false }
