// Package tier separates the tests that `make test` runs from the long ones. Only tests call it.
package tier

import "testing"

// Reason is the message with which a long test skips itself.
const Reason = "a long test"

// Long skips the test under -short. A test is long if it needs root, another program, another build, or more than about
// a second of CPU time.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip(Reason)
	}
}
