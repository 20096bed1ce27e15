package memnet

import (
	"testing"
	"testing/synctest"
	"time"
)

// Bubble runs a test in virtual time, like synctest.Test. When the test and its cleanups have ended, it lets a minute
// pass, because net/http sleeps before it closes some connections. A goroutine that is left then fails the test.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		test(t)
	})
}

// Run runs a subtest in a bubble of its own.
func Run(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { Bubble(t, test) })
}

// Step runs a named part of a test that is in a bubble, where t.Run panics.
func Step(t *testing.T, name string, step func(*testing.T)) {
	t.Helper()
	defer func(before bool) {
		if t.Failed() && !before {
			t.Logf("the step that has failed: %s", name)
		}
	}(t.Failed())
	step(t)
}
