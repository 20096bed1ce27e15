//go:build !linux && !darwin

package node

import "math"

// diskSpace is not known on this system. No alert compares with NaN.
func diskSpace(string) (free, total float64) { return math.NaN(), 0 }
