//go:build !linux && !darwin

package node

import "math"

// freeBytes is not known on this system. No alert compares with NaN.
func freeBytes(string) float64 { return math.NaN() }
