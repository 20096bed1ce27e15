package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"slices"
)

// checkBolt reads a whole bolt file before bolt opens it, and finds what the disk has changed in it. visit is called
// for each key and value, and must not keep them.
//
// Bolt's own checks are not enough. It has two first pages and uses the newer one that is whole. If the newer one is
// damaged, bolt silently goes back by one transaction, which may be a vote. When bolt finds other damage, it ends the
// process from one of its own goroutines.
//
// Bolt leaves no gaps in its pages: the elements of a page follow each other in order. So a missing or an extra
// element is noticed.
//
// A crash causes no such damage. Bolt writes new pages beside the old ones, and then one first page, whose content
// fits into one sector of the disk.
func checkBolt(file *os.File, size int64, visit func(bucket, key, value []byte) error) error {
	f := &boltFile{file: file, size: size, seen: map[uint64]bool{}}
	root, err := f.metas()
	var buckets []string
	if err == nil {
		err = f.page(root, bounds{}, func(key, value []byte, bucket bool) error {
			buckets = append(buckets, string(key))
			return f.bucket(key, value, bucket, visit)
		})
	}
	if err == nil && !slices.Equal(buckets, boltBuckets) {
		err = fmt.Errorf("it has the buckets %q, not %q", buckets, boltBuckets)
	}
	if err != nil {
		return &DamagedError{file.Name(), err}
	}
	return nil
}

// boltFile is a bolt file that is being checked. The layout is that of bolt's internal/common: page.go, meta.go,
// inode.go.
type boltFile struct {
	file     *os.File
	size     int64
	pageSize int64
	pages    uint64          // pages below this number are in use or free
	seen     map[uint64]bool // pages of the tree
	spare    []byte          // the buffer of a page that has been checked
}

const (
	boltMagic      = 0xED0CDAED
	boltVersion    = 2
	boltHead       = 16 // of a page
	boltElement    = 16 // of a branch or a leaf
	boltMeta       = 64
	boltBranch     = 0x01
	boltLeaf       = 0x02
	boltBucketFlag = 0x01
	boltMetaFlag   = 0x04
	maxBoltPage    = 64 << 10
)

// boltBuckets are the buckets that raft-boltdb makes, in order. It would silently make a missing one again.
var boltBuckets = []string{"conf", logsBucket}

var (
	errBoltShort = errors.New("the file is cut short")
	native       = binary.NativeEndian
)

// metas verifies both first pages and returns the root of the newer one.
func (f *boltFile) metas() (root uint64, err error) {
	var newest uint64
	for i := range uint64(2) {
		page := make([]byte, boltHead+boltMeta)
		if _, err := f.file.ReadAt(page, int64(i)*f.pageSize); err != nil {
			return 0, readError(err)
		}
		meta := page[boltHead:]
		sum := fnv.New64a()
		sum.Write(meta[:boltMeta-8])
		size := int64(native.Uint32(meta[8:]))
		switch {
		case native.Uint32(meta) != boltMagic || native.Uint32(meta[4:]) != boltVersion:
			return 0, fmt.Errorf("first page %d is not that of a bolt file", i)
		case native.Uint64(meta[boltMeta-8:]) != sum.Sum64():
			return 0, fmt.Errorf("first page %d has a wrong checksum", i)
		case native.Uint64(page) != i || native.Uint16(page[8:]) != boltMetaFlag:
			return 0, fmt.Errorf("first page %d has a wrong head", i)
		case size < 1024 || size > maxBoltPage || i > 0 && size != f.pageSize:
			return 0, fmt.Errorf("first page %d: a page size of %d", i, size)
		}
		f.pageSize = size
		if tx := native.Uint64(meta[48:]); i == 0 || tx > newest {
			newest, root, f.pages = tx, native.Uint64(meta[16:]), native.Uint64(meta[40:])
		}
	}
	if f.pages > uint64(f.size/f.pageSize) {
		return 0, fmt.Errorf("%w: %d bytes, not %d", errBoltShort, f.size, f.pages*uint64(f.pageSize))
	}
	return root, nil
}

func readError(err error) error {
	if errors.Is(err, io.EOF) {
		return errBoltShort
	}
	return err
}

// bounds limits the keys of a page: at least min, and below max unless that is nil.
type bounds struct{ min, max []byte }

