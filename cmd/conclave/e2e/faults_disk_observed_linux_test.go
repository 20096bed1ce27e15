package e2e

import (
	"context"
	"path"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// observed passes an operation on a file, or on a name in a directory, to badDisk.observe.
func (n *badNode) observed(what, name string) syscall.Errno {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	if n.disk.observe == nil {
		return 0
	}
	return n.disk.observe(what, path.Join(".", n.Path(nil), name))
}

func (n *badNode) Getattr(ctx context.Context, f fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	if errno := n.observed("stat", ""); errno != 0 {
		return errno
	}
	return n.LoopbackNode.Getattr(ctx, f, out)
}

func (n *badNode) Statx(ctx context.Context, f fs.FileHandle, flags, mask uint32, out *fuse.StatxOut) syscall.Errno {
	if errno := n.observed("stat", ""); errno != 0 {
		return errno
	}
	return n.LoopbackNode.Statx(ctx, f, flags, mask, out)
}

// badDir is an open directory of a badDisk.
type badDir struct {
	fs.FileHandle
	node *badNode
	read bool
}

func (n *badNode) OpendirHandle(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	if errno := n.observed("open", ""); errno != 0 {
		return nil, 0, errno
	}
	dir, with, errno := n.LoopbackNode.OpendirHandle(ctx, flags)
	return &badDir{FileHandle: dir, node: n}, with, errno
}

func (d *badDir) Readdirent(ctx context.Context) (*fuse.DirEntry, syscall.Errno) {
	if !d.read {
		d.read = true
		if errno := d.node.observed("read", ""); errno != 0 {
			return nil, errno
		}
	}
	return d.FileHandle.(fs.FileReaddirenter).Readdirent(ctx)
}

func (d *badDir) Seekdir(ctx context.Context, offset uint64) syscall.Errno {
	return d.FileHandle.(fs.FileSeekdirer).Seekdir(ctx, offset)
}

func (d *badDir) Releasedir(ctx context.Context, flags uint32) {
	d.FileHandle.(fs.FileReleasedirer).Releasedir(ctx, flags)
}

func (n *badNode) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	if errno := n.observed("name", name); errno != 0 {
		return nil, errno
	}
	return n.LoopbackNode.Mkdir(ctx, name, mode, out)
}

func (n *badNode) Unlink(ctx context.Context, name string) syscall.Errno {
	if errno := n.observed("name", name); errno != 0 {
		return errno
	}
	return n.LoopbackNode.Unlink(ctx, name)
}

func (n *badNode) Rename(ctx context.Context, name string, to fs.InodeEmbedder, as string, flags uint32) syscall.Errno {
	if errno := to.(*badNode).observed("name", as); errno != 0 {
		return errno
	}
	return n.LoopbackNode.Rename(ctx, name, to, as, flags)
}
