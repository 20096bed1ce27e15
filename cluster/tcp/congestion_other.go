//go:build !linux

package tcp

import "net"

// avoidBBR does nothing: only Linux commonly has BBR as its default.
func avoidBBR(net.Conn) {}
