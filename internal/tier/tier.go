// Package tier lets a test say when it runs. Only tests call it, in the first lines of the Test function itself,
// because .ci/tier finds the tests of a part by these calls. A test without a call runs in `make test`.
package tier

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// Long skips the test under -short. A test is long if it needs root, another program, another build, or more than about
// a second of CPU time.
func Long(t testing.TB) {
	t.Helper()
	skipIf(t, testing.Short(), "a long test")
}

// Exhaustive skips a long test under WITHOUT=Exhaustive, as in CI. It tries thousands of cases, or a whole set-up.
func Exhaustive(t testing.TB) {
	t.Helper()
	skipIf(t, without("Exhaustive"), "an exhaustive test")
}

// Alone skips a long test under WITHOUT=Alone. It takes all CPU time that there is, so it has a part of its own.
func Alone(t testing.TB) {
	t.Helper()
	skipIf(t, without("Alone"), "it would starve other tests")
}

// NoRace skips the test under the race detector, which makes it ten times slower and changes what it allocates. The
// test's name ends in _NoRace.
func NoRace(t testing.TB) {
	t.Helper()
	skipIf(t, raceEnabled, "it never runs with the race detector")
}

// LongWithRace is Long for a test that is only long under the race detector.
func LongWithRace(t testing.TB) {
	t.Helper()
	skipIf(t, raceEnabled && testing.Short(), "a long test with the race detector")
}

// Both marks a test that `make test-all` runs with the race detector and without it. The test's name ends in _Both.
func Both(testing.TB) {}

// RaceSample marks the tests of fsm, cluster/sim and api/stack that CI runs with the race detector.
func RaceSample(testing.TB) {}

// OnlyGo marks the tests of cmd/conclave that `make test-only-go` repeats without root and without other programs.
func OnlyGo(testing.TB) {}

func without(tier string) bool {
	return slices.Contains(strings.Split(os.Getenv("WITHOUT"), ","), tier)
}

// skipIf skips with the message by which ./report and .ci/parts tell these skips from all others.
func skipIf(t testing.TB, skip bool, why string) {
	t.Helper()
	if skip {
		t.Skipf("%s is in another tier: %s", t.Name(), why)
	}
}
