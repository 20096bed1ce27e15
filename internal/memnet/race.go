//go:build race

package memnet

import "runtime"

// With the race detector, Go 1.26 crashes when it fires the timers of one bubble on several threads (unlockAndRun in
// runtime/time.go). The detector finds races by the order of events, so one thread is enough.
func init() { runtime.GOMAXPROCS(1) }
