package disk

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/raft"
)

// checksummedSnapshots are raft's snapshot files with a checksum of their metadata. Raft's own checksum covers only
// the state. With a wrong index in the metadata, entries would be skipped or applied twice.
type checksummedSnapshots struct {
	*raft.FileSnapshotStore
	dir string
}

const (
	stateFile        = "state.bin"
	metaChecksumFile = "meta.sum" // beside raft's meta.json and state.bin
	draftSuffix      = ".tmp"     // of the folder of a snapshot that is being written
)

// metaChecksum returns the checksum of a snapshot's metadata.
func metaChecksum(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configIndex uint64) string {
	sum := sha256.New()
	fmt.Fprintf(sum, "%d %d %d %d", version, index, term, configIndex)
	for _, s := range c.Servers {
		fmt.Fprintf(sum, "\n%d %q %q", s.Suffrage, s.ID, s.Address)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// Create begins a snapshot. The checksum file is in its draft folder when Create returns, and the names of all its
// files are on the disk.
func (s *checksummedSnapshots) Create(
	version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configIndex uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	inner, err := s.FileSnapshotStore.Create(version, index, term, c, configIndex, t)
	if err != nil {
		return nil, err
	}
	sink := &snapshotWriter{SnapshotSink: inner, draft: filepath.Join(s.dir, inner.ID()+draftSuffix)}
	sum := metaChecksum(version, index, term, c, configIndex)
	err = writeSynced(filepath.Join(sink.draft, metaChecksumFile), []byte(sum))
	if err == nil {
		err = syncDir(sink.draft)
	}
	if err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return sink, nil
}

// snapshotWriter writes a snapshot. If raft cannot write one, it leaves the draft; snapshotWriter deletes it, since
// the disk may be full.
type snapshotWriter struct {
	raft.SnapshotSink
	draft    string
	unsynced int // bytes
}

// syncBytes is how much of a snapshot is synced at a time. A single sync of hundreds of megabytes would keep the disk
// from the writes of the log.
const syncBytes = 2 << 20

func (k *snapshotWriter) Write(b []byte) (int, error) {
	n, err := k.SnapshotSink.Write(b)
	k.unsynced += n
	if err != nil || k.unsynced < syncBytes {
		return n, err
	}
	k.unsynced = 0
	file, err := os.OpenFile(filepath.Join(k.draft, stateFile), os.O_WRONLY, 0) // raft keeps its own to itself
	if err != nil {
		return n, err
	}
	return n, errors.Join(file.Sync(), file.Close())
}

// Close writes the snapshot to the disk. On an error it leaves nothing behind.
func (k *snapshotWriter) Close() error {
	err := k.SnapshotSink.Close()
	if err != nil {
		err = errors.Join(err, os.RemoveAll(k.draft))
	}
	return err
}

// Cancel deletes the draft.
func (k *snapshotWriter) Cancel() error {
	return errors.Join(k.SnapshotSink.Cancel(), os.RemoveAll(k.draft))
}

func writeSynced(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Open verifies a whole snapshot before it returns it. A snapshot that was deleted because newer ones exist is not
// damaged.
func (s *checksummedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	path := filepath.Join(s.dir, id)
	meta, state, err := s.FileSnapshotStore.Open(id)
	if errors.Is(err, fs.ErrNotExist) {
		if _, gone := os.Stat(path); errors.Is(gone, fs.ErrNotExist) {
			return nil, nil, err
		}
	}
	if err != nil {
		return nil, nil, &DamagedError{path, err}
	}
	if err := s.verify(path, id, meta); err != nil {
		return nil, nil, &DamagedError{path, errors.Join(err, state.Close())}
	}
	return meta, state, nil
}

// OpenAtStart returns the state of a snapshot that was verified when the folder was opened, and does not verify it
// again.
func (s *checksummedSnapshots) OpenAtStart(id string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(s.dir, id, stateFile))
}

// verify compares a snapshot's metadata with their checksum and its files.
func (s *checksummedSnapshots) verify(path, id string, m *raft.SnapshotMeta) error {
	stored, err := os.ReadFile(filepath.Join(path, metaChecksumFile))
	if err != nil {
		return err
	}
	info, err := os.Stat(filepath.Join(path, stateFile))
	if err != nil {
		return err
	}
	want := metaChecksum(m.Version, m.Index, m.Term, m.Configuration, m.ConfigurationIndex)
	if string(stored) != want || m.ID != id || m.Size != info.Size() {
		return errors.New("its metadata do not match their checksum or its files")
	}
	return nil
}

// verifyLatest verifies the latest snapshots, then deletes what a crash has left: drafts, and older snapshots, which
// raft deletes file by file. It reads the names of the folders, since raft silently skips snapshots whose metadata it
// cannot read.
//
// Raft deletes a snapshot only when newer ones are on the disk. So if one of the latest lacks a file, it is damaged.
func (s *checksummedSnapshots) verifyLatest() error {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return err
	}
	var names []snapshotName
	var left []string
	for _, e := range entries {
		switch {
		case !e.IsDir():
		case strings.HasSuffix(e.Name(), draftSuffix):
			left = append(left, e.Name())
		default:
			name, err := parseSnapshotName(e.Name())
			if err != nil {
				return &DamagedError{filepath.Join(s.dir, e.Name()), err}
			}
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b snapshotName) int { return b.compare(a) })
	var checks sync.WaitGroup
	errs := make([]error, len(names))
	for i, name := range names {
		if i >= keptSnapshots && !verifyOldSnapshots {
			left = append(left, name.id)
			continue
		}
		checks.Go(func() {
			_, state, err := s.Open(name.id)
			if err == nil {
				err = state.Close()
			}
			errs[i] = err
		})
	}
	checks.Wait()
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	for _, name := range left {
		if err := os.RemoveAll(filepath.Join(s.dir, name)); err != nil {
			return fmt.Errorf("delete what is left of a snapshot: %w", err)
		}
	}
	return nil
}

// snapshotName is the name that raft gives a snapshot: its term, index and time.
type snapshotName struct {
	id          string
	term, index uint64
}

func parseSnapshotName(id string) (snapshotName, error) {
	parts := strings.Split(id, "-")
	if len(parts) == 3 {
		term, err1 := strconv.ParseUint(parts[0], 10, 64)
		index, err2 := strconv.ParseUint(parts[1], 10, 64)
		if err1 == nil && err2 == nil {
			return snapshotName{id, term, index}, nil
		}
	}
	return snapshotName{}, errors.New("a snapshot's name is its term, index and time, separated by -")
}

// compare orders snapshots like raft: the latest is the last.
func (n snapshotName) compare(other snapshotName) int {
	return cmp.Or(cmp.Compare(n.term, other.term), cmp.Compare(n.index, other.index), cmp.Compare(n.id, other.id))
}
