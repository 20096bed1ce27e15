package backupfile

import (
	encoding "encoding/binary"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"conclave/fsm"
)

// Windows refuses to rename a file that is open. Linux does not, but it can report the order of the two steps.
func TestWriteBackup_closes_the_file_before_it_renames_it(t *testing.T) {
	dir := t.TempDir()
	watcher, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(watcher)
	if _, err := unix.InotifyAddWatch(watcher, dir, unix.IN_CLOSE_WRITE|unix.IN_MOVED_FROM); err != nil {
		t.Fatal(err)
	}
	if _, err := Write(filepath.Join(dir, "b"), fsm.NewState().Publish().WriteBackup); err != nil {
		t.Fatal(err)
	}
	events := make([]byte, 4096)
	if _, err := unix.Read(watcher, events); err != nil {
		t.Fatal(err)
	}
	if first := encoding.NativeEndian.Uint32(events[4:]); first != unix.IN_CLOSE_WRITE {
		t.Errorf("the first event is %#x, want IN_CLOSE_WRITE", first)
	}
}
