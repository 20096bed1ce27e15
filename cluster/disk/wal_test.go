package disk

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// The segments of testdata/wal.zip, which version 3b41128 wrote with segments of 4 KiB. It stored the entries 1 to 70
// in term 1, took a snapshot at 40, and deleted 1 to 35. Term 2 replaced 66 to 70, and added 71 to 80 in one write.
const (
	fullSegment = "wal/00000000000000000034-0000000000000001.wal"
	lastSegment = "wal/00000000000000000066-0000000000000003.wal"
)

func walFolder(t *testing.T, killed bool) (dir string) {
	t.Helper()
	archive, err := zip.OpenReader("testdata/wal.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dir = t.TempDir()
	if err := os.CopyFS(dir, archive); err != nil {
		t.Fatal(err)
	}
	if killed {
		changeDB(t, dir, func(db *checksummedStore) error { return db.SetUint64(keyWALEnd, 0) })
	}
	return dir
}

func changeDB(t *testing.T, dir string, change func(*checksummedStore) error) {
	t.Helper()
	db, err := openDB(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(change(db), db.Close()); err != nil {
		t.Fatal(err)
	}
}

// checkConverted opens the folder twice, and checks that it has the entries from 36 to last.
func checkConverted(t *testing.T, dir string, last uint64) {
	t.Helper()
	for range 2 {
		d, err := Open(dir, Options{JournalBytes: 4096})
		if err != nil {
			t.Fatal(err)
		}
		from, _ := d.Log.FirstIndex()
		to, _ := d.Log.LastIndex()
		if term, _ := d.Stable.GetUint64([]byte("CurrentTerm")); from != 36 || to != last || term != 2 {
			t.Errorf("got entries %d to %d and term %d, want 36 to %d and term 2", from, to, term, last)
		}
		for i := from; i <= to; i++ {
			var l raft.Log
			term := 1 + i/66
			err := d.Log.GetLog(i, &l)
			if err != nil || l.Term != term || string(l.Data) != strings.Repeat(fmt.Sprintf("%d/%d ", i, term), 20) {
				t.Errorf("entry %d: %+v, %v", i, l, err)
			}
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(filepath.Join(dir, walDir)); err == nil {
			t.Error("the segments are still there")
		}
	}
}

func TestWAL_is_converted_unless_it_is_damaged(t *testing.T) {
	keep := func(b []byte) []byte { return b }
	zero := func(from, to int) func([]byte) []byte {
		return func(b []byte) []byte { clear(b[from:to]); return b }
	}
	flip := func(text string) func([]byte) []byte {
		return func(b []byte) []byte { b[bytes.Index(b, []byte(text))] ^= 1; return b }
	}
	for _, c := range []struct {
		name, file string
		killed     bool
		change     func([]byte) []byte
		last       uint64 // 0: damaged
	}{
		{"stopped", lastSegment, false, keep, 80},
		{"killed", lastSegment, true, keep, 80},
		{"the last write lacks its end", lastSegment, true, zero(1536, 4096), 70},
		{"the last write lacks its middle", lastSegment, true, zero(1024, 1536), 70},
		{"the last write is lost after a stop", lastSegment, false, zero(1536, 4096), 0},
		{"an earlier write is lost", lastSegment, true, zero(0, 512), 0},
		{"a bit of the last write", lastSegment, true, flip("75/2"), 0},
		{"a bit of a full segment", fullSegment, true, flip("50/1"), 0},
		{"the file is cut short", lastSegment, true, func(b []byte) []byte { return b[:1024] }, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := walFolder(t, c.killed)
			path := filepath.Join(dir, c.file)
			data, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, c.change(data), 0o600); err != nil {
				t.Fatal(err)
			}
			if c.last > 0 {
				checkConverted(t, dir, c.last)
			} else if _, err := Open(dir, Options{}); !errors.As(err, new(*DamagedError)) {
				t.Errorf("got %v, want that the folder is damaged", err)
			}
		})
	}
	for _, file := range []string{lastSegment, dbName} {
		dir := walFolder(t, true)
		os.Remove(filepath.Join(dir, file))
		if _, err := Open(dir, Options{}); !errors.As(err, new(*DamagedError)) {
			t.Errorf("without %s: got %v, want that the folder is damaged", file, err)
		}
	}
}

func TestWAL_a_conversion_goes_on_after_a_crash(t *testing.T) {
	for name, before := range map[string]func(wal string, db *checksummedStore) error{
		"all entries were copied": copyWAL,
		"entries were copied that the old program has deleted since": func(_ string, db *checksummedStore) error {
			return db.StoreLogs([]*raft.Log{{Index: 80, Term: 1}, {Index: 81, Term: 1}})
		},
		"some segments were deleted": func(wal string, db *checksummedStore) error {
			return errors.Join(copyWAL(wal, db), db.Set(keyLogStore, []byte("bolt")),
				os.Remove(filepath.Join(wal, "..", fullSegment)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := walFolder(t, false)
			changeDB(t, dir, func(db *checksummedStore) error { return before(filepath.Join(dir, walDir), db) })
			checkConverted(t, dir, 80)
		})
	}
}
