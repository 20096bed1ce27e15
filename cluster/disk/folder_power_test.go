package disk

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"conclave/internal/tier"
)

// TestG1_FolderOpensAfterAPowerFailure_NoRace records the system calls of a process that uses a folder. After each of them the
// power could have failed. Then the file system has what was synced, and any part of the rest: of the names, and of the
// sectors. The folder must open and have everything that was acknowledged. SEEDS=10 tries ten folders after each
// call; otherwise it is one after every third call.
func TestG1_FolderOpensAfterAPowerFailure_NoRace(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t)
	if exec.Command("strace", "-o", "/dev/null", "true").Run() != nil {
		t.Skip("needs strace")
	}
	tries, _ := strconv.Atoi(os.Getenv("SEEDS"))
	root := memoryDir(t)
	trace := filepath.Join(root, "trace")
	process := exec.Command("strace", "-f", "-xx", "-s", "1000000", "-o", trace, "-e", "trace=openat,close,write,pwrite64,"+
		"ftruncate,fsync,fdatasync,renameat,unlinkat,mkdirat", os.Args[0], "-test.run", "^TestUseFolder$")
	used := filepath.Join(root, "used")
	process.Env = append(os.Environ(), "CHILD_FOLDER="+used)
	if out, err := process.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	calls, err := readCalls(trace)
	if err != nil {
		t.Fatal(err)
	}
	type crash struct{ dir, after, acknowledged string }
	var crashes []crash
	check := func(next string) { // opens the folders of all crashes since the last acknowledgement
		for _, c := range crashes {
			d, err := Open(c.dir, Options{JournalBytes: smallJournal})
			if err != nil {
				t.Errorf("after %s: %v", c.after, err)
				continue
			}
			if got := summary(t, d); got != next && got != c.acknowledged && c.acknowledged != "" {
				t.Errorf("after %s the folder has\n%s, want\n%s or\n%s", c.after, got, c.acknowledged, next)
			}
			known, err1 := d.number(keyStart)
			newest, _, err2 := d.newestStart()
			if err := errors.Join(err1, err2, d.Close()); err != nil || newest != known {
				t.Errorf("after %s there is a marker of start %d, but raft.db knows only %d: %v", c.after, newest, known, err)
			}
			os.RemoveAll(c.dir)
		}
		crashes = nil
	}
	fs, acknowledged, tried := newUnsyncedFS(used), "", 0
	for _, c := range calls {
		if c.name == "write" && c.fd() == 2 {
			if text, ok := strings.CutPrefix(string(c.text(0)), acknowledgement); ok {
				check(text)
				acknowledged = text
			}
			continue
		}
		if !fs.apply(c) {
			continue
		}
		folders := tries
		if tries == 0 && rand.IntN(3) == 0 {
			folders = 1
		}
		for range folders {
			tried++
			dir := filepath.Join(root, strconv.Itoa(tried))
			if err := fs.fail(dir); err != nil {
				t.Fatal(err)
			}
			crashes = append(crashes, crash{dir, c.String(), acknowledged})
		}
	}
	check(acknowledged)
	if tried < 100 {
		t.Errorf("only %d crashes: the system calls are not those that the test knows", tried)
	}
}

const acknowledgement = "acknowledged: "

// summary is short and differs after each step of TestUseFolder.
func summary(t testing.TB, d *Folder) string {
	t.Helper()
	first, err1 := d.Log.FirstIndex()
	last, err2 := d.Log.LastIndex()
	value, err3 := d.Stable.Get([]byte("a"))
	metas, err4 := d.Snapshots.List()
	if isNotFound(err3) {
		err3 = nil
	}
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("a=%d", len(value))
	if len(metas) > 0 {
		text += fmt.Sprintf(" snapshot=%d", metas[0].Index)
	}
	for i := first; i <= last && i > 0; i++ {
		var l raft.Log
		if err := d.Log.GetLog(i, &l); err != nil {
			t.Fatal(err)
		}
		text += fmt.Sprintf(" %d:%d+%d", i, l.Term, len(l.Data))
	}
	return text
}

// TestUseFolder is the process whose system calls are recorded.
func TestUseFolder(t *testing.T) {
	dir := os.Getenv("CHILD_FOLDER")
	if dir == "" {
		t.Skip("only for TestG1_FolderOpensAfterAPowerFailure_NoRace")
	}
	var d *Folder
	o := Options{JournalBytes: smallJournal}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(os.Stderr, acknowledgement, summary(t, d))
	}
	store := func(first, last, term uint64, size int) {
		t.Helper()
		var logs []*raft.Log
		for i := first; i <= last; i++ {
			logs = append(logs, &raft.Log{Index: i, Term: term, Data: bytes.Repeat([]byte{byte(i)}, size)})
		}
		must(d.Log.StoreLogs(logs))
	}
	for start := range uint64(2) {
		var err error
		d, err = Open(dir, o)
		must(err)
		must(d.RefuseCopy(true))
		for turn := range uint64(3) {
			term, next := 1+start*3+turn, 1+start*36+turn*10
			store(next, next+3, term, 300)
			must(d.Stable.Set([]byte("a"), make([]byte, 100*term)))
			store(next+4, next+4, term, 900)
			store(next+5, next+9, term, 300)
			snapshotAt(t, d, next+4)
			must(nil)
			must(d.Log.DeleteRange(max(next, 8)-7, next+2))
			must(d.Log.DeleteRange(next+7, next+9))
			store(next+7, next+9, term+1, 1500) // so large that it goes to raft.db at once
		}
		end := 35 * (start + 1)
		snapshotAt(t, d, end) // from the leader, and it replaces the whole log
		must(d.Log.DeleteRange(1, end))
		store(end+1, end+1, 9, 300)
		if start == 0 { // the process is killed, and the next one finds the journal
			err = errors.Join(d.db.Close(), d.lock.Close())
		} else {
			err = d.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	d, err := Open(dir, o)
	must(err)
	next, err := d.Next()
	if err != nil {
		t.Fatal(err)
	}
	snapshotAt(t, next, 99)
	if err := d.Replace(next); err != nil {
		t.Fatal(err)
	}
	d, err = Open(dir, o)
	must(err)
	d.Close()
}
