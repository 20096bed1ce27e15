// Package conclave has the version and the manual of this source tree. The Go client is in [conclave/client].
package conclave

import (
	_ "embed"
	"strings"
)

//go:embed VERSION
var version string

// Version returns the number of the release that this source tree is or will be, such as "0.4.0".
func Version() string { return strings.TrimSpace(version) }
