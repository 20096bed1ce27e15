package disk

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

func mustOpen(t testing.TB, dir string) *Folder {
	t.Helper()
	d, err := Open(dir, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	return d
}

// fill writes log entries first to last.
func fill(t testing.TB, d *Folder, first, last uint64) {
	t.Helper()
	var logs []*raft.Log
	for i := first; i <= last; i++ {
		logs = append(logs, &raft.Log{Index: i, Term: 1, Data: bytes.Repeat([]byte{byte(i)}, 1000)})
	}
	if err := d.Log.StoreLogs(logs); err != nil {
		t.Fatal(err)
	}
}

func snapshotAt(t interface {
	Helper()
	Fatal(...any)
}, d *Folder, index uint64,
) {
	t.Helper()
	_, trans := raft.NewInmemTransport("x")
	sink, err := d.Snapshots.Create(1, index, 1, raft.Configuration{}, 1, trans)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write([]byte("state")); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestOpen_KeepsWhatWasWritten(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "deep", "er")
	d := mustOpen(t, dir)
	fill(t, d, 1, 50)
	snapshotAt(t, d, 40)
	if err := d.Stable.SetUint64([]byte("CurrentTerm"), 7); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Errorf("closed twice: %v", err)
	}
	d = mustOpen(t, dir)
	var l raft.Log
	last, err := d.Log.LastIndex()
	if err != nil || last != 50 {
		t.Errorf("last index %d, %v", last, err)
	}
	if err := d.Log.GetLog(50, &l); err != nil || len(l.Data) != 1000 {
		t.Errorf("entry of %d bytes, %v", len(l.Data), err)
	}
	if term, err := d.Stable.GetUint64([]byte("CurrentTerm")); err != nil || term != 7 {
		t.Errorf("term %d, %v", term, err)
	}
	if s, err := d.Snapshots.List(); err != nil || len(s) != 1 || s[0].Index != 40 {
		t.Errorf("snapshots %v, %v", s, err)
	}
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != dirMode {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
}

func TestOpen_IsForOneAtATime(t *testing.T) {
	dir := t.TempDir()
	d := mustOpen(t, dir)
	_, err := Open(dir, Options{})
	if err == nil || !strings.Contains(err.Error(), "another process uses it") || !strings.Contains(err.Error(), dir) {
		t.Errorf("got %v, want that the directory is in use", err)
	}
	d.Close()
	mustOpen(t, dir)
}

// A crash while raft.db was being made leaves a draft that is of no account.
func TestOpen_ReplacesAHalfMadeLog(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, dbName+".new"), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	fill(t, mustOpen(t, dir), 1, 3)
}

func TestOpen_RefusesWhatDoesNotBelongTogether(t *testing.T) {
	for _, c := range []struct {
		name, want string
		damage     func(t *testing.T, dir string)
	}{
		{"the log is gone, snapshots are left", "log is lost", func(t *testing.T, dir string) {
			os.Remove(filepath.Join(dir, dbName))
		}},
		{"only the journal is left", "journal-0 but no raft.db: the log is lost", func(t *testing.T, dir string) {
			os.Remove(filepath.Join(dir, dbName))
			os.RemoveAll(filepath.Join(dir, snapshotsDir))
		}},
		{"the snapshots are gone", "entries are lost", func(t *testing.T, dir string) {
			os.RemoveAll(filepath.Join(dir, snapshotsDir))
		}},
		{"the log is cut short", dbName, func(t *testing.T, dir string) {
			os.Truncate(filepath.Join(dir, dbName), 8192)
		}},
		{"the log is something else", dbName, func(t *testing.T, dir string) {
			os.WriteFile(filepath.Join(dir, dbName), bytes.Repeat([]byte("not bolt "), 10000), 0o600)
		}},
		{"the directory is a file", "", func(t *testing.T, dir string) {
			os.RemoveAll(dir)
			os.WriteFile(dir, nil, 0o600)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "d")
			d := mustOpen(t, dir)
			fill(t, d, 1, 50)
			snapshotAt(t, d, 40)
			if err := d.Log.DeleteRange(1, 30); err != nil {
				t.Fatal(err)
			}
			d.Close()
			mustOpen(t, dir).Close() // whole so far
			c.damage(t, dir)
			d, err := Open(dir, Options{})
			if err == nil {
				d.Close()
				t.Fatal("opened")
			}
			if !strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%q does not name %s and %q", err, dir, c.want)
			}
		})
	}
}

