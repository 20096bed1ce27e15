package disk

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// snapshotNames are the folders of a data folder's snapshots, finished or not.
func snapshotNames(t testing.TB, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(dir, snapshotsDir))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// A node may be killed while raft deletes an old snapshot, file by file, or writes a
// new one. It starts again, with the newest two, and nothing else is left on the disk.
func TestRegression_ANodeKilledWhileASnapshotIsDeletedStartsAgain(t *testing.T) {
	for _, files := range [][]string{
		{"meta.json"},
		{"meta.sum"},
		{"state.bin"},
		{"meta.json", "meta.sum"},
		{"meta.json", "state.bin"},
		{"meta.sum", "state.bin"},
		{"meta.json", "meta.sum", "state.bin"},
	} {
		t.Run("without "+strings.Join(files, " and "), func(t *testing.T) {
			dir := t.TempDir()
			d := mustOpen(t, dir)
			fill(t, d, 1, 50)
			snapshotAt(t, d, 9) // older than 10, whatever their names begin with
			old := snapshotNames(t, dir)[0]
			whole := t.TempDir()
			if err := os.CopyFS(whole, os.DirFS(filepath.Join(dir, snapshotsDir, old))); err != nil {
				t.Fatal(err)
			}
			snapshotAt(t, d, 10)
			snapshotAt(t, d, 40)
			_, trans := raft.NewInmemTransport("x")
			if _, err := d.Snapshots.Create(1, 45, 1, raft.Configuration{}, 1, trans); err != nil {
				t.Fatal(err)
			}
			want := snapshotNames(t, dir)
			d.Close()
			if len(want) != 3 {
				t.Fatalf("snapshots %v, want two and one under way", want)
			}
			if err := os.CopyFS(filepath.Join(dir, snapshotsDir, old), os.DirFS(whole)); err != nil {
				t.Fatal(err)
			}
			for _, file := range files {
				if err := os.Remove(filepath.Join(dir, snapshotsDir, old, file)); err != nil {
					t.Fatal(err)
				}
			}
			d = mustOpen(t, dir)
			metas, err := d.Snapshots.List()
			if err != nil || len(metas) != 2 || metas[0].Index != 40 || metas[1].Index != 10 {
				t.Errorf("snapshots %v, %v; want those at 40 and 10", metas, err)
			}
			want = slices.DeleteFunc(want, func(name string) bool { return strings.HasSuffix(name, ".tmp") })
			if got := snapshotNames(t, dir); !slices.Equal(got, want) {
				t.Errorf("on the disk are %v, want %v", got, want)
			}
		})
	}
}

// A snapshot that cannot be written leaves nothing on the disk, which may be full.
func TestSnapshots_OneThatFailsLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	d := mustOpen(t, dir)
	_, trans := raft.NewInmemTransport("x")
	sink, err := d.Snapshots.Create(1, 45, 1, raft.Configuration{}, 1, trans)
	if err != nil {
		t.Fatal(err)
	}
	meta := filepath.Join(dir, snapshotsDir, sink.ID()+draftSuffix, "meta.json")
	if err := os.Remove(meta); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(meta, dirMode); err != nil { // so that the metadata cannot be written
		t.Fatal(err)
	}
	if err := sink.Close(); err == nil {
		t.Error("it was closed without its metadata")
	}
	if names := snapshotNames(t, dir); len(names) > 0 {
		t.Errorf("on the disk are %v", names)
	}
}

// Only the newest snapshot must be whole. The older one is never used, and raft may be deleting it.
func TestSnapshots_OnlyTheNewestCountsAsDamaged(t *testing.T) {
	replace := func(old, with string) func(string) error {
		return func(path string) error {
			data, err := os.ReadFile(path)
			return errors.Join(err, os.WriteFile(path, []byte(strings.Replace(string(data), old, with, 1)), 0o600))
		}
	}
	for _, harm := range []struct {
		file string
		do   func(path string) error
	}{
		{metaFile, os.Remove},
		{metaChecksumFile, os.Remove},
		{stateFile, os.Remove},
		{stateFile, replace("t", "u")},
		{metaFile, replace(`"Term":1`, `"Term":9`)}, // raft would sort it first
	} {
		for i, newest := range []bool{false, true} {
			dir := t.TempDir()
			d := mustOpen(t, dir)
			fill(t, d, 1, 50)
			snapshotAt(t, d, 30)
			snapshotAt(t, d, 40)
			names := snapshotNames(t, dir)
			if err := harm.do(filepath.Join(dir, snapshotsDir, names[i], harm.file)); err != nil {
				t.Fatal(err)
			}
			damage := new(DamagedError)
			if _, _, err := d.Snapshots.Open(names[i]); err == nil || errors.As(err, &damage) != newest {
				t.Errorf("%s of %s, while the node runs: got %v", harm.file, names[i], err)
			}
			d.Close()
			if !newest {
				if metas, err := mustOpen(t, dir).Snapshots.List(); err != nil || metas[0].ID != names[1] {
					t.Errorf("%s: got %v, %v; want %s first", harm.file, metas, err, names[1])
				}
				continue
			}
			if _, err := Open(dir, Options{}); !errors.As(err, &damage) || !strings.HasSuffix(damage.Path, names[i]) {
				t.Errorf("%s of the newest: got %v, want that it is damaged", harm.file, err)
			}
			if left := snapshotNames(t, dir); !slices.Equal(left, names) {
				t.Errorf("%v are left of %v", left, names)
			}
		}
	}
}

func TestSnapshots_DoNotRecreateARenamedDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	d := mustOpen(t, dir)
	d.Close() // Windows renames no directory with open files
	if err := os.Rename(dir, dir+".old"); err != nil {
		t.Fatal(err)
	}
	_, trans := raft.NewInmemTransport("x")
	if _, err := d.Snapshots.Create(1, 45, 1, raft.Configuration{}, 1, trans); err == nil {
		t.Error("a snapshot was begun")
	}
	mustOpen(t, dir)
}
