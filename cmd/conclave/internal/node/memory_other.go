//go:build !linux

package node

import (
	"math"
	"runtime/debug"
)

// usableMemory returns GOMEMLIMIT, or 0 if it is not set.
func usableMemory() int {
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 {
		return int(limit)
	}
	return 0
}
