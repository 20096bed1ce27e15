// Package backupfile writes, checks and reads the files of backups, for the commands and for a node's schedule. A file
// gets its name only when it is complete and on the disk.
package backupfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"conclave/access/usertext"
	"conclave/cluster/disk"
	"conclave/cmd/conclave/cli"
	"conclave/fsm"
)

// Unfinished ends the name of a backup until it is whole.
const Unfinished = ".part"

// Write makes a backup file. It has its name only when it is on the disk, and was read again and found to be
// whole. After an error nothing is left.
func Write(path string, write func(to io.Writer) error) (info fsm.BackupInfo, err error) {
	if err := cli.CheckNewFile(path); err != nil {
		return info, err
	}
	file, err := os.OpenFile(path+Unfinished, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return info, err
	}
	defer func() {
		file.Close()
		if err != nil {
			err = errors.Join(err, os.Remove(path+Unfinished))
		}
	}()
	if err := write(file); err != nil {
		return info, err
	}
	if err := file.Sync(); err != nil {
		return info, err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return info, err
	}
	if info, err = fsm.CheckAnyBackup(file); err != nil {
		return info, fmt.Errorf("verify %s: %w", path, err)
	}
	if err := file.Close(); err != nil { // Windows cannot rename an open file
		return info, err
	}
	if err := os.Rename(path+Unfinished, path); err != nil {
		return info, err
	}
	// Put the name on the disk too, where folders can be synced.
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		_ = dir.Sync()
		dir.Close()
	}
	return info, nil
}

// Check verifies a backup file.
func Check(path string) (info fsm.BackupInfo, err error) {
	err = Read(path, func(from io.Reader) (err error) {
		info, err = fsm.CheckBackup(from)
		return err
	})
	return info, err
}

// Read calls read with a backup file. Its error becomes a *disk.DamagedError, unless the file may be whole.
func Read(path string, read func(from io.Reader) error) error {
	file, err := os.Open(path)
	if err != nil {
		return &cli.UsageError{Err: err}
	}
	defer file.Close()
	from := bufio.NewReader(file)
	head, _ := from.Peek(512) // read reports a short file and a failing disk
	packing, wide := usertext.Packing(head), bytes.HasPrefix(head, []byte("\xff\xfe"))
	answer := bytes.IndexAny(head, "{<") == 0
	err = read(from)
	var system *fs.PathError // the disk does not answer, for example
	switch {
	case err == nil:
		return nil
	case packing != "":
		return cli.Usagef("%s is %s: unpack it first", path, packing)
	case wide:
		err = errors.New("it is in UTF-16, as PowerShell's > writes it: make a new one with conclave snapshot save")
	case answer:
		err = fmt.Errorf("%w: it begins like JSON or HTML, perhaps with an error of a server", err)
	case errors.Is(err, fsm.ErrFormat):
		return cli.Usagef("%s: %w", path, err)
	case errors.As(err, &system):
		return err
	}
	return &disk.DamagedError{Path: path, Err: err}
}
