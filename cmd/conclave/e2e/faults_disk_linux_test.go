package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// stopsItself waits until the node has stopped itself, with exit code 3 and the reason on stderr. It is 4 if
// it finds its folder damaged when it starts.
func (n *testNode) stopsItself(why string) {
	n.t.Helper()
	if code := n.wait(); code != cli.ExitUnavailable && code != cli.ExitFolder {
		n.t.Errorf("%s ended with exit code %d, want %d or %d", n.id, code, cli.ExitUnavailable, cli.ExitFolder)
	}
	n.said(why)
}

// said looks for the reason in what the node wrote since it was started.
func (n *testNode) said(why string) {
	n.t.Helper()
	if text := n.since(); !strings.Contains(text, why) {
		n.t.Errorf("%s did not say %q", n.id, why)
	}
}

// tmpfs mounts a small file system of its own.
func tmpfs(t *testing.T, dir string, bytes string) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("a full disk needs root, to mount a small one")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+bytes); err != nil {
		t.Skipf("this machine does not let us mount a tmpfs: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
	})
}

// fill takes all space that is left on a file system.
func fill(t *testing.T, dir string) (ballast string) {
	t.Helper()
	ballast = filepath.Join(dir, "ballast")
	f, err := os.OpenFile(ballast, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, size := range []int{1 << 20, 4096, 1} {
		for err = nil; err == nil; {
			_, err = f.Write(make([]byte, size))
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
	}
	return ballast
}

// A leader's and a follower's disk is full. The node stops itself, does not start
// while it is, and goes on from what it has when there is space again.
func TestG1_faults_of_a_full_disk(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	for _, n := range c.nodes {
		mount := filepath.Join(t.TempDir(), "disk")
		tmpfs(t, mount, fmt.Sprint(56+8*rounds(t, 1), "m")) // each round makes the log longer
		n.data = filepath.Join(mount, n.id)
	}
	c.found(append(restartFlags(), comparing...)...)
	tr := startTrial(c)
	full := func(pick func() *testNode) func() func() {
		return func() func() {
			n := pick()
			ballast := fill(t, filepath.Dir(n.data))
			bulk := tr.http(0)
			eventually(t, n.id+" needs more space than there is", func() bool {
				select {
				case <-n.ended:
					return true
				default:
				}
				var puts sync.WaitGroup
				for i := range 8 { // the journal has its space already
					puts.Go(func() {
						if _, err := bulk.Put(t.Context(), tr.room, fmt.Sprint("bulk", i),
							strings.Repeat("x", 60_000)); err != nil {
							t.Error(err)
						}
					})
				}
				puts.Wait()
				return t.Failed()
			})
			n.stopsItself("no space left on device")
			tr.more(10)
			n.start()
			n.stopsItself("no space left on device")
			return func() {
				if err := os.Remove(ballast); err != nil {
					t.Fatal(err)
				}
				n.start()
			}
		}
	}
	tr.run(1,
		mishap{"the leader's disk is full", full(func() *testNode { return tr.leader() })},
		mishap{"a follower's disk is full", full(func() *testNode { return tr.other(tr.leader()) })},
	)
}

// badDisk is a file system that passes everything on to a folder, late or not at
// all when it is told so.
type badDisk struct {
	mu    sync.Mutex
	delay time.Duration
	hang  chan struct{} // every fsync waits until it is closed
	only  string        // the file whose fsyncs are slow or hang, "" for all
	fail  map[string]syscall.Errno
	met   map[string]int // how often a fault was made

	// observe is told of each open, stat, read, change of a name and fsync, and may fail it. It is called under mu.
	observe func(what, path string) syscall.Errno
}

// mountBad mounts a bad disk over a folder, good as yet, for those who use it.
func mountBad(t *testing.T, dir string, users ...*testNode) *badDisk {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("a bad disk needs root, to mount a FUSE file system")
	}
	if _, err := os.Stat("/dev/fuse"); err != nil {
		t.Skipf("a bad disk needs /dev/fuse: %v", err)
	}
	d := &badDisk{fail: map[string]syscall.Errno{}, met: map[string]int{}}
	under := t.TempDir()
	var st syscall.Stat_t
	if err := errors.Join(os.MkdirAll(dir, 0o700), syscall.Stat(under, &st)); err != nil {
		t.Fatal(err)
	}
	root := &fs.LoopbackRoot{Path: under, Dev: uint64(st.Dev)}
	top := &badNode{fs.LoopbackNode{RootData: root}, d}
	root.RootNode = top
	server, err := fs.Mount(dir, top, &fs.Options{MountOptions: fuse.MountOptions{DirectMountStrict: true, FsName: "conclave-test"}})
	if err != nil {
		t.Skipf("this machine does not let us mount a FUSE file system: %v", err)
	}
	t.Cleanup(func() {
		d.heal()
		for _, n := range users {
			n.kill()
		}
		// Other tests' mount namespaces may have copied the mount. Without force, the server would wait for them to end.
		if err := syscall.Unmount(dir, syscall.MNT_FORCE|syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
			return
		}
		server.Wait()
	})
	return d
}

// WrapChild puts the files and folders below a node on the same bad disk.
func (n *badNode) WrapChild(context.Context, fs.InodeEmbedder) fs.InodeEmbedder {
	return &badNode{fs.LoopbackNode{RootData: n.RootData}, n.disk}
}

func (d *badDisk) set(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

// heal makes the disk good again, and lets go what hangs.
func (d *badDisk) heal() {
	d.set(func() {
		if d.hang != nil {
			close(d.hang)
		}
		d.hang, d.delay, d.only = nil, 0, ""
		clear(d.fail)
		clear(d.met)
	})
}

func (d *badDisk) made(what string) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.met[what]
}

// do is what happens before an operation on a file.
func (d *badDisk) do(what, file string) syscall.Errno {
	d.mu.Lock()
	delay, hang, errno := time.Duration(0), chan struct{}(nil), d.fail[what]
	if what == "fsync" && (d.only == "" || d.only == file) {
		delay, hang = d.delay, d.hang
	}
	if errno != 0 || hang != nil || delay > 0 {
		d.met[what]++
	}
	d.mu.Unlock()
	time.Sleep(delay)
	if hang != nil {
		<-hang
	}
	return errno
}

type badNode struct {
	fs.LoopbackNode
	disk *badDisk
}

// badFile keeps the kernel from going past us to the folder's own file.
type badFile struct{ *fs.LoopbackFile }

func (f badFile) PassthroughFd() (int, bool) { return 0, false }

func (n *badNode) Open(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	if errno := n.observed("open", ""); errno != 0 {
		return nil, 0, errno
	}
	f, with, errno := n.LoopbackNode.Open(ctx, flags)
	if flags&syscall.O_ACCMODE == syscall.O_RDONLY { // the page cache would repeat a read that fails
		with |= fuse.FOPEN_DIRECT_IO
	}
	if own, ok := f.(*fs.LoopbackFile); ok {
		return badFile{own}, with, errno
	}
	return f, with, errno
}

func (n *badNode) Create(ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut) (
	*fs.Inode, fs.FileHandle, uint32, syscall.Errno,
) {
	if errno := n.observed("open", name); errno != 0 {
		return nil, nil, 0, errno
	}
	node, f, with, errno := n.LoopbackNode.Create(ctx, name, flags, mode, out)
	if own, ok := f.(*fs.LoopbackFile); ok {
		return node, badFile{own}, with, errno
	}
	return node, f, with, errno
}

func (n *badNode) Fsync(ctx context.Context, f fs.FileHandle, flags uint32) syscall.Errno {
	if errno := cmp.Or(n.disk.do("fsync", filepath.Base(n.Path(nil))), n.observed("fsync", "")); errno != 0 {
		return errno
	}
	if s, ok := f.(fs.FileFsyncer); ok {
		return s.Fsync(ctx, flags)
	}
	return 0 // of a folder
}

func (n *badNode) Write(ctx context.Context, f fs.FileHandle, data []byte, off int64) (uint32, syscall.Errno) {
	if errno := n.disk.do("write", ""); errno != 0 {
		return 0, errno
	}
	return f.(fs.FileWriter).Write(ctx, data, off)
}

func (n *badNode) Read(ctx context.Context, f fs.FileHandle, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	if errno := cmp.Or(n.disk.do("read", ""), n.observed("read", "")); errno != 0 {
		return nil, errno
	}
	return f.(fs.FileReader).Read(ctx, dest, off)
}

// A disk fails, hangs and is slow. A node whose disk fails, or hangs for longer than
// its limit, stops itself, whether it leads or not, and the others go on.
func TestG1_faults_of_a_bad_disk(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	c := prepareCluster(t, 3)
	disks := map[string]*badDisk{}
	for _, n := range c.nodes {
		mount := filepath.Join(t.TempDir(), "disk")
		disks[n.id] = mountBad(t, mount, n)
		n.data = filepath.Join(mount, n.id)
	}
	c.found(append(restartFlags(), comparing...)...)
	tr := startTrial(c)
	leader := func() *testNode { return tr.leader() }
	follower := func() *testNode { return tr.other(tr.leader()) }
	fails := func(pick func() *testNode, what string) func() func() {
		return func() func() {
			n := pick()
			d := disks[n.id]
			d.set(func() { d.fail[what] = syscall.EIO })
			n.stopsItself("input/output error")
			tr.more(10)
			return func() { d.heal(); n.start() }
		}
	}
	hangs := func(pick func() *testNode) func() func() {
		return func() func() {
			n := pick()
			d := disks[n.id]
			d.set(func() { d.hang = make(chan struct{}) })
			// The process ends when the kernel lets go of it. It does nothing any more.
			eventually(t, n.id+" gives its disk up", func() bool { return strings.Contains(n.since(), "has stopped itself") })
			tr.more(10)
			return func() {
				d.heal()
				n.stopsItself("has not returned for 10s")
				n.start()
			}
		}
	}
	tr.run(2,
		mishap{"an fsync of the leader fails", fails(leader, "fsync")},
		mishap{"an fsync of a follower fails", fails(follower, "fsync")},
		mishap{"a write of the leader fails", fails(leader, "write")},
		mishap{"the leader's disk hangs", hangs(leader)},
		mishap{"a follower's disk hangs", hangs(follower)},
		mishap{"a follower starts on a disk that cannot be read", func() func() {
			n := follower()
			n.kill()
			d := disks[n.id]
			d.set(func() { d.fail["read"] = syscall.EIO })
			n.start()
			n.stopsItself("input/output error")
			n.said(filepath.Join(n.data, "raft.db"))
			return func() { d.heal(); n.start() }
		}},
		mishap{"all disks are slow", func() func() {
			for _, d := range disks {
				d.set(func() { d.delay = 50 * time.Millisecond })
			}
			tr.more(20)
			return func() {
				for id, d := range disks {
					if d.made("fsync") == 0 {
						t.Errorf("the disk of %s was never slow", id)
					}
					d.heal()
				}
			}
		}},
	)
}

// Clients do not wait for raft.db, but for the journal. If only raft.db hangs, the node serves on, and stops itself
// long before its journal is full.
func TestServe_stops_itself_when_only_raft_db_hangs(t *testing.T) {
	tier.Long(t)
	t.Parallel() // it waits most of the time
	c, n := one(t)
	mount := filepath.Join(t.TempDir(), "disk")
	d := mountBad(t, mount, n)
	n.data = filepath.Join(mount, n.id)
	n.start()
	n.ready()
	d.set(func() { d.hang, d.only = make(chan struct{}), "raft.db" })
	h, acknowledged := c.http(0), 0
	for ; d.made("fsync") == 0; acknowledged++ { // after a megabyte the node moves what it has to raft.db
		value := strings.Repeat("x", 60_000)
		if _, err := h.Put(t.Context(), "demo", fmt.Sprint(acknowledged%10), value, client.OpenSession(time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := h.Put(t.Context(), "demo", "meanwhile", acknowledged); err != nil {
		t.Errorf("it does not serve any more: %v", err)
	}
	eventually(t, "the node gives its disk up", func() bool { return strings.Contains(n.since(), "has stopped itself") })
	d.heal()
	n.stopsItself("move the journal to raft.db has not returned for 10s")
	n.start()
	n.ready()
	if e, err := h.Get(t.Context(), "demo", "meanwhile"); err != nil || string(e.Value) != fmt.Sprint(acknowledged) {
		t.Errorf("after the restart: %v, %v", e, err)
	}
}

// The bad disk delays and fails operations as it is told.
func TestFaults_the_bad_disk_is_bad(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "disk")
	d := mountBad(t, dir)
	path := filepath.Join(dir, "file")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString("text"); err != nil {
		t.Fatal(err)
	}
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
	d.set(func() {
		d.fail["fsync"], d.fail["write"], d.fail["read"] = syscall.EIO, syscall.ENOSPC, syscall.EIO
	})
	if err := f.Sync(); !errors.Is(err, syscall.EIO) {
		t.Errorf("fsync: %v", err)
	}
	if _, err := f.WriteString("more"); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("write: %v", err)
	}
	if _, err := os.ReadFile(path); !errors.Is(err, syscall.EIO) {
		t.Errorf("read: %v", err)
	}
	d.heal()
	d.set(func() { d.hang = make(chan struct{}) })
	synced := make(chan error, 1)
	go func() { synced <- f.Sync() }()
	eventually(t, "an fsync hangs", func() bool { return d.made("fsync") == 1 })
	if len(synced) > 0 {
		t.Errorf("it does not hang: %v", <-synced)
	}
	d.heal()
	if err := <-synced; err != nil {
		t.Error(err)
	}
	f.Seek(0, io.SeekStart)
	if data, err := io.ReadAll(f); err != nil || string(data) != "text" {
		t.Errorf("the file has %q, %v", data, err)
	}
}
