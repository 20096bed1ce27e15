package disk

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"conclave/internal/errno"
)

// checksummedSnapshots are raft's snapshot files with a checksum of their metadata. Raft's own checksum covers only
// the state. With a wrong index in the metadata, entries would be skipped or applied twice.
type checksummedSnapshots struct {
	*raft.FileSnapshotStore
	dir string
}

const (
	stateFile        = "state.bin"
	metaFile         = "meta.json"
	metaChecksumFile = "meta.sum" // beside raft's meta.json and state.bin
	draftSuffix      = ".tmp"     // of the folder of a snapshot that is being written
)

// openSnapshots opens the snapshots of a data directory.
func openSnapshots(dir string, logger hclog.Logger) (*checksummedSnapshots, error) {
	path := filepath.Join(dir, snapshotsDir)
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, math.MaxInt, logger) // see deleteOld
	if err != nil {
		// Raft returns only the text of the cause, but the exit code depends on its type.
		return nil, fmt.Errorf("open snapshots: %w", cmp.Or(checkWritable(path), err))
	}
	return &checksummedSnapshots{files, path}, nil
}

// checkWritable repeats raft's test of the directory for snapshots.
func checkWritable(dir string) error {
	if err := os.MkdirAll(dir, dirMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	probe, err := os.Create(filepath.Join(dir, "permTest"))
	if err != nil {
		return err
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}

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
	// Raft would recreate a data directory that has been renamed, and no node starts from a snapshot without its log.
	if _, err := os.Stat(filepath.Join(filepath.Dir(s.dir), dbName)); err != nil {
		return nil, err
	}
	inner, err := s.FileSnapshotStore.Create(version, index, term, c, configIndex, t)
	if err != nil {
		return nil, err
	}
	sink := &snapshotWriter{SnapshotSink: inner, store: s, draft: filepath.Join(s.dir, inner.ID()+draftSuffix)}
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
	store    *checksummedSnapshots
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

// Close writes the snapshot to the disk, and deletes old ones. If it cannot write, it leaves nothing behind.
func (k *snapshotWriter) Close() error {
	if err := k.SnapshotSink.Close(); err != nil {
		return errors.Join(err, os.RemoveAll(k.draft))
	}
	return k.store.deleteOld()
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

// List returns the snapshots whose metadata are intact and whose state has its size, the newest first. Raft's own list
// trusts the metadata, so one flipped bit could make an old snapshot the newest.
//
// It fails if the newest one cannot be read, because the caller would take an older one for it. A missing file is no
// such failure: deleteOld may have deleted the snapshot meanwhile.
func (s *checksummedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	names, _, err := s.names()
	var metas []*raft.SnapshotMeta
	for i, name := range names {
		switch meta, err := s.readMeta(name.id); {
		case err == nil:
			metas = append(metas, meta)
		case i == 0 && (errno.IsSystemFault(err) || errors.Is(err, fs.ErrPermission)):
			return nil, err
		}
	}
	return metas, err
}

// Open verifies a whole snapshot before it returns it. Only the newest one counts as damaged: deleteOld may be deleting
// any other, file by file.
func (s *checksummedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	var state io.ReadCloser
	meta, err := s.readMeta(id)
	if err == nil {
		_, state, err = s.FileSnapshotStore.Open(id)
	}
	if err == nil {
		return meta, state, nil
	}
	if names, _, _ := s.names(); len(names) > 0 && names[0].id == id {
		err = &DamagedError{filepath.Join(s.dir, id), err}
	}
	return nil, nil, err
}

// OpenAtStart returns the state of a snapshot that was verified when the folder was opened, and does not verify it
// again.
func (s *checksummedSnapshots) OpenAtStart(id string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(s.dir, id, stateFile))
}

// readMeta returns a snapshot's metadata, if they match their checksum and its files.
func (s *checksummedSnapshots) readMeta(id string) (*raft.SnapshotMeta, error) {
	text, err1 := os.ReadFile(filepath.Join(s.dir, id, metaFile))
	stored, err2 := os.ReadFile(filepath.Join(s.dir, id, metaChecksumFile))
	info, err3 := os.Stat(filepath.Join(s.dir, id, stateFile))
	m := new(raft.SnapshotMeta)
	if err := cmp.Or(err1, err2, err3, json.Unmarshal(text, m)); err != nil {
		return nil, err
	}
	want := metaChecksum(m.Version, m.Index, m.Term, m.Configuration, m.ConfigurationIndex)
	if string(stored) != want || m.ID != id || m.Size != info.Size() {
		return nil, errors.New("its metadata do not match their checksum or its files")
	}
	return m, nil
}

// names returns the finished snapshots, the newest first, and the other directories beside them.
func (s *checksummedSnapshots) names() (names []snapshotName, others []string, err error) {
	entries, err := os.ReadDir(s.dir)
	for _, e := range entries {
		name, ok := parseSnapshotName(e.Name())
		switch {
		case !e.IsDir():
		case ok && !strings.HasSuffix(e.Name(), draftSuffix):
			names = append(names, name)
		default:
			others = append(others, e.Name())
		}
	}
	slices.SortFunc(names, func(a, b snapshotName) int { return b.compare(a) })
	return names, others, err
}

// deleteOld keeps the newest snapshots, by their names. Raft would choose by their metadata: after one flipped bit it
// could delete the newest, or the whole directory.
func (s *checksummedSnapshots) deleteOld() error {
	names, _, err := s.names()
	for _, name := range names[min(keptSnapshots, len(names)):] {
		err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir, name.id)))
	}
	return err
}

// verifyLatest verifies the newest snapshot, from which the node starts. Then it deletes what a crash has left, and
// older snapshots with damaged metadata.
func (s *checksummedSnapshots) verifyLatest() error {
	names, left, err := s.names()
	if err != nil {
		return err
	}
	for _, name := range left {
		if !strings.HasSuffix(name, draftSuffix) {
			return damaged(filepath.Join(s.dir, name), "a snapshot's name is its term, index and time, separated by -")
		}
	}
	for i, name := range names {
		if i == 0 || verifyOldSnapshots {
			_, state, err := s.Open(name.id)
			if err != nil {
				return err
			}
			_ = state.Close() // it was only read
		} else if _, err := s.readMeta(name.id); err != nil && !errno.IsSystemFault(err) || i >= keptSnapshots {
			left = append(left, name.id)
		}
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

func parseSnapshotName(id string) (snapshotName, bool) {
	parts := strings.Split(id, "-")
	if len(parts) == 3 {
		term, err1 := strconv.ParseUint(parts[0], 10, 64)
		index, err2 := strconv.ParseUint(parts[1], 10, 64)
		if err1 == nil && err2 == nil {
			return snapshotName{id, term, index}, true
		}
	}
	return snapshotName{}, false
}

// compare orders snapshots like raft: the latest is the last.
func (n snapshotName) compare(other snapshotName) int {
	return cmp.Or(cmp.Compare(n.term, other.term), cmp.Compare(n.index, other.index), cmp.Compare(n.id, other.id))
}
