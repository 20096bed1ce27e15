package tcp

import (
	"context"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"conclave/cluster"
)

// rawConns passes on the connections that it accepts and dials.
type rawConns struct {
	net.Listener
	made chan net.Conn
}

func (r rawConns) note(conn net.Conn, err error) (net.Conn, error) {
	if err == nil {
		r.made <- conn
	}
	return conn, err
}

func (r rawConns) Accept() (net.Conn, error) { return r.note(r.Listener.Accept()) }

func (r rawConns) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return r.note(new(net.Dialer).DialContext(ctx, network, addr))
}

// On a machine with another default, the connections must keep that.
func TestConnections_UseTheDefaultCongestionControlUnlessItIsBBR(t *testing.T) {
	standard, err := os.ReadFile("/proc/sys/net/ipv4/tcp_congestion_control")
	if err != nil {
		t.Fatal(err)
	}
	conns := rawConns{listen(t), make(chan net.Conn, 2)}
	_, b := newRaftPair(t, conns, time.Minute)
	a := newTCPNode(t, cluster.Identity{Node: "a", Dir: "1"}, listen(t), Options{Dialer: conns}, nil)
	a.knows(b)
	if err := a.raft.RequestVote(b.id(), "", &raft.RequestVoteRequest{RPCHeader: fromA}, new(raft.RequestVoteResponse)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		raw, err := (<-conns.made).(*net.TCPConn).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		var got string
		if err := raw.Control(func(fd uintptr) { got, _ = unix.GetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION) }); err != nil {
			t.Fatal(err)
		}
		want := strings.TrimSpace(string(standard))
		if replaced := got == "cubic" || got == "reno"; strings.HasPrefix(want, "bbr") && !replaced ||
			!strings.HasPrefix(want, "bbr") && got != want {
			t.Errorf("a connection uses %q, and the default is %q", got, want)
		}
	}
}
