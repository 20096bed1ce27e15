package tcp

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
	"conclave/internal/memnet"
)

// wire is a network in memory whose connections can fall silent for good, as in TCP's backoff.
type wire struct {
	memnet.Network
	pause time.Duration // after each 4 KiB that a dialler writes

	mu      sync.Mutex
	dialled []*memnet.Conn
	down    bool // new connections are silent too
}

func (w *wire) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := w.Network.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	own, _ := conn.(*memnet.Conn)
	own.Hold(w.down)
	w.dialled = append(w.dialled, own)
	return thinConn{conn, w.pause}, nil
}

func (w *wire) silence(newOnesToo bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down = newOnesToo
	for _, conn := range w.dialled {
		conn.Hold(true)
	}
}

func (w *wire) dials() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.dialled)
}

type thinConn struct {
	net.Conn
	pause time.Duration
}

func (c thinConn) Write(b []byte) (int, error) {
	for piece := range slices.Chunk(b, 4<<10) {
		if _, err := c.Conn.Write(piece); err != nil {
			return 0, err
		}
		time.Sleep(c.pause)
	}
	return len(b), nil
}

// node starts a node that responds with its address. Method 2 takes a minute.
func (w *wire) node(t *testing.T, name string) *tcpNode {
	t.Helper()
	l, err := w.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := newTCPNode(t, cluster.Identity{Node: name, Dir: "1"}, l, Options{Timeout: time.Second, Dialer: w}, nil)
	n.Handle(func(_ cluster.Identity, m cluster.Method, _ []byte, reply func([]byte, error)) {
		time.AfterFunc(time.Duration(m-1)*time.Minute, func() { reply([]byte(n.addr()), nil) })
	})
	return n
}

func (w *wire) pair(t *testing.T) (a, b *tcpNode) {
	t.Helper()
	a, b = w.node(t, "a"), w.node(t, "b")
	a.knows(b)
	b.knows(a)
	if _, err := askWithin(time.Second, a, b, 1, nil); err != nil {
		t.Fatal(err)
	}
	return a, b
}

func askWithin(limit time.Duration, from, to *tcpNode, m cluster.Method, req []byte) (answer string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	done := make(chan struct{})
	from.Send(ctx, to.id(), m, req, func(data []byte, e error) {
		answer, err = string(data), e
		close(done)
	})
	<-done
	return answer, err
}

func TestProgress_ASilentConnectionIsReplaced(t *testing.T) {
	for name, patience := range map[string]time.Duration{"the caller waits": time.Hour, "it gives up": time.Millisecond} {
		memnet.Run(t, name, func(t *testing.T) {
			w := new(wire)
			a, b := w.pair(t)
			w.silence(false)
			began := time.Now()
			if _, err := askWithin(patience, a, b, 1, nil); err == nil || errors.Is(err, cluster.ErrNotSent) {
				t.Fatalf("got %v, want an unknown outcome", err)
			}
			time.Sleep(2*time.Second - time.Since(began))
			if _, err := askWithin(time.Second, a, b, 1, nil); err != nil || time.Since(began) > 3*time.Second {
				t.Errorf("got %v after %v", err, time.Since(began))
			}
		})
	}
}

func TestProgress_AConnectionToAnOldAddressIsReplaced(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		w := new(wire)
		a, b := w.pair(t)
		moved := w.node(t, "b")
		a.knows(moved)
		time.Sleep(time.Second / 2)
		if got, err := askWithin(time.Second, a, b, 1, nil); got != moved.addr() {
			t.Errorf("got %q and %v, want the response of %s", got, err, moved.addr())
		}
	})
}

func TestProgress_AConnectionThatIsOnlySlowIsKept(t *testing.T) {
	for name, test := range map[string]struct {
		method cluster.Method
		bytes  int
	}{
		"a slow response": {2, 0}, "a slow link": {1, 1 << 20},
	} {
		memnet.Run(t, name, func(t *testing.T) {
			w := &wire{pause: 100 * time.Millisecond}
			a, b := w.pair(t)
			time.Sleep(time.Minute)
			if _, err := askWithin(time.Hour, a, b, test.method, make([]byte, test.bytes)); err != nil || w.dials() != 1 {
				t.Errorf("got %v on connection %d", err, w.dials())
			}
		})
	}
}

// Raft would wait for 32 s, and TCP even longer.
func TestProgress_ASnapshotEndsWhenItsReceiverIsUnreachable(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		w := new(wire)
		a, b := w.pair(t)
		const size = 1 << 20
		var sender sync.WaitGroup
		sender.Go(func() {
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(a.id()), Addr: []byte(a.id())}
			req := &raft.InstallSnapshotRequest{RPCHeader: header, Size: size}
			began := time.Now()
			err := a.raft.InstallSnapshot(b.id(), "", req, new(raft.InstallSnapshotResponse), strings.NewReader("short"))
			if took := time.Since(began); err == nil || took < 15*time.Second || took > 20*time.Second {
				t.Errorf("got %v after %v", err, took)
			}
		})
		rpc := <-b.raft.Consumer()
		time.Sleep(15 * time.Second) // a receiver that only takes long is kept
		w.silence(true)
		sender.Wait()
		rpc.Respond(nil, errStalled)
	})
}
