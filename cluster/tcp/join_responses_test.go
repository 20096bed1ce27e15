package tcp

//lint:file-ignore SA1019 Leader is deprecated, but raft still fills it.

import (
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
)

var fromA = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("a.1"), Addr: []byte("a.1")}

// countingListener counts the writes to its connections.
type countingListener struct {
	net.Listener
	writes atomic.Int64
}

type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (l *countingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return countingConn{conn, &l.writes}, err
}

func (c countingConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

// newRaftPair returns two nodes. The second grants every vote, and names the previous entry in its other responses.
func newRaftPair(t *testing.T, l net.Listener, timeout time.Duration) (a, b *tcpNode) {
	t.Helper()
	a = newTCPNode(t, cluster.Identity{Node: "a", Dir: "1"}, listen(t), Options{Timeout: time.Minute}, nil)
	b = newTCPNode(t, cluster.Identity{Node: "b", Dir: "2"}, l, Options{Timeout: timeout}, nil)
	a.knows(b)
	b.knows(a)
	go func() {
		for {
			select {
			case rpc := <-b.raft.Consumer():
				if req, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
					rpc.Respond(&raft.AppendEntriesResponse{LastLog: req.PrevLogEntry}, nil)
				} else { // a pre-vote's response has the same fields
					rpc.Respond(&raft.RequestVoteResponse{Granted: true}, nil)
				}
			case <-t.Context().Done():
				return
			}
		}
	}()
	return a, b
}

func TestPipeline_TheResponseToANoticeGoesWithTheNextOne(t *testing.T) {
	notice := raft.AppendEntriesRequest{RPCHeader: fromA}
	ordinary := raft.AppendEntriesRequest{RPCHeader: fromA, Leader: fromA.Addr} //nolint:staticcheck // raft fills it
	for name, test := range map[string]struct {
		timeout  time.Duration
		requests []raft.AppendEntriesRequest
		writes   int64
	}{
		"notices before a request": {time.Hour, []raft.AppendEntriesRequest{notice, notice, ordinary}, 1},
		"more than are held":       {time.Hour, append(slices.Repeat([]raft.AppendEntriesRequest{notice}, 20), ordinary), 2},
		"no notice":                {time.Hour, []raft.AppendEntriesRequest{ordinary, ordinary}, 2},
		"nothing follows":          {time.Second, []raft.AppendEntriesRequest{ordinary, notice}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			l := &countingListener{Listener: listen(t)}
			a, b := newRaftPair(t, l, test.timeout)
			p, err := a.raft.AppendEntriesPipeline(b.id(), "")
			if err != nil {
				t.Fatal(err)
			}
			defer p.Close()
			for range 2 {
				before := l.writes.Load()
				for i, req := range test.requests {
					req.PrevLogEntry = uint64(i + 1)
					if _, err := p.AppendEntries(&req, new(raft.AppendEntriesResponse)); err != nil {
						t.Fatal(err)
					}
				}
				for range test.requests {
					if f := <-p.Consumer(); f.Error() != nil || f.Response().LastLog != f.Request().PrevLogEntry {
						t.Fatalf("request %d got the response %+v, %v", f.Request().PrevLogEntry, f.Response(), f.Error())
					}
				}
				if got := l.writes.Load() - before; got != test.writes {
					t.Errorf("%d writes, want %d", got, test.writes)
				}
			}
		})
	}
}
