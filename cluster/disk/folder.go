package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"conclave/internal/errno"
)

// Folder is a node's data folder, locked against other processes:
//
//	lock       held while the folder is open
//	raft.db    the log, raft's term and vote, the node's identity and incarnation
//	journal-0, journal-1
//	           what was written since and is not in raft.db yet
//	snapshots  the latest two
//	incoming   a snapshot from the leader until all of it has arrived
//	start-N    an empty file, the marker of the last start; see RefuseCopy
//	next       the content that replaces all of this while it is being made; see Next
//
// Log, snapshots and values have checksums. Open verifies all but the older snapshot, and each read verifies again.
//
// Log and stable store are one file on purpose. A node that has lost its log must lose its identity too. Otherwise it
// would vote as if it still had the entries that it has acknowledged.
type Folder struct {
	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
	Incoming  string // the path of incoming; the node makes and empties it

	dir     string
	options Options
	db      *checksummedStore
	store   *journaledStore // in front of db; nil until the journal was read
	lock    *os.File
}

// Options are the settings of a folder. The zero value is good for a node.
type Options struct {
	Logger hclog.Logger // receives the messages of the folder and its snapshot store; nil discards them
	// JournalBytes is the size of each of the journal's two files, in whole sectors of 512 bytes; 0 means 4 MiB.
	// Storms of the simulation use small ones.
	JournalBytes int64
	// DiskLimit is the node's time limit for a write. Opening or writing raft.db fails after twice that time, plus a
	// second for each megabyte of the file; 0 means never.
	DiskLimit time.Duration
}

const (
	dbName        = "raft.db"
	lockName      = "lock"
	snapshotsDir  = "snapshots" // the name that raft's file store gives it
	markerPrefix  = "start-"
	keptSnapshots = 2
	dirMode       = 0o700
)

// Open opens a data folder, or makes a new one, which is on the disk when Open returns. The error says whether
// another process uses the folder, or what in it is damaged or does not fit together. If the folder is damaged, empty
// it and let the node join again. A read that the system fails or forbids is no damage: the data may be intact.
func Open(dir string, o Options) (*Folder, error) {
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	if o.JournalBytes == 0 {
		o.JournalBytes = defaultJournalBytes
	}
	d, err := open(dir, o)
	damage, ok := errors.AsType[*DamagedError](err)
	if ok && (errno.IsSystemFault(damage.Err) || errors.Is(damage.Err, fs.ErrPermission)) {
		err = damage.Err
	}
	if err != nil {
		return nil, fmt.Errorf("open data directory %s: %w", dir, err)
	}
	return d, nil
}

func open(dir string, o Options) (_ *Folder, err error) {
	if err := makeDir(dir); err != nil {
		return nil, err
	}
	d := &Folder{dir: dir, options: o, Incoming: filepath.Join(dir, "incoming")}
	defer func() {
		if err != nil {
			d.Close()
		}
	}()
	if d.lock, err = lockDir(dir); err != nil {
		return nil, err
	}
	if d.db, err = openDB(dir, o.DiskLimit); err != nil {
		return nil, err
	}
	if err := d.finishReplace(); err != nil {
		return nil, err
	}
	if err := d.convertWAL(); err != nil {
		return nil, err
	}
	if d.store, err = openStore(dir, d.db, o.JournalBytes); err != nil {
		return nil, err
	}
	snapshots, err := openSnapshots(dir, o.Logger)
	if err != nil {
		return nil, err
	}
	if err := snapshots.verifyLatest(); err != nil {
		return nil, err
	}
	d.Log, d.Stable, d.Snapshots = d.store, WholeVotes(d.store), snapshots
	if err := d.checkLog(); err != nil {
		return nil, err
	}
	d.db.commands = nil
	if err := syncDir(dir); err != nil {
		return nil, err
	}
	return d, nil
}

