package limit

import (
	"context"
	"sync/atomic"
	"time"
)

// longestLap bounds one measurement, in case it includes a wait that nobody has reported.
const longestLap = 500 * time.Millisecond

// Writing to a connection is work up to this time for each write and each KiB. The rest is a wait for the client.
const (
	timePerWrite = 100 * time.Microsecond
	timePerKiB   = 2 * time.Microsecond
)

// Stopwatch measures the time of a goroutine's work for clients, without its waits. Go has no CPU clock for a goroutine,
// so code that blocks reports that with Waited. One goroutine calls Start and Lap; any may call the others, also on nil.
type Stopwatch struct {
	began  time.Time
	waited atomic.Int64 // ns
}

// Start begins a measurement.
func (w *Stopwatch) Start() {
	w.began = time.Now()
	w.waited.Store(0)
}

// Lap returns the time of the work since Start or the last Lap.
func (w *Stopwatch) Lap() time.Duration {
	now := time.Now()
	took := now.Sub(w.began) - time.Duration(w.waited.Swap(0))
	w.began = now
	return min(max(took, 0), longestLap)
}

// Waited leaves out the time since a moment, as in `defer w.Waited(time.Now())`.
func (w *Stopwatch) Waited(since time.Time) {
	if w != nil {
		w.waited.Add(int64(max(time.Since(since), 0)))
	}
}

// Wrote is Waited for a write of so many bytes to a client.
func (w *Stopwatch) Wrote(since time.Time, bytes int) {
	w.Waited(since.Add(timePerWrite + time.Duration(bytes>>10)*timePerKiB))
}

type stopwatchKey struct{}

// In returns a context in which StopwatchOf finds the stopwatch.
func (w *Stopwatch) In(ctx context.Context) context.Context {
	return context.WithValue(ctx, stopwatchKey{}, w)
}

// StopwatchOf returns the stopwatch of the work that a context belongs to, nil if there is none.
func StopwatchOf(ctx context.Context) *Stopwatch {
	w, _ := ctx.Value(stopwatchKey{}).(*Stopwatch)
	return w
}
