package tcp

import (
	"context"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
)

// breakingDialer makes connections whose reads or writes can be made to fail.
type breakingDialer struct {
	dials atomic.Int64
	last  atomic.Pointer[breakingConn]
}

type breakingConn struct {
	net.Conn
	readErr, writeErr error
}

func (d *breakingDialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	d.dials.Add(1)
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	d.last.Store(&breakingConn{Conn: conn})
	return d.last.Load(), nil
}

func (c *breakingConn) Read(b []byte) (int, error) {
	if c.readErr != nil {
		return 0, c.readErr
	}
	return c.Conn.Read(b)
}

func (c *breakingConn) Write(b []byte) (int, error) {
	if c.writeErr != nil {
		return 0, c.writeErr
	}
	return c.Conn.Write(b)
}

func TestVotes_GetPastABrokenIdleConnection(t *testing.T) {
	_, b := newRaftPair(t, listen(t), time.Minute)
	d := new(breakingDialer)
	a := newTCPNode(t, cluster.Identity{Node: "a", Dir: "1"}, listen(t), Options{Timeout: time.Minute, Dialer: d}, nil)
	a.knows(b)
	vote := func() error {
		return a.raft.RequestVote(b.id(), "", &raft.RequestVoteRequest{RPCHeader: fromA}, new(raft.RequestVoteResponse))
	}
	preVote := func() error {
		req := &raft.RequestPreVoteRequest{RPCHeader: fromA}
		return a.raft.(raft.WithPreVote).RequestPreVote(b.id(), "", req, new(raft.RequestPreVoteResponse))
	}
	for _, test := range []struct {
		read, write error
		repeated    bool
	}{
		{io.EOF, nil, true},
		{&net.OpError{Err: syscall.ECONNRESET}, nil, true},
		{nil, &net.OpError{Err: syscall.ETIMEDOUT}, true}, // the keep-alive has given up
		{nil, &net.OpError{Err: syscall.EHOSTUNREACH}, true},
		{&net.OpError{Err: os.ErrDeadlineExceeded}, nil, false},
	} {
		for _, ask := range []func() error{vote, preVote} {
			if err := ask(); err != nil {
				t.Fatal(err)
			}
			d.last.Load().readErr, d.last.Load().writeErr = test.read, test.write
			if err := ask(); (err == nil) != test.repeated {
				t.Errorf("reads fail with %v, writes with %v: the request ends with %v", test.read, test.write, err)
			}
		}
	}

	a.book.set(b.id(), nobodyListens(t))
	before := d.dials.Load()
	if err := vote(); err == nil || d.dials.Load() != before+1 {
		t.Errorf("%d dials to a node that is down, want 1: %v", d.dials.Load()-before, err)
	}
}
