package disk

import (
	"errors"
	"fmt"
	"os"
	"time"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// openBolt opens an existing bolt file. It first checks the file's structure, its values and its commands. checkLog
// checks the rest of the log.
//
// Bolt gets the descriptor that the check has used, so that it finds the pages in the cache: NFS and FUSE may drop them
// at an open.
func openBolt(path string, diskLimit time.Duration) (_ *checksummedStore, err error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			file.Close()
		}
	}()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	s := &checksummedStore{file: file, path: path, commands: map[uint64]int{}, limit: timeLimit(diskLimit, info.Size())}
	if err := s.guarded(func() error { return checkBolt(file, info.Size(), s.checkElement) }); err != nil {
		return nil, err
	}
	err = s.limited(func() error {
		db, err := newBolt(path, func(string, int, os.FileMode) (*os.File, error) { return file, nil })
		if err == nil {
			s.db = leanStore(db)
		}
		return err
	})
	if errors.Is(err, bolterrors.ErrInvalid) { // the first pages are valid, so bolt could not read them
		err = failedRead(path)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// createBolt makes an empty bolt file.
func createBolt(path string) error {
	s := &checksummedStore{path: path}
	return s.guarded(func() error {
		db, err := newBolt(path, os.OpenFile)
		if err != nil {
			return err
		}
		return db.Close()
	})
}

// newBolt hands a file to bolt, which initializes it if it is empty.
func newBolt(path string, open func(string, int, os.FileMode) (*os.File, error)) (*raftboltdb.BoltStore, error) {
	db, err := raftboltdb.New(raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			OpenFile: open,
			Timeout:  time.Second, // for bolt's own file lock; lockDir has locked the folder already
			// Do not write the list of free pages with each commit; bolt finds them at each start. Keep it in a map,
			// since a log frees many pages at once.
			NoFreelistSync: true,
			FreelistType:   bbolt.FreelistMapType,
		},
	})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return db, nil
}
