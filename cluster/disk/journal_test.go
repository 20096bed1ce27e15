package disk

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"conclave/internal/tier"
)

// smallJournal is full after a few writes.
const smallJournal = 16 * sectorSize

// model is what a folder must have.
type model struct {
	logs   []*raft.Log
	values map[string]string
}

func (m model) clone() model {
	values := map[string]string{}
	for key, value := range m.values {
		values[key] = value
	}
	return model{slices.Clone(m.logs), values}
}

func (m model) last() uint64 {
	if len(m.logs) == 0 {
		return 0
	}
	return m.logs[len(m.logs)-1].Index
}

func (m model) String() string {
	var b strings.Builder
	for _, l := range m.logs {
		fmt.Fprintf(&b, "%d %d %v %d %x\n", l.Index, l.Term, l.Type, len(l.Data), l.Data[:min(4, len(l.Data))])
	}
	for _, key := range []string{"a", "b"} {
		fmt.Fprintf(&b, "%s %q\n", key, m.values[key])
	}
	return b.String()
}

// read returns what a folder has.
func read(t *rapid.T, d *Folder) model {
	m := model{values: map[string]string{}}
	first, err1 := d.Log.FirstIndex()
	last, err2 := d.Log.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	for i := first; i <= last && i > 0; i++ {
		l := new(raft.Log)
		if err := d.Log.GetLog(i, l); err != nil {
			t.Fatalf("entry %d of %d to %d: %v", i, first, last, err)
		}
		m.logs = append(m.logs, l)
	}
	for _, key := range []string{"a", "b"} {
		value, err := d.Stable.Get([]byte(key))
		if err != nil && !isNotFound(err) {
			t.Fatal(err)
		}
		m.values[key] = string(value)
	}
	return m
}

// TestG1_JournalSurvivesCrashes_NoRace: after a crash at any moment, a folder has everything that was acknowledged. It may
// also have the write that was under way, completely.
func TestG1_JournalSurvivesCrashes_NoRace(t *testing.T) {
	tier.NoRace(t)
	root, runs := memoryDir(t), 0
	rapid.Check(t, func(t *rapid.T) {
		runs++
		dir := filepath.Join(root, fmt.Sprint(runs))
		lives := 0
		open := func() *Folder {
			d, err := Open(filepath.Join(dir, fmt.Sprint(lives)), Options{JournalBytes: smallJournal})
			if err != nil {
				t.Fatal(err)
			}
			return d
		}
		d := open()
		defer func() { d.Close(); os.RemoveAll(dir) }()
		is := model{values: map[string]string{}}
		var covered uint64 // by a snapshot
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			was, files := is.clone(), journalFiles(t, d)
			var err error
			switch step := rapid.SampledFrom(
				[]string{"append", "append", "append", "large", "set", "truncate", "compact", "restart", "crash"},
			).Draw(t, "step"); step {
			case "append", "large":
				size := rapid.IntRange(0, 1500).Draw(t, "size")
				if step == "large" {
					size = smallJournal
				}
				var logs []*raft.Log
				for range rapid.IntRange(1, 3).Draw(t, "entries") {
					next := is.last() + 1
					data := bytes.Repeat([]byte{byte(lives), byte(next), byte(len(was.logs))}, size/3)
					l := &raft.Log{Index: next, Term: uint64(lives + 1), Type: raft.LogCommand, Data: data}
					logs, is.logs = append(logs, l), append(is.logs, l)
				}
				err = d.Log.StoreLogs(logs)
			case "set":
				key := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "key")
				is.values[key] = fmt.Sprint(key, is.last(), lives)
				err = d.Stable.Set([]byte(key), []byte(is.values[key]))
			case "truncate", "compact":
				if len(is.logs) < 2 {
					continue
				}
				at := rapid.IntRange(1, len(is.logs)-1).Draw(t, "at")
				gone, kept := is.logs[at:], is.logs[:at]
				if step == "compact" {
					gone, kept = kept, gone
					snapshotAt(t, d, gone[len(gone)-1].Index)
					covered = gone[len(gone)-1].Index
				} else if gone[0].Index <= covered {
					continue
				}
				err = d.Log.DeleteRange(gone[0].Index, gone[len(gone)-1].Index)
				is.logs = slices.Clone(kept)
			case "restart":
				if err = d.Close(); err == nil {
					d = open()
					files = journalFiles(t, d)
				}
			case "crash":
				d, lives = crash(t, d, dir, lives), lives+1
				d.Close()
				d = open()
				files = journalFiles(t, d)
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := read(t, d); got.String() != is.String() {
				t.Fatalf("the folder has\n%vwant\n%v", got, is)
			}
			if rapid.IntRange(0, 9).Draw(t, "torn") == 0 {
				tear(t, d, files)
				d, lives = crash(t, d, dir, lives), lives+1
				d.Close()
				d = open()
				got := read(t, d)
				if got.String() != is.String() && got.String() != was.String() {
					t.Fatalf("after a torn write the folder has\n%vwant\n%vor\n%v", got, is, was)
				}
				is = got
			}
		}
	})
}

