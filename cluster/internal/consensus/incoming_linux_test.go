package consensus

import (
	"io"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestIncoming_AFullDisk: the leader and the log are told what is full.
func TestIncoming_AFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("a small file system cannot be mounted: %v", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	r := newReceiving(t, dir, 10*time.Second)
	err := r.send(4<<20, io.LimitReader(zeros{}, 4<<20))
	if err == nil || !strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
		t.Errorf("got %v, want the file and that there is no space", err)
	}
	if left := r.files(t); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
}
