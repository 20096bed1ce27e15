package limit

import (
	"net/netip"
	"time"
)

// Many people may share an address, and without tokens they are one caller, too. When those are over their share, only
// the heavy users among them wait. The work of the light ones still adds to the common debt. It also has a bound of its
// own, half a share, so that nobody gains much by posing as many light users.

// A user is light up to a hundredth of a CPU. That is ten simple requests a second, and thirty at once.
const (
	lightProcessors = 0.01
	lightBurst      = 3 * time.Second
	simpleRequest   = time.Millisecond
)

// SkippedFrameTime is the least that an ephemeral frame counts if it is read but not delivered at once.
const SkippedFrameTime = 20 * time.Microsecond

// User is one of those who share an address or a caller's name.
type User struct {
	Addr   netip.Addr
	Caller string
	Room   string
	Name   string // a peer of that room, or else a connection
}

// Spare returns how much of a wait applies to a user. wait is what Arrived or Request has returned for took and least.
func (t *Throttle) Spare(u User, wait, took, least time.Duration) time.Duration {
	if wait == 0 {
		return 0
	}
	took = t.pressure.scale(took)
	counted := took
	if least > 0 {
		counted = max(took, simpleRequest)
	}
	if !t.isLight(u, counted) {
		return wait
	}
	return min(wait, t.light.add(u.Addr, u.Caller, took, least, t.Saturated()))
}

// Responded charges the time that writing a user's responses has taken. Spare has counted simple ones already.
func (t *Throttle) Responded(u User, took time.Duration) {
	if wait := t.Request(u.Addr, u.Caller, took, 0); took > simpleRequest {
		t.Spare(u, wait, took, 0)
	}
}

// Skip is like Spare for an ephemeral frame of a user whose next ones are held back. Reading on is cheap, and lets
// pings and renewals through, so the user waits only if that alone exceeds the share.
func (t *Throttle) Skip(u User, wait, took time.Duration) time.Duration {
	return min(wait, t.skipped.add(u.Addr, u.Caller, t.pressure.scale(took), SkippedFrameTime, t.Saturated()))
}

// CausedBy is like Caused. If the user has a name, the work also decides whether that is a light one.
func (t *Throttle) CausedBy(who func() User, took time.Duration) {
	took = t.pressure.ofProcessors(took)
	if t.spent.Add(took.Seconds()); !t.Saturated() {
		return
	}
	if u := who(); u.Caller != "" && t.callers.add(u.Caller, took, false) > 0 && u.Name != "" && t.isLight(u, took) {
		t.light.callers.add(u.Caller, took, false)
	}
}

// isLight charges work to a user, and reports whether that is still a light one.
func (t *Throttle) isLight(u User, took time.Duration) bool {
	return t.users.add([2]string{u.Room, u.Name}, took, false) == 0
}
