package client

import "time"

// clockCheck is how often a held lock looks at the clocks, because timers stop while the machine sleeps.
const clockCheck = time.Second

// requestAge returns how long ago a request was sent. The monotonic clock can stop while the machine sleeps, and the
// wall clock can be set back, so the longer of their two readings counts.
func requestAge(sent time.Time) time.Duration {
	return max(time.Since(sent), time.Since(sent.Round(0)))
}