// A file of the journal is used again only when raft.db has all of its records.
func TestG1_JournalWaitsForRaftDB(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	d, err := Open(dir, Options{JournalBytes: smallJournal})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	resume := d.Pause()
	defer resume()
	const room = 2*smallJournal/sectorSize - 1 // of entries that fill a sector each, after the first record
	for i := range uint64(room) {
		if err := d.Log.StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: make([]byte, 400)}); err != nil {
			t.Fatal(err)
		}
	}
	written := make(chan error, 1)
	go func() { written <- d.Log.StoreLog(&raft.Log{Index: room + 1, Term: 1}) }()
	select {
	case err := <-written:
		t.Fatalf("an entry was written over others: %v", err)
	case <-time.After(50 * time.Millisecond):
	}
	crashed := filepath.Join(t.TempDir(), "crashed")
	if err := os.CopyFS(crashed, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if last, err := mustOpen(t, crashed).Log.LastIndex(); err != nil || last != room {
		t.Errorf("after a crash the last entry is %d, want %d: %v", last, room, err)
	}
	resume()
	if err := <-written; err != nil {
		t.Error(err)
	}
}

// A large value goes to raft.db itself. After a crash, the journal's older value of the key must not replace it.
func TestStore_ALargeValueSurvivesACrash(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	d, err := Open(dir, Options{JournalBytes: smallJournal})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	large := strings.Repeat("large", smallJournal)
	if err := errors.Join(d.Stable.Set([]byte("a"), []byte("small")), d.Stable.Set([]byte("a"), []byte(large))); err != nil {
		t.Fatal(err)
	}
	killed := filepath.Join(t.TempDir(), "killed")
	if err := os.CopyFS(killed, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if value, err := mustOpen(t, killed).Stable.Get([]byte("a")); string(value) != large || err != nil {
		t.Errorf("after a crash: %.20q, %v", value, err)
	}
}

// The disk changes the journal of a node that was killed. Whatever is damaged, the folder is refused or has everything.
// Only the last record can look as if it was never written.
func TestG1_DamagedJournalIsRefusedOrWhole_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	dir := filepath.Join(t.TempDir(), "d")
	d := mustOpen(t, dir)
	for i := range uint64(20) {
		fill(t, d, i*3+1, i*3+3)
	}
	if err := d.Stable.SetUint64([]byte("CurrentTerm"), 7); err != nil {
		t.Fatal(err)
	}
	killed := filepath.Join(t.TempDir(), "killed")
	if err := os.CopyFS(killed, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	was := contents(t, d)
	path := journalPaths(killed)[0]
	damageFile(t, killed, path, was, []string{"bit", "head", "junk", "short"})

	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(killed, Options{}); err == nil || !strings.Contains(err.Error(), "journal-0 is damaged: the file is missing") {
		t.Errorf("without its journal: %v", err)
	}
}

// A node was killed, and then its journal was emptied, or replaced by one that is older or belongs to another start.
// The entries in it are lost, so the folder is refused.
func TestG1_AJournalWithoutItsRecordsIsRefused(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	files := func() (contents [2][]byte) {
		t.Helper()
		for i, path := range journalPaths(dir) {
			data, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			contents[i] = data
		}
		return contents
	}
	d := mustOpen(t, dir)
	fill(t, d, 1, 3)
	other := files()
	d.Close()
	d = mustOpen(t, dir)
	fill(t, d, 4, 6)
	older := files()
	killed := func(name string) string {
		t.Helper()
		copied := filepath.Join(t.TempDir(), name)
		if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		return copied
	}
	early := killed("early")
	fill(t, d, 7, 9)
	fill(t, d, 10, 12)
	snapshotAt(t, d, 1)
	if err := d.Log.DeleteRange(1, 1); err != nil { // so that raft.db has everything up to here
		t.Fatal(err)
	}
	fill(t, d, 13, 15)
	late := killed("late")
	empty := [2][]byte{make([]byte, defaultJournalBytes), make([]byte, defaultJournalBytes)}
	for _, c := range []struct {
		name, dir string
		journal   [2][]byte
	}{
		{"empty, soon after the start", early, empty},
		{"of another start, soon after the start", early, other},
		{"empty", late, empty},
		{"of another start", late, other},
		{"older", late, older},
	} {
		for i, path := range journalPaths(c.dir) {
			if err := os.WriteFile(path, c.journal[i], 0o600); err != nil {
				t.Fatal(err)
			}
		}
		d, err := Open(c.dir, Options{})
		if err == nil {
			last, _ := d.Log.LastIndex()
			t.Errorf("%s: opened, and the last entry is %d", c.name, last)
			d.Close()
		} else if damage := new(DamagedError); !errors.As(err, &damage) || !strings.Contains(damage.Path, "journal-") {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// memoryDir returns a folder in memory, if the machine has a file system there. Nothing has to survive the test.
func memoryDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "conclave-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// journalFiles returns the content of a folder's journal.
func journalFiles(t *rapid.T, d *Folder) (files [2][]byte) {
	for i, path := range journalPaths(d.dir) {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files[i] = data
	}
	return files
}

// tear takes some of the sectors back that were written since the journal had these files. The process must not write
// any more.
func tear(t *rapid.T, d *Folder, before [2][]byte) {
	now := journalFiles(t, d)
	for i, path := range journalPaths(d.dir) {
		if len(before[i]) != len(now[i]) {
			continue
		}
		for at := 0; at < len(now[i]); at += sectorSize {
			if !bytes.Equal(now[i][at:at+sectorSize], before[i][at:at+sectorSize]) && rapid.Bool().Draw(t, "lost") {
				copy(now[i][at:at+sectorSize], before[i][at:])
			}
		}
		if err := os.WriteFile(path, now[i], 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// crash leaves a folder as it is, and opens a copy as the next process would. The copy is in the next folder of dir.
func crash(t *rapid.T, d *Folder, dir string, lives int) *Folder {
	next := filepath.Join(dir, fmt.Sprint(lives+1))
	resume := d.Pause()
	err := os.CopyFS(next, os.DirFS(d.dir))
	resume()
	if err != nil {
		t.Fatal(err)
	}
	d.Close()
	after, err := Open(next, Options{JournalBytes: smallJournal})
	if err != nil {
		t.Fatal(err)
	}
	return after
}

// While raft.db hangs, entries still go to the journal. Somebody else notices it before the journal is full.
func TestStore_TheMoveToRaftDBIsWatched(t *testing.T) {
	d, err := Open(filepath.Join(t.TempDir(), "d"), Options{JournalBytes: smallJournal})
	if err != nil {
		t.Fatal(err)
	}
	hangs, goOn := make(chan string), make(chan struct{})
	var once sync.Once
	d.store.WatchBackground(func(what string, write func() error) error {
		once.Do(func() { hangs <- what; <-goOn })
		return write()
	})
	entry := func(i uint64) error {
		return d.Log.StoreLog(&raft.Log{Index: i, Term: 1, Data: make([]byte, 400)})
	}
	const half = smallJournal / sectorSize / 2 // a quarter of the journal is moved at a time
	for i := range uint64(half) {
		if err := entry(i + 1); err != nil {
			t.Fatal(err)
		}
	}
	if what := <-hangs; what != "move the journal to raft.db" {
		t.Errorf("it watches %q", what)
	}
	if err := entry(half + 1); err != nil { // the move has not ended
		t.Error(err)
	}
	close(goOn)
	if err := d.Close(); err != nil {
		t.Error(err)
	}
}

func TestStore_SmallRecordsAreMovedBeforeThousandsPileUp(t *testing.T) {
	d, err := Open(filepath.Join(memoryDir(t), "d"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	moving := make(chan struct{})
	begin := sync.OnceFunc(func() { close(moving) })
	d.store.WatchBackground(func(_ string, write func() error) error {
		begin()
		return write()
	})
	for i := range uint64(200) {
		fill(t, d, i+1, i+1)
	}
	select {
	case <-moving:
	case <-time.After(time.Minute):
		t.Error("200 records are only in the journal")
	}
}
