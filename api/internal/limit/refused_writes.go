package limit

import (
	"math/rand/v2"
	"runtime"
	"strconv"
	"time"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

const (
	// countOverload names the refusals for lack of time, in the metric and in their details.
	countOverload   = "overload"
	overloadMessage = "the node is overloaded with writes; repeat the request later"
	countOutbox     = "outbox"
	countPolicy     = "policy"

	// TotalWrites is the name of a policy's limit on the writes to all its rooms.
	TotalWrites = "total_writes_per_s"

	// givingWay is how many refused sockets may read on in each round of Go's scheduler, for each processor.
	givingWay = 4
	// longestGiveWay bounds how long a socket's pings and renewals stay unread. Clients close a socket 5 s after a ping.
	longestGiveWay = 2 * time.Second
)

// ErrOverload matches the errors of Overload.
var ErrOverload error = &wire.Error{Code: wire.RateLimited, Details: map[string]any{"limit": countOverload}}

// RefusesWrites reports whether the node keeps refusing writes for lack of time.
func (s *Limits) RefusesWrites() bool { return s.refusedWrites.lasts() }

// NoteRefusedWrite counts a write that the node has no time for.
func (s *Limits) NoteRefusedWrite() {
	s.refusedWrites.note(time.Now())
	s.metrics.Refused.WithLabelValues(countOverload).Inc()
}

// GiveWay lets other goroutines run before a refused socket is read again. Otherwise each step of Raft would wait for
// a request of every such socket, and the admitted writes would expire. It returns at once if nothing else has to run.
func (s *Limits) GiveWay() {
	select {
	case s.givingWay <- struct{}{}:
		runtime.Gosched()
		<-s.givingWay
	case <-time.After(longestGiveWay - rand.N(longestGiveWay/2)): // sockets that were refused together return apart
	}
}

// Overload returns the error of a write that the node has no time for.
func Overload(pause time.Duration) *wire.Error {
	return wire.Errorf(wire.RateLimited, overloadMessage).
		With("limit", countOverload).With("retry_after_ms", int(pause.Milliseconds()))
}

// RefuseForOutbox counts and returns the refusal of a room's end for which a webhook's outbox has no space yet.
func (s *Limits) RefuseForOutbox(cause error) *wire.Error {
	s.metrics.Refused.WithLabelValues(countOutbox).Inc()
	return wire.Errorf(wire.RateLimited, "%s: %v; repeat the request later", countOutbox, cause).
		With("limit", countOutbox).With("retry_after_ms", protocol.RetryAfter)
}

// NoteRefusedByPolicy counts a refusal of OverPolicyRate.
func (s *Limits) NoteRefusedByPolicy() { s.metrics.Refused.WithLabelValues(countPolicy).Inc() }

// OverPolicyRate returns the error of a write above the rate of its tenant. byReserve says that perS is only the part
// that the policy's reserve leaves.
func OverPolicyRate(perS int64, pause time.Duration, byReserve bool) *wire.Error {
	reserve := ""
	if byReserve {
		reserve = ", which reserves the rest for hosts"
	}
	ms := int((pause + time.Millisecond - 1) / time.Millisecond)
	return wire.Errorf(wire.RateLimited, "%s: at most %d in all rooms under this room's policy%s; repeat the request in %d ms",
		TotalWrites, perS, reserve, ms).
		With("limit", TotalWrites).With("reason", countPolicy).With("max", perS).With("retry_after_ms", ms)
}

// AppendOverload appends the JSON of Overload, without allocating.
func AppendOverload(b []byte, pause time.Duration) []byte {
	b = append(b, `{"code":"rate_limited","message":"`+overloadMessage+`","retry":"safe",`+
		`"details":{"limit":"`+countOverload+`","retry_after_ms":`...)
	return append(strconv.AppendInt(b, pause.Milliseconds(), 10), "}}"...)
}
