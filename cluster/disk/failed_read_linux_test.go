package disk

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// failReads makes every read of a file fail with EIO, until mend is called. No process has memory at address 0.
func failReads(t *testing.T, path string) (mend func()) {
	t.Helper()
	saved := filepath.Join(t.TempDir(), "saved")
	if err := errors.Join(os.Rename(path, saved), os.Symlink("/proc/self/mem", path)); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := os.Rename(saved, path); err != nil {
			t.Fatal(err)
		}
	}
}

func withTwoSnapshots(t *testing.T) (dir string, d *Folder, older, newest string) {
	dir = t.TempDir()
	d = mustOpen(t, dir)
	fill(t, d, 1, 50)
	snapshotAt(t, d, 30)
	snapshotAt(t, d, 40)
	names := snapshotNames(t, dir)
	return dir, d, names[0], names[1]
}

func TestG1_AFailedReadOfTheNewestSnapshotIsDamageOnlyWhileRunning(t *testing.T) {
	dir, d, _, newest := withTwoSnapshots(t)
	mend := failReads(t, filepath.Join(dir, snapshotsDir, newest, metaFile))
	if metas, err := d.Snapshots.List(); !errors.Is(err, syscall.EIO) {
		t.Errorf("List: got %v, %v, want the system's error", metas, err)
	}
	if _, _, err := d.Snapshots.Open(newest); !errors.As(err, new(*DamagedError)) {
		t.Errorf("a running node gets %v, and would not write the snapshot again", err)
	}
	d.Close()
	if _, err := Open(dir, Options{}); !errors.Is(err, syscall.EIO) || errors.As(err, new(*DamagedError)) {
		t.Errorf("a start gets %v, want only the system's error", err)
	}
	mend()
	if metas, err := mustOpen(t, dir).Snapshots.List(); err != nil || len(metas) != 2 {
		t.Errorf("the next start lists %v, %v, want both snapshots", metas, err)
	}
}

func TestSnapshots_AFailedReadOfAnOlderOneNeitherFailsAStartNorDeletesIt(t *testing.T) {
	dir, d, older, newest := withTwoSnapshots(t)
	d.Close()
	failReads(t, filepath.Join(dir, snapshotsDir, older, metaFile))
	if metas, err := mustOpen(t, dir).Snapshots.List(); err != nil || len(metas) != 1 || metas[0].ID != newest {
		t.Errorf("got %v, %v, want only %s", metas, err, newest)
	}
	if left := snapshotNames(t, dir); !slices.Contains(left, older) {
		t.Errorf("only %v is left", left)
	}
}

func TestSnapshots_ListSkipsOneWhoseFileIsMissing(t *testing.T) {
	dir, d, older, newest := withTwoSnapshots(t)
	if err := os.Remove(filepath.Join(dir, snapshotsDir, newest, stateFile)); err != nil {
		t.Fatal(err)
	}
	if metas, err := d.Snapshots.List(); err != nil || len(metas) != 1 || metas[0].ID != older {
		t.Errorf("got %v, %v, want only %s", metas, err, older)
	}
}

// A memory map faults beyond the end of its file, as it does when the disk fails a read. Bolt reads the first two pages
// while it holds its locks, and the others without them.
func TestG1_AFailedReadOfTheMemoryMapIsNeitherDamageNorAHang(t *testing.T) {
	for _, pages := range []int{0, 2} {
		dir := t.TempDir()
		d := mustOpen(t, dir)
		fill(t, d, 1, 50)
		d.Close()
		d, err := Open(dir, Options{}) // without a cleanup, which could hang too
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(filepath.Join(dir, dbName), int64(pages*os.Getpagesize())); err != nil {
			t.Fatal(err)
		}
		results := make(chan error, 5)
		go func() {
			results <- d.Log.GetLog(1, new(raft.Log))
			results <- d.Log.GetLog(2, new(raft.Log))
			results <- d.RefuseCopy(false)
			results <- d.Log.DeleteRange(1, 2)
			results <- d.Close()
		}()
		for call := range cap(results) {
			select {
			case err := <-results:
				if !errors.Is(err, syscall.EIO) || errors.As(err, new(*DamagedError)) {
					t.Errorf("%d pages, call %d: got %v, want only the system's error", pages, call, err)
				}
			case <-time.After(30 * time.Second):
				t.Fatalf("%d pages: call %d hangs", pages, call)
			}
		}
		if _, err := Open(dir, Options{}); !errors.As(err, new(*DamagedError)) {
			t.Errorf("%d pages: the next start gets %v, although the file is cut short", pages, err)
		}
	}
}
