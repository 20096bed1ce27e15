//go:build !linux

package load

// lowerPriority does nothing: the benchmarks are published for Linux.
func lowerPriority() error { return nil }
