//go:build !unix

package limit

import "time"

// processTime returns 0 for unknown: Windows counts CPU time in steps that are longer than a probe.
func processTime() time.Duration { return 0 }
