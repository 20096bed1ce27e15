package node

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/fsm"
)

// Only the newest backups of this node are kept, and nothing else is touched.
func TestScheduledBackups_delete_the_oldest(t *testing.T) {
	o := backupOptions{dir: filepath.Join(t.TempDir(), "made"), every: time.Hour, keep: 2}
	if err := o.check("n1", ""); err != nil {
		t.Fatal(err)
	}
	for _, other := range []string{"conclave-n1-20260101T000000Z.backup.part", "conclave-n10-20260101T000000Z.backup", "conclave-n1-mine.backup"} {
		if err := os.WriteFile(filepath.Join(o.dir, other), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	at := time.Date(2026, 12, 31, 23, 0, 0, 0, time.UTC)
	for i := range 4 {
		if _, _, err := o.write(fsm.NewState().Publish(), at.Add(time.Duration(i)*time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	files, err := os.ReadDir(o.dir)
	var names []string
	for _, f := range files {
		names = append(names, f.Name())
	}
	want := []string{
		"conclave-n1-20270101T010000Z.backup", "conclave-n1-20270101T020000Z.backup", "conclave-n1-mine.backup",
		"conclave-n10-20260101T000000Z.backup",
	}
	if err != nil || !slices.Equal(names, want) {
		t.Errorf("got %v, %v", names, err)
	}
	for name, wrong := range map[string]backupOptions{
		"--backup-every": {dir: o.dir, keep: 1}, "--backup-keep": {dir: o.dir, every: time.Hour},
		"--backup-dir": {dir: filepath.Join(o.dir, names[0]), every: time.Hour, keep: 1},
	} {
		if err := wrong.check("n1", ""); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
