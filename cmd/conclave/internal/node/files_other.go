//go:build !unix

package node

import "math"

// maxOpenFiles returns how many files this process may open. Here only the memory limits them.
func maxOpenFiles() (uint64, error) { return math.MaxUint64, nil }
