package tcp

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
)

// TestInstallSnapshot_AReceiverThatStops: the sender does not wait for as long as a whole
// snapshot of that size may take.
func TestInstallSnapshot_AReceiverThatStops(t *testing.T) {
	l := listen(t)
	defer l.Close()
	over := make(chan struct{})
	defer close(over)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		if _, err := readHello(conn); err == nil {
			conn.Write(welcome{status: statusWelcome, from: cluster.Identity{Node: "b", Dir: "2"}}.append(nil))
		}
		<-over // its machine keeps the connection
	}()
	leader := newTCPNode(t, cluster.Identity{Node: "a", Dir: "1"}, listen(t), Options{Timeout: 100 * time.Millisecond},
		nil)
	leader.book.set("b.2", l.Addr().String())
	start := time.Now()
	// raft gives it 400 s
	req := &raft.InstallSnapshotRequest{RPCHeader: raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("a.1"), Addr: []byte("a.1"),
	}, Size: 1 << 30}
	if err := leader.raft.InstallSnapshot("b.2", "", req, &raft.InstallSnapshotResponse{}, endless{}); err == nil {
		t.Error("a snapshot was installed by nobody")
	}
	if took := time.Since(start); took > time.Minute {
		t.Errorf("gave up after %v", took)
	}
}

// endless is a stream of zeros.
type endless struct{}

func (endless) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// A pipeline takes its connection from the pool. The deadline of that connection's last request must not apply to it.
func TestPipeline_OutlivesTheDeadlineOfAnEarlierRequest(t *testing.T) {
	near, far := net.Pipe()
	defer near.Close()
	read := make(chan error, 1)
	go func() {
		_, err := far.Read(make([]byte, 1))
		read <- errors.Join(err, far.Close())
	}()
	conn := &sendingConn{Conn: near, patience: time.Minute}
	past, future := time.Unix(1, 0), time.Now().Add(time.Minute)
	if err := errors.Join(conn.SetDeadline(past), conn.SetWriteDeadline(future)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	if err := <-read; err != nil {
		t.Error(err)
	}
}