// A snapshot that a node is given leaves a gap before it: that is no damage, and is
// gone after a restart. A gap that no snapshot covers is damage.
func TestOpen_MayMissEntriesThatASnapshotCovers(t *testing.T) {
	type span struct{ first, last uint64 }
	for _, c := range []struct {
		name string
		has  []span
		want span
		lost bool // refused
	}{
		{"a gap before the snapshot's end", []span{{1, 11}, {36, 50}}, span{36, 50}, false},
		{"two gaps", []span{{1, 11}, {20, 25}, {30, 50}}, span{30, 50}, false},
		{"the log ends before the snapshot does", []span{{1, 11}}, span{}, false},
		{"no gap", []span{{1, 50}}, span{1, 50}, false},
		{"a gap behind the snapshot", []span{{1, 35}, {41, 50}}, span{}, true},
		{"a gap behind the snapshot's end, over it", []span{{1, 30}, {41, 50}}, span{}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			d := mustOpen(t, dir)
			for _, s := range c.has {
				fill(t, d, s.first, s.last)
			}
			snapshotAt(t, d, 35)
			d.Close()
			for range 2 {
				d, err := Open(dir, Options{})
				if c.lost {
					if err == nil || !strings.Contains(err.Error(), "log entry 40 is missing between 1 and 50") {
						t.Fatalf("got %v, want that an entry is missing", err)
					}
					continue
				}
				if err != nil {
					t.Fatal(err)
				}
				first, err1 := d.Log.FirstIndex()
				last, err2 := d.Log.LastIndex()
				if err := errors.Join(err1, err2, d.Close()); err != nil || (span{first, last}) != c.want {
					t.Errorf("the log is %d to %d, %v; want %v", first, last, err, c.want)
				}
			}
		})
	}
}

// TestRegression_ACopyDoesNotStart: a copied folder would vote with an old log. One that was moved is no copy.
func TestRegression_ACopyDoesNotStart(t *testing.T) {
	root := t.TempDir()
	dir, moved, copied := filepath.Join(root, "a"), filepath.Join(root, "b"), filepath.Join(root, "c")
	starts := func(dir string, accept bool) error {
		t.Helper()
		d := mustOpen(t, dir)
		defer d.Close()
		return d.RefuseCopy(accept)
	}
	for range 2 {
		if err := starts(dir, false); err != nil {
			t.Fatal(err)
		}
	}
	if made, _ := creationTime(filepath.Join(dir, dbName)); made == 0 {
		t.Skip("the file system does not tell when a file was made")
	}
	if err := os.Rename(dir, moved); err != nil {
		t.Fatal(err)
	}
	if err := starts(moved, false); err != nil {
		t.Errorf("moved: %v", err)
	}
	if err := os.CopyFS(copied, os.DirFS(moved)); err != nil {
		t.Fatal(err)
	}
	for _, accept := range []bool{false, true, false} {
		err := starts(copied, accept)
		switch {
		case accept:
			if err != nil {
				t.Errorf("accepted: %v", err)
			}
			moved = copied // from now on it is the original
		case moved != copied && (err == nil || !strings.Contains(err.Error(), copied+" is a copy")):
			t.Errorf("copied: %v", err)
		case moved == copied && err != nil:
			t.Errorf("accepted before: %v", err)
		}
	}
}

// TestRegression_ABackupOverTheFolderDoesNotStart: "cp -a backup/. data/" writes old content into the files that exist,
// so that they keep the time at which they were made.
func TestRegression_ABackupOverTheFolderDoesNotStart(t *testing.T) {
	root := t.TempDir()
	dir, backup := filepath.Join(root, "data"), filepath.Join(root, "backup")
	start := func(accept bool) error {
		t.Helper()
		d := mustOpen(t, dir)
		defer d.Close()
		return d.RefuseCopy(accept)
	}
	starts := func(when string) {
		t.Helper()
		if err := start(false); err != nil {
			t.Errorf("%s: %v", when, err)
		}
	}
	starts("a new folder")
	if err := os.CopyFS(backup, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	starts("a second start")
	writeOver(t, dir, backup)
	for range 2 {
		if err := start(false); err == nil || !strings.Contains(err.Error(), dir+" is a copy") {
			t.Errorf("an old backup was put back: %v", err)
		}
	}
	if err := start(true); err != nil {
		t.Errorf("accepted: %v", err)
	}
	starts("accepted before")

	// A process may die after it has counted its start and before it has made the marker.
	markers, err := filepath.Glob(filepath.Join(dir, markerPrefix+"*"))
	if err != nil || len(markers) != 1 {
		t.Fatalf("markers %v, want one: %v", markers, err)
	}
	if err := os.Remove(markers[0]); err != nil {
		t.Fatal(err)
	}
	starts("without a marker")
}

// writeOver copies the files of a folder over those of another, like "cp -a from/. to/".
func writeOver(t *testing.T, to, from string) {
	t.Helper()
	err := filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		target := to + strings.TrimPrefix(path, from)
		if err != nil || e.IsDir() {
			return errors.Join(err, os.MkdirAll(target, 0o700))
		}
		data, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(target, data, 0o600))
	})
	if err != nil {
		t.Fatal(err)
	}
}
