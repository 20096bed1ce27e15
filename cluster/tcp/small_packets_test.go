package tcp

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
)

// narrowLink is a listener and a dialer whose connections lose every write that needs a large packet.
type narrowLink struct{ net.Listener }

func (l narrowLink) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return narrowConn{conn}, err
}

func (narrowLink) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	return narrowConn{conn}, err
}

type narrowConn struct{ net.Conn }

func (c narrowConn) Write(b []byte) (int, error) {
	if len(b) > 1200 {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func TestNetwork_TLS_connects_where_large_packets_are_lost(t *testing.T) {
	ca := newAuthority(t, "prod")
	open := func(name string) *tcpNode {
		link := narrowLink{listen(t)}
		opts := Options{Certificate: openCertificate(t, ca, name, nil), Dialer: link}
		return newTCPNode(t, cluster.Identity{Node: name, Dir: "1"}, link, opts, echoRequest)
	}
	a, b := open("a"), open("b")
	a.knows(b)
	if _, err := oneCall(t, a, b.id(), 1, nil); err != nil {
		t.Errorf("channel: %v", err)
	}
	if _, _, err := a.Dial(t.Context(), b.addr(), 1, nil); err != nil {
		t.Errorf("first contact: %v", err)
	}
	conn, err := a.streams.Dial(raft.ServerAddress(b.id()), time.Minute)
	if err != nil {
		t.Fatalf("raft: %v", err)
	}
	conn.Close()
}
