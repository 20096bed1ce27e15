package cluster

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/internal/memnet"
)

// Many tests here run over TCP. They cannot import package tcp, which imports this
// one; the external tests can, and set NewTCP.

// TestNetwork is a Network that can be closed.
type TestNetwork interface {
	Network
	Close() error
}

// NewTCP makes a network of package tcp that dials where its listener is.
var NewTCP func(l net.Listener, timeout time.Duration) TestNetwork

// TestMemory has the listeners of all tests here. It assigns each port once, so no test reaches those of another.
var TestMemory = new(memnet.Network)

// tcpNode speaks for a node over TCP: a test does what a node would do, or a hostile
// one.
type tcpNode struct {
	Channel
	self Identity
	at   string
	book *addressBook
	raft raft.Transport
	net  TestNetwork
}

func newTCPNode(t testing.TB, self Identity, l net.Listener, timeout time.Duration) *tcpNode {
	t.Helper()
	n := &tcpNode{self: self, at: l.Addr().String(), book: &addressBook{}}
	network := NewTCP(l, timeout)
	n.net = network
	t.Cleanup(func() { network.Close() })
	var err error
	if n.raft, n.Channel, err = network.Open(self, n.book.resolve); err != nil {
		t.Fatal(err)
	}
	return n
}

func (n *tcpNode) id() raft.ServerID { return n.self.ServerID() }

// close ends the node, so that another may take its address.
func (n *tcpNode) close() { n.net.Close() }

// request sends a request and waits for the answer.
func (n *tcpNode) request(t testing.TB, to raft.ServerID, m Method, req []byte) (answer []byte, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	done := make(chan struct{})
	n.Send(ctx, to, m, req, func(a []byte, e error) {
		answer, err = a, e
		close(done)
	})
	<-done
	return answer, err
}

// addressBook resolves server ids; it may change.
type addressBook struct {
	mu    sync.Mutex
	addrs map[raft.ServerID]string
}

func (b *addressBook) set(id raft.ServerID, addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.addrs == nil {
		b.addrs = make(map[raft.ServerID]string)
	}
	b.addrs[id] = addr
}

func (b *addressBook) resolve(id raft.ServerID) (string, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	addr, ok := b.addrs[id]
	return addr, ok
}

func listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := TestMemory.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}