// Keys of the folder in raft.db.
var (
	keyMadeAt = []byte("MadeAt") // when raft.db was made
	keyStart  = []byte("Start")  // how often the folder was started
)

// CopyError says that a data folder is a copy of another.
type CopyError struct{ Path string }

func (e *CopyError) Error() string {
	return e.Path + " is a copy of another data directory, and may lack what this node has confirmed since: " +
		"rename it, and the node joins again. If you have moved the directory while the node was stopped, " +
		"start the node once with --accept-copy"
}

// RefuseCopy returns a *CopyError if the folder is a copy of another, or if an older copy was written over it. The copy
// may be older than the original, or the original may still run. A node that starts with it has forgotten votes that it
// gave and entries that it confirmed, so acknowledged writes could be lost. With accept the copy is the original from
// now on. Call it once at each start, before raft starts.
//
// It notices a copy in another place by the time at which raft.db was made, where the file system tells it. It notices
// a copy over the folder by the marker of a start that raft.db does not know, if there was a start after the copy was
// made. It does not notice a copy of a whole file system.
func (d *Folder) RefuseCopy(accept bool) error {
	known, err := d.number(keyMadeAt)
	if err != nil {
		return err
	}
	start, err := d.number(keyStart)
	if err != nil {
		return err
	}
	newest, markers, err := d.newestStart()
	if err != nil {
		return err
	}
	made, err := creationTime(d.db.path)
	if err != nil {
		return err
	}
	elsewhere := made != 0 && known != 0 && made != known
	if (elsewhere || newest > start) && !accept {
		return &CopyError{d.dir}
	}
	if made != 0 && made != known {
		if err := d.Stable.SetUint64(keyMadeAt, made); err != nil {
			return err
		}
	}
	return d.markStart(d.dir, newest+1, markers)
}

// newestStart returns the number of the last start that raft.db or a marker knows, and all markers.
func (d *Folder) newestStart() (newest uint64, markers []uint64, err error) {
	if newest, err = d.number(keyStart); err != nil {
		return 0, nil, err
	}
	markers, err = startMarkers(d.dir)
	for _, marked := range markers {
		newest = max(newest, marked)
	}
	return newest, markers, err
}

// number returns a number in raft.db, 0 if there is none.
func (d *Folder) number(key []byte) (uint64, error) {
	n, err := d.Stable.GetUint64(key)
	if isNotFound(err) {
		return 0, nil
	}
	return n, err
}

// markStart counts a start in raft.db, makes its marker, and then deletes the older ones. In this order no crash leaves
// a marker that is newer than raft.db.
func (d *Folder) markStart(dir string, start uint64, older []uint64) error {
	if err := d.Stable.SetUint64(keyStart, start); err != nil {
		return err
	}
	if err := os.WriteFile(markerPath(dir, start), nil, 0o600); err != nil {
		return fmt.Errorf("mark the start: %w", err)
	}
	if err := syncDir(dir); err != nil {
		return fmt.Errorf("mark the start: %w", err)
	}
	for _, marked := range older {
		if err := os.Remove(markerPath(dir, marked)); err != nil {
			return fmt.Errorf("delete the marker of an earlier start: %w", err)
		}
	}
	return nil
}

func markerPath(dir string, start uint64) string {
	return filepath.Join(dir, markerPrefix+strconv.FormatUint(start, 10))
}

// startMarkers returns the starts that have a marker in the folder.
func startMarkers(dir string) (starts []uint64, err error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		start, err := strconv.ParseUint(strings.TrimPrefix(f.Name(), markerPrefix), 10, 64)
		if err == nil && f.Name() == filepath.Base(markerPath(dir, start)) {
			starts = append(starts, start)
		}
	}
	return starts, nil
}

// Pause keeps the folder's files as they are until resume is called, except for what the caller writes himself. They
// can be copied meanwhile.
func (d *Folder) Pause() (resume func()) { return d.store.pause() }

