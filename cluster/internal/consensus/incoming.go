package consensus

import (
	"errors"
	"fmt"
	"hash"
	"hash/crc64"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// How a node receives a snapshot. Raft reads a leader's snapshot on its only goroutine, which also votes and notices
// that the leader is silent. If the leader stopped in the middle of the snapshot, this node could not help to elect
// another. So the transport first receives the whole snapshot into a file, while raft goes on. Then it gives raft the
// file. A store that adopts the file would save a copy, but restoring takes longer than copying.

const (
	// maxIncoming is how many snapshots a node receives at the same time. A leader sends one; a new leader may send
	// another.
	maxIncoming = 3
	// incomingPattern is the pattern of the files' names.
	incomingPattern = "snapshot-*"
)

// errOldSnapshot says that the node's log has reached the snapshot's index meanwhile.
var errOldSnapshot = errors.New("the snapshot is older than this node's log")

// prepareIncoming makes the folder for arriving snapshots, and deletes what a crash has left there.
func prepareIncoming(dir string) error {
	if dir == "" {
		return nil
	}
	err := os.MkdirAll(dir, 0o700)
	if errors.Is(err, fs.ErrExist) { // that is all that MkdirAll says if the disk fails its stat
		_, err = os.Stat(dir)
	}
	if err != nil {
		return err
	}
	left, err := fs.Glob(os.DirFS(dir), incomingPattern) // the folder's own name may have characters of patterns
	for _, name := range left {
		err = errors.Join(err, os.Remove(filepath.Join(dir, name)))
	}
	return err
}

// receiveSnapshot receives a snapshot, has raft install it, and answers the leader.
func (t *transport) receiveSnapshot(rpc raft.RPC, req *raft.InstallSnapshotRequest, refused error) {
	var answer any
	err := refused
	if err == nil {
		answer, err = t.installSnapshot(rpc.Reader, req)
	}
	if err != nil {
		t.logger.Warn("receive a snapshot",
			"from", string(req.ID), "index", req.LastLogIndex, "bytes", req.Size, "error", err)
	}
	// The leader reads the answer once it has sent everything.
	if _, rest := io.Copy(io.Discard, rpc.Reader); err == nil {
		err = rest
	}
	rpc.Respond(answer, err)
}

// installSnapshot receives a snapshot and returns raft's answer to it.
//
// A snapshot of entries that this node has already published does not reach raft: the network has delivered it late.
// Raft would install it together with its old membership, and nothing would correct that, since the entries that
// changed the membership are in the log already. The sender is told that this node has the snapshot.
func (t *transport) installSnapshot(stream io.Reader, req *raft.InstallSnapshotRequest) (answer any, err error) {
	alreadyHere := &raft.InstallSnapshotResponse{Term: req.Term, Success: true}
	if t.hasCommitted(req.LastLogIndex) {
		return alreadyHere, nil
	}
	select {
	case t.incoming <- struct{}{}:
		defer func() { <-t.incoming }()
	default:
		return nil, fmt.Errorf("this node already receives %d other snapshots", maxIncoming)
	}
	file, err := os.CreateTemp(t.folder, incomingPattern)
	if err != nil {
		return nil, fmt.Errorf("make a file for the snapshot: %w", err)
	}
	defer func() {
		file.Close()
		if err := os.Remove(file.Name()); err != nil {
			t.logger.Warn("remove a received snapshot", "error", err)
		}
	}()
	sum := crc64.New(crcTable)
	n, err := io.Copy(io.MultiWriter(file, sum), stream)
	if err != nil {
		return nil, fmt.Errorf("receive the snapshot, %d of %d bytes: %w", n, req.Size, err)
	}
	if n != req.Size {
		return nil, fmt.Errorf("the snapshot ended after %d of %d bytes", n, req.Size)
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	if t.hasCommitted(req.LastLogIndex) { // meanwhile
		return alreadyHere, nil
	}
	answer, err = t.process(raft.RPC{Command: req, Reader: &receivedSnapshot{
		file: file, want: sum.Sum64(), sum: crc64.New(crcTable),
		old: func() bool { return t.hasCommitted(req.LastLogIndex) },
	}})
	if errors.Is(err, errOldSnapshot) {
		return alreadyHere, nil
	}
	return answer, err
}

// process passes a request to raft and waits for its answer.
func (t *transport) process(rpc raft.RPC) (any, error) {
	answer := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answer
	select {
	case t.consumer <- rpc:
	case <-t.done:
		return nil, raft.ErrTransportShutdown
	}
	select {
	case a := <-answer:
		return a.Response, a.Error
	case <-t.done: // raft was shut down before
		return nil, raft.ErrTransportShutdown
	}
}

// hasCommitted reports whether this node has all entries up to index, and knows that they are committed.
func (t *transport) hasCommitted(index uint64) bool {
	if r := t.raft.Load(); r != nil && index <= r.CommitIndex() {
		return true
	}
	return index <= t.applied.Load()
}

var crcTable = crc64.MakeTable(crc64.ECMA)

// receivedSnapshot is the file that raft reads. Its checksum is verified at the end, so that a file that the disk has
// changed does not become this node's latest snapshot.
type receivedSnapshot struct {
	file  io.Reader
	want  uint64
	sum   hash.Hash64
	old   func() bool // called when raft begins to read; from then on raft commits nothing
	begun bool
}

func (s *receivedSnapshot) Read(b []byte) (int, error) {
	if !s.begun && s.old() {
		return 0, errOldSnapshot
	}
	s.begun = true
	n, err := s.file.Read(b)
	s.sum.Write(b[:n])
	if err == io.EOF && s.sum.Sum64() != s.want {
		err = errors.New("the received snapshot is damaged: its checksum is not that of what was received")
	}
	return n, err
}
