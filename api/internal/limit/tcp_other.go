//go:build !linux

package limit

import "net"

// limitUnsent does nothing: only Linux has this option.
func limitUnsent(net.Conn) {}

// isClosed is always false: only Linux tells.
func isClosed(net.Conn) bool { return false }