// page reads a page, the pages that continue it, and all pages below.
func (f *boltFile) page(id uint64, keys bounds, visit func(key, value []byte, bucket bool) error) error {
	if id < 2 || id >= f.pages {
		return fmt.Errorf("page number %d is out of range: the file has %d pages", id, f.pages)
	}
	head := make([]byte, boltHead)
	if _, err := f.file.ReadAt(head, int64(id)*f.pageSize); err != nil {
		return readError(err)
	}
	more := uint64(native.Uint32(head[12:]))
	if native.Uint64(head) != id || id+more >= f.pages {
		return fmt.Errorf("page %d has a wrong head", id)
	}
	for i := id; i <= id+more; i++ {
		if f.seen[i] {
			return fmt.Errorf("page %d is used twice", i)
		}
		f.seen[i] = true
	}
	size := int(int64(1+more) * f.pageSize)
	page := slices.Grow(f.spare[:0], size)[:size]
	f.spare = nil // the pages below need their own
	defer func() { f.spare = page }()
	if _, err := f.file.ReadAt(page, int64(id)*f.pageSize); err != nil {
		return readError(err)
	}
	if err := f.elements(page, keys, visit); err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	return nil
}

// elements reads the elements of a page.
func (f *boltFile) elements(page []byte, keys bounds, visit func(key, value []byte, bucket bool) error) error {
	kind, count := native.Uint16(page[8:]), int(native.Uint16(page[10:]))
	if kind != boltLeaf && kind != boltBranch || kind == boltBranch && count == 0 {
		return fmt.Errorf("of kind %d, with %d elements", kind, count)
	}
	type element struct {
		flags, child uint64
		key, value   []byte
	}
	var all []element
	end := boltHead + count*boltElement // where the next element's data must begin
	for i := range count {
		at := boltHead + i*boltElement
		if at+boltElement > len(page) {
			return fmt.Errorf("%d elements do not fit", count)
		}
		var e element
		var pos, keySize, valueSize int
		if kind == boltLeaf {
			e.flags, pos = uint64(native.Uint32(page[at:])), int(native.Uint32(page[at+4:]))
			keySize, valueSize = int(native.Uint32(page[at+8:])), int(native.Uint32(page[at+12:]))
		} else {
			pos, keySize = int(native.Uint32(page[at:])), int(native.Uint32(page[at+4:]))
			e.child = native.Uint64(page[at+8:])
		}
		if at+pos != end || end+keySize+valueSize > len(page) {
			return fmt.Errorf("element %d is out of place", i)
		}
		e.key, e.value = page[end:end+keySize], page[end+keySize:end+keySize+valueSize]
		end += keySize + valueSize
		low := keys.min
		if i > 0 {
			low = all[i-1].key
		}
		c := bytes.Compare(e.key, low)
		if c < 0 || c == 0 && i > 0 || keys.max != nil && bytes.Compare(e.key, keys.max) >= 0 {
			return fmt.Errorf("element %d is out of order", i)
		}
		all = append(all, e)
	}
	for i, e := range all {
		if kind == boltLeaf {
			if err := visit(e.key, e.value, e.flags&boltBucketFlag != 0); err != nil {
				return err
			}
			continue
		}
		below := bounds{e.key, keys.max}
		if i+1 < len(all) {
			below.max = all[i+1].key
		}
		if err := f.page(e.child, below, visit); err != nil {
			return err
		}
	}
	return nil
}

// bucket reads a bucket. Large ones have their own pages, small ones are stored in the value.
func (f *boltFile) bucket(name, value []byte, bucket bool, visit func(bucket, key, value []byte) error) error {
	if !bucket || len(value) < 16 {
		return fmt.Errorf("%q is not a bucket", name)
	}
	each := func(key, value []byte, bucket bool) error {
		if bucket {
			return fmt.Errorf("%q has a bucket in it", name)
		}
		return visit(name, key, value)
	}
	var err error
	if root := native.Uint64(value); root != 0 {
		err = f.page(root, bounds{}, each)
	} else if len(value) < 16+boltHead {
		err = errors.New("is cut short")
	} else {
		err = f.elements(value[16:], bounds{}, each)
	}
	if err != nil {
		return fmt.Errorf("bucket %q: %w", name, err)
	}
	return nil
}
