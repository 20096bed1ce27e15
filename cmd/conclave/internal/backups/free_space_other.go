//go:build !linux && !darwin

package backups

import "math"

// SpaceAt is not known on this system. No alert compares with NaN.
func SpaceAt(string) Space { return Space{Free: math.NaN()} }
