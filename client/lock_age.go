package client

import "time"

// clockCheck is how often a held lock looks at the clocks, because timers stop while the machine sleeps.
const clockCheck = time.Second

// requestAge returns how long ago a request was sent. The monotonic clock can stop while the machine sleeps, and the
// wall clock can be set back, so the longer of their two readings counts.
func requestAge(sent time.Time) time.Duration {
	return max(time.Since(sent), time.Since(sent.Round(0)))
}

// trusted returns for how long after a confirmation was sent the holder may rely on it. The rest of the lease is a
// margin for late timers and clock drift, because the servers may grant the lock again as soon as the lease ends.
func trusted(lease time.Duration) time.Duration { return lease - lease/10 }

// needsConfirmation reports whether a grant must be confirmed after so many confirmations. sent is when the last request
// was sent. A confirmation can itself be too old, if the machine has slept before it read the response. If the second one
// is too, the link is slower than the lease, and the lock begins as expired.
func needsConfirmation(sent time.Time, lease time.Duration, done int) bool {
	return done == 0 && requestAge(sent) > lease/3 || done == 1 && requestAge(sent) >= trusted(lease)
}
