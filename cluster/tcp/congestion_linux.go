package tcp

import (
	"net"
	"strings"

	"golang.org/x/sys/unix"
)

// avoidBBR gives a connection another congestion control if the machine's default is BBR. Every ten seconds, BBR allows
// only four packets in flight for 200 ms. A pipeline has more, however small, so writes then wait up to a round trip.
func avoidBBR(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { // after any failure, the connection works as before
		name, err := unix.GetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION)
		if err != nil || !strings.HasPrefix(name, "bbr") {
			return
		}
		if unix.SetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION, "cubic") != nil {
			_ = unix.SetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION, "reno") // needs no privilege
		}
	})
}
