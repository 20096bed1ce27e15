// Package tier separates the tests that `make test` runs from the long ones. Only tests call it.
package tier

import "testing"

// Long skips the test under -short. A test is long if it needs root, another program, another build, or more than about
// a second of CPU time.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("a long test") // ./report counts this message
	}
}