// closeStores closes raft.db. It then has everything, without the journal.
func (d *Folder) closeStores() (err error) {
	switch {
	case d.store != nil:
		err = d.store.Close()
	case d.db != nil:
		err = d.db.Close()
	}
	d.store, d.db = nil, nil
	return err
}

// Close closes the stores and unlocks the folder. It may be called twice.
func (d *Folder) Close() error {
	errs := []error{d.closeStores()}
	if d.lock != nil {
		errs = append(errs, d.lock.Close())
		d.lock = nil
	}
	return errors.Join(errs...)
}

// openDB opens raft.db. It makes a new one under another name first, so that a crash never leaves half a file.
func openDB(dir string, diskLimit time.Duration) (*checksummedStore, error) {
	path := filepath.Join(dir, dbName)
	_, err := os.Stat(path)
	if err == nil {
		return openBolt(path, diskLimit)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err := refuseLostLog(dir); err != nil {
		return nil, err
	}
	draft := path + ".new"
	if err := os.Remove(draft); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err := createBolt(draft); err != nil {
		return nil, err
	}
	if err := os.Rename(draft, path); err != nil {
		return nil, err
	}
	if err := syncDir(dir); err != nil { // before the journal is made, which is never there without raft.db
		return nil, err
	}
	return openBolt(path, diskLimit)
}

// refuseLostLog returns an error if a directory without raft.db has other files of a node. fs.Glob would take a
// directory that it cannot read for an empty one.
func refuseLostLog(dir string) error {
	for _, pattern := range []string{snapshotsDir + "/*", "journal-*", walDir + "/*.wal"} {
		parent, _ := path.Split(pattern)
		files, err := os.ReadDir(filepath.Join(dir, parent))
		if errno.IsSystemFault(err) {
			return err
		}
		for _, f := range files {
			if matches, _ := path.Match(pattern, parent+f.Name()); matches {
				return damaged(dir, "there is %s but no %s: the log is lost", parent+f.Name(), dbName)
			}
		}
	}
	return nil
}

// checkLog verifies the entries that openBolt has not, and that none is missing between the first and the last or after
// the latest snapshot. The snapshots must have been verified before.
//
// A node that is sent a snapshot deletes the entries that it had before. If it died in between, its log ends before the
// snapshot does. Earlier versions kept those entries and appended the ones after the snapshot, so that there is a gap.
// Neither is damage. Raft needs nothing up to the last missing entry that the snapshot covers, so checkLog deletes that
// part.
func (d *Folder) checkLog() error {
	metas, err := d.Snapshots.List()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	var covered uint64 // index of the latest snapshot
	if len(metas) > 0 {
		covered = metas[0].Index
	}
	runs := d.db.runs
	if len(runs) == 0 {
		return nil
	}
	first, last := runs[0].first, runs[len(runs)-1].last
	if first > covered+1 {
		return damaged(d.dir, "the log begins at %d but the newest snapshot ends at %d: entries are lost", first, covered)
	}
	var missing uint64 // index of the last missing entry
	for _, r := range runs {
		if r.first > first {
			missing = r.first - 1
		}
		if missing > covered || refuseSnapshotGap && missing > 0 {
			return damaged(d.db.path, "log entry %d is missing between %d and %d", missing, first, last)
		}
		for i := r.first; i <= r.last; i++ {
			if _, verified := d.db.commands[i]; verified {
				continue
			}
			if err := d.Log.GetLog(i, new(raft.Log)); err != nil {
				return err
			}
		}
	}
	if last < covered {
		if refuseSnapshotGap {
			return damaged(d.db.path, "log entry %d is missing: the log ends there, and the snapshot at %d", last+1, covered)
		}
		missing = covered
	}
	if missing == 0 {
		return nil
	}
	return d.Log.DeleteRange(first, missing)
}

// makeDir makes a folder and its parents, and waits until they are on the disk.
func makeDir(dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := makeDir(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, dirMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDir(parent)
}
