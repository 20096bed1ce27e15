// Package backupfile writes, finds, checks and reads backups, on a disk or in object storage, for the commands and for a
// node's schedule. A backup gets its name only when it is complete and stored. No error contains a credential.
package backupfile

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"conclave/cluster/disk"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
	"conclave/internal/usertext"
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
	_ = cli.SyncDir(filepath.Dir(path)) // the backup is whole and has its name, so it is no failure
	return info, nil
}

// WarnOn returns a function for Find that prints the backups that it skips.
func WarnOn(w io.Writer) func(error) {
	return func(err error) { cli.PrintLine(w, "warning: skipped a backup: %v", err) }
}

// Read calls read with the backup at a path or a URL. Its error becomes a *disk.DamagedError, unless the backup may be
// whole.
func Read(ctx context.Context, location string, read func(from io.Reader) error) error {
	s, err := OpenStore(location)
	if err != nil {
		return err
	}
	return readFrom(ctx, s, "", read)
}

// source remembers why it has failed, so that a broken connection is not taken for a short backup.
type source struct {
	io.Reader
	err error
}

func (s *source) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

func readFrom(ctx context.Context, s Store, name string, read func(from io.Reader) error) error {
	file, err := s.Open(ctx, name)
	if err != nil {
		return err
	}
	defer file.Close()
	path, raw := s.Locate(name), &source{Reader: file}
	from := bufio.NewReader(raw)
	head, _ := from.Peek(512) // read reports a short file and a failing disk
	packing := usertext.Packing(head)
	answer := bytes.IndexAny(head, "{<") == 0
	err = read(from)
	var system *fs.PathError // the disk does not answer, for example
	switch {
	case err == nil:
		return nil
	case raw.err != nil:
		return fmt.Errorf("read %s: %w", path, raw.err)
	case packing != "":
		return cli.Usagef("%s is %s: unpack it first", path, packing)
	case answer:
		err = fmt.Errorf("%w: it begins like JSON or HTML, perhaps with an error of a server", err)
	case errors.Is(err, fsm.ErrFormat):
		return cli.Usagef("%s: %w", path, err)
	case errors.As(err, &system):
		return err
	}
	return &disk.DamagedError{Path: path, Err: err}
}
