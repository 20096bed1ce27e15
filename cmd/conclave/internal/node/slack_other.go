//go:build !linux

package node

func CoarsenTimers() {}
