package consensus

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/internal/tier"
)

// receiving is a leader and a follower over TCP. The follower's raft is the test.
type receiving struct {
	leader   *endpoint
	to       raft.ServerID
	follower *transport
	folder   string
}

func newReceiving(t *testing.T, folder string, timeout time.Duration) *receiving {
	t.Helper()
	leader := newEndpoint(t, "a.1", timeout)
	other := newEndpoint(t, "b.2", timeout)
	leader.addrs.Store(other.id, other.at)
	follower, err := newTransport(other.inner, other.id, folder, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	follower.serve(nil)
	t.Cleanup(func() { follower.Close() })
	return &receiving{leader, other.id, follower, folder}
}

// send sends a snapshot and returns the follower's answer.
func (r *receiving) send(size int64, data io.Reader) error {
	req := &raft.InstallSnapshotRequest{
		RPCHeader: header(r.leader.id), SnapshotVersion: 1, Term: 1, LastLogIndex: 100, Size: size,
	}
	return r.leader.inner.InstallSnapshot(r.to, "", req, &raft.InstallSnapshotResponse{}, data)
}

// install does what raft does with a snapshot.
func (r *receiving) install(sink io.Writer) error {
	rpc := <-r.follower.Consumer()
	_, err := io.Copy(sink, rpc.Reader)
	rpc.Respond(&raft.InstallSnapshotResponse{Success: err == nil}, err)
	return err
}

func (r *receiving) files(t *testing.T) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(r.folder, "*"))
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// TestIncoming_OtherRequestsGoOn: raft gets a snapshot when all of it has come, and other
// requests meanwhile. The file is gone afterwards.
func TestIncoming_OtherRequestsGoOn(t *testing.T) {
	r := newReceiving(t, t.TempDir(), 10*time.Second)
	state := bytes.Repeat([]byte("state"), 1<<18)
	first, rest := bytes.NewReader(state[:1<<20]), bytes.NewReader(state[1<<20:])
	middle, resume := io.Pipe()
	sent := make(chan error, 1)
	go func() { sent <- r.send(int64(len(state)), io.MultiReader(first, middle, rest)) }()
	pollUntil(t, "the snapshot is arriving", func() bool { return len(r.files(t)) == 1 })
	go func() {
		rpc := <-r.follower.Consumer()
		rpc.Respond(&raft.RequestVoteResponse{Granted: true}, nil)
	}()
	var vote raft.RequestVoteResponse
	ask := &raft.RequestVoteRequest{RPCHeader: header(r.leader.id)}
	if err := r.leader.inner.RequestVote(r.to, "", ask, &vote); err != nil || !vote.Granted {
		t.Errorf("a vote amid a snapshot: %+v, %v", vote, err)
	}
	resume.Close()
	var got bytes.Buffer
	if err := r.install(&got); err != nil || !bytes.Equal(got.Bytes(), state) {
		t.Errorf("raft got %d of %d bytes, %v", got.Len(), len(state), err)
	}
	if err := <-sent; err != nil {
		t.Error(err)
	}
	if left := r.files(t); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
}

// TestIncoming_ASenderThatStops: what makes no progress for long is given up, and nothing
// that comes on its connection later is taken for a request.
func TestIncoming_ASenderThatStops(t *testing.T) {
	tier.Long(t)
	r := newReceiving(t, t.TempDir(), 700*time.Millisecond)
	middle, resume := io.Pipe()
	sent := make(chan error, 1)
	go func() { sent <- r.send(64<<20, io.MultiReader(io.LimitReader(zeros{}, 1<<20), middle, zeros{})) }()
	pollUntil(t, "the snapshot is arriving", func() bool { return len(r.files(t)) == 1 })
	pollUntil(t, "the snapshot is given up", func() bool { return len(r.files(t)) == 0 })
	resume.Close()
	if err := <-sent; err == nil {
		t.Error("the sender was told that its snapshot is installed")
	}
	select {
	case rpc := <-r.follower.Consumer():
		t.Errorf("raft got %T", rpc.Command)
	default:
	}
}

// TestInstallSnapshot_EndsWithTheLeadership: raft waits for it when it is shut down.
func TestInstallSnapshot_EndsWithTheLeadership(t *testing.T) {
	c := newTrio(t, trioConfig{})
	leader := c.leader()
	for _, n := range c.nodes {
		if n == leader {
			continue
		}
		req := &raft.InstallSnapshotRequest{RPCHeader: header(n.id), Size: 1 << 40}
		err := n.trans.InstallSnapshot(leader.id, "", req, &raft.InstallSnapshotResponse{}, zeros{})
		if !errors.Is(err, raft.ErrLeadershipLost) {
			t.Errorf("a follower sends a snapshot: %v", err)
		}
	}
}

// TestIncoming_TakesLittleMemory, whatever the size of a snapshot.
func TestIncoming_TakesLittleMemory(t *testing.T) {
	r := newReceiving(t, t.TempDir(), 10*time.Second)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	go r.install(io.Discard)
	if err := r.send(64<<20, io.LimitReader(zeros{}, 64<<20)); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > 8<<20 {
		t.Errorf("64 MiB were received with %d bytes of memory", took)
	}
}

// TestIncoming_WhatChangesOnTheDisk does not become a snapshot.
func TestIncoming_WhatChangesOnTheDisk(t *testing.T) {
	r := newReceiving(t, t.TempDir(), 10*time.Second)
	sent := make(chan error, 1)
	go func() { sent <- r.send(1<<20, io.LimitReader(zeros{}, 1<<20)) }()
	rpc := <-r.follower.Consumer()
	file, err := os.OpenFile(r.files(t)[0], os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteAt([]byte{1}, 1000); err != nil {
		t.Fatal(err)
	}
	_, err = io.Copy(io.Discard, rpc.Reader)
	if err == nil {
		t.Error("a changed snapshot was read to its end")
	}
	rpc.Respond(nil, err)
	if err := <-sent; err == nil || !strings.Contains(err.Error(), "checksum") {
		t.Errorf("the leader was told %v", err)
	}
}

// TestIncoming_WhatComesTooLate: entries have overtaken a snapshot that was whole.
func TestIncoming_WhatComesTooLate(t *testing.T) {
	r := newReceiving(t, t.TempDir(), 10*time.Second)
	sent := make(chan error, 1)
	go func() { sent <- r.send(1000, io.LimitReader(zeros{}, 1000)) }()
	rpc := <-r.follower.Consumer()
	r.follower.published(100)
	_, err := io.Copy(io.Discard, rpc.Reader)
	if !errors.Is(err, errOldSnapshot) {
		t.Errorf("raft read it: %v", err)
	}
	rpc.Respond(nil, err)
	if err := <-sent; err != nil {
		t.Errorf("the leader was told %v, want that the follower has what it sent", err)
	}
}

// TestOpenIncoming_RemovesWhatACrashLeft, and nothing else.
func TestOpenIncoming_RemovesWhatACrashLeft(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "incoming")
	for range 2 {
		if err := prepareIncoming(dir); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"snapshot-1", "snapshot-2", "notes"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := prepareIncoming(dir); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) != 1 || filepath.Base(left[0]) != "notes" {
		t.Errorf("%v are left, want the notes alone", left)
	}
}

// header is what raft puts into its requests.
func header(from raft.ServerID) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from), Addr: []byte(from)}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { clear(b); return len(b), nil }
