package tcp

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// losing reports what a node's channel says is lost.
func losing(n *tcpNode) <-chan raft.ServerID {
	lost := make(chan raft.ServerID, 16)
	n.Lost(func(id raft.ServerID) { lost <- id })
	return lost
}

// converse makes sure that a has a channel connection to b.
func converse(t *testing.T, a, b *tcpNode) {
	t.Helper()
	pollUntil(t, "an answer", func() bool { // a request on a connection that breaks has none
		_, err := oneCall(t, a, b.id(), 2, []byte("hello"))
		return err == nil
	})
}

// A process that ends must be noticed at once, and nothing else taken for that, also over TLS, which has errors of its
// own.
func TestTCPChannel_Lost(t *testing.T) {
	for name, test := range map[string]func(t *testing.T, a, b *tcpNode){
		"WhenTheOtherProcessIsGone": testLost_WhenTheOtherProcessIsGone,
		"NotWhenAConnectionBreaks":  testLost_NotWhenAConnectionBreaks,
		"NotWhileItCalls":           testLost_NotWhileItCalls,
		"NotWhenDiallingHangs":      testLost_NotWhenDiallingHangs,
		"NotWhenThisSideCloses":     testLost_NotWhenThisSideCloses,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := newTCPPair(t, echoRequest)
			test(t, a, b)
		})
		t.Run(name+"_TLS", func(t *testing.T) {
			t.Parallel()
			a, b := newSecurePair(t)
			test(t, a, b)
		})
	}
}

func testLost_WhenTheOtherProcessIsGone(t *testing.T, a, b *tcpNode) {
	b.knows(a)
	lost := losing(a)
	converse(t, a, b)
	converse(t, b, a)
	b.Close() // as the kernel does for a process that dies: all connections, and the listener
	select {
	case id := <-lost:
		if id != b.id() {
			t.Errorf("%s is lost, want %s", id, b.id())
		}
	case <-time.After(30 * time.Second):
		t.Fatal("nobody was told")
	}
}

// notLost lets a channel do what it does after the end of a connection, until it
// has had the time to look, and fails if it reports a loss. Waiting for nothing to
// happen takes as long as the looks that could report it.
func notLost(t *testing.T, lost <-chan raft.ServerID) {
	t.Helper()
	select {
	case id := <-lost:
		t.Errorf("%s is said to be lost", id)
	case <-time.After(3 * lastLossCheck):
	}
}

func testLost_NotWhenAConnectionBreaks(t *testing.T, a, b *tcpNode) {
	lost := losing(a)
	for range 5 {
		converse(t, a, b)
		b.conns.mu.Lock()
		for c := range b.conns.conns {
			c.Conn.Close()
		}
		b.conns.mu.Unlock()
	}
	notLost(t, lost)
	converse(t, a, b)
}

// A node whose port refuses, but which still has its own connections open, lives.
func testLost_NotWhileItCalls(t *testing.T, a, b *tcpNode) {
	b.knows(a)
	lost := losing(a)
	converse(t, b, a)
	converse(t, a, b)
	b.listener.Close()
	b.conns.mu.Lock()
	for c := range b.conns.conns {
		if c.LocalAddr().String() == b.addr() { // accepted
			c.Conn.Close()
		}
	}
	b.conns.mu.Unlock()
	notLost(t, lost)
	converse(t, b, a)
}

// A dial that hangs says nothing about the process: its machine may be cut off.
func testLost_NotWhenDiallingHangs(t *testing.T, a, b *tcpNode) {
	a.opts.HandshakeTimeout = 50 * time.Millisecond
	lost := losing(a)
	converse(t, a, b)
	silent := listen(t) // takes connections into its backlog and says nothing
	defer silent.Close()
	a.book.set(b.id(), silent.Addr().String())
	b.Close()
	notLost(t, lost)
}

func testLost_NotWhenThisSideCloses(t *testing.T, a, b *tcpNode) {
	lost := losing(a)
	converse(t, a, b)
	a.conns.mu.Lock()
	for c := range a.conns.conns {
		c.Conn.Close()
	}
	a.conns.mu.Unlock()
	a.book.set(b.id(), nobodyListens(t)) // would be refused, if it were dialled
	notLost(t, lost)
}

func TestEndedByPeer_knows_the_errors_of_Windows(t *testing.T) {
	const connectionReset, timedOut = syscall.Errno(10054), syscall.Errno(10060)
	if !endedByPeer(&net.OpError{Op: "read", Err: connectionReset}) {
		t.Error("WSAECONNRESET is not recognised")
	}
	if endedByPeer(&net.OpError{Op: "read", Err: timedOut}) {
		t.Error("WSAETIMEDOUT is taken for the end of the connection")
	}
}
