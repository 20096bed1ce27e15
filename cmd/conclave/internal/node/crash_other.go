//go:build !linux

package node

// AbortOnCrash does nothing on this platform, where a crash exits with 2.
func AbortOnCrash() {}
