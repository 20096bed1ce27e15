//go:build !linux

package disk

// blockPreemption is needed only on Linux.
func blockPreemption() (restore func()) { return func() {} }
