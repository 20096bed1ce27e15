package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/spf13/pflag"

	"conclave/internal/errno"
	"conclave/internal/usertext"
)

// pathKind returns "file" or "directory" for a flag whose help calls its value so, and "" for others.
func pathKind(f *pflag.Flag) string {
	if kind, _ := pflag.UnquoteUsage(f); kind == "file" || kind == "directory" {
		return kind
	}
	return ""
}

// Exists reports whether anything is at a path, even a broken link.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// CheckPath refuses a path that is probably not meant as it stands.
func CheckPath(flag, path string) error {
	if err := usertext.CheckPath(path); err != nil {
		return Usagef("--%s %q: %w", flag, path, err)
	}
	return nil
}

// CheckFolder refuses a folder that this process can neither write to nor create. It leaves nothing behind.
func CheckFolder(flag, path string) error {
	wanted := path
	for {
		info, err := os.Stat(path)
		missing := errors.Is(err, fs.ErrNotExist) || errno.Is(err, syscall.ENOTDIR)
		switch {
		case missing && !Exists(path) && path != filepath.Dir(path):
			path = filepath.Dir(path)
			continue
		case errno.IsSystemFault(err):
			return fmt.Errorf("--%s: %w", flag, err)
		case err != nil:
			return Usagef("--%s: %w", flag, err)
		case !info.IsDir():
			return Usagef("--%s: %s is a file; want a directory", flag, path)
		}
		probe, err := os.CreateTemp(path, ".conclave-*")
		if errno.Is(err, syscall.EROFS) {
			return Usagef("--%s: cannot write to %s: %w; under systemd, %s must exist and be listed in the unit's "+
				"ReadWritePaths=", flag, path, errors.Unwrap(err), wanted)
		} else if IsLocalMistake(err) {
			return Usagef("--%s: cannot write to %s: %w", flag, path, errors.Unwrap(err))
		} else if err != nil {
			return err
		}
		return errors.Join(probe.Close(), os.Remove(probe.Name()))
	}
}

// CheckNewFile refuses the name of a file to write, before the work for its content is done.
func CheckNewFile(path string) error {
	switch folder := filepath.Dir(path); {
	case path == "":
		return Usagef("the name of the file is empty")
	case Exists(path):
		return Usagef("%s exists already: name a new file", path)
	case Exists(folder):
		return nil
	default:
		return Usagef("there is no directory %s: %w", folder, cmp.Or(usertext.CheckPath(path), errors.New("create it first")))
	}
}

// IsLocalMistake reports whether a path is wrong, so that trying again does not help. A full or failing disk is no
// mistake.
func IsLocalMistake(err error) bool {
	_, ofPath := errors.AsType[*fs.PathError](err)
	_, ofLink := errors.AsType[*os.LinkError](err)
	return (ofPath || ofLink) &&
		(errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrPermission) ||
			errno.Is(err, syscall.ENOTDIR, syscall.EISDIR, syscall.ENAMETOOLONG, syscall.ELOOP, syscall.ENOEXEC))
}

// WriteSecret replaces a file that only its owner may read.
func WriteSecret(path string, text []byte) error { return ReplaceFile(path, text, 0o600) }

// ReplaceFile replaces a file. A running node that reads it again sees the old or the new file, and no part of one.
// The new file is on the disk when ReplaceFile returns.
func ReplaceFile(path string, text []byte, mode fs.FileMode) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".conclave-*") // with mode 0600
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return SyncDir(filepath.Dir(path))
}

// MakeDirs is like os.MkdirAll, but the new directories are on the disk when it returns.
func MakeDirs(path string, mode fs.FileMode) error {
	path = filepath.Clean(path)
	existing := path
	for !Exists(existing) && existing != filepath.Dir(existing) {
		existing = filepath.Dir(existing)
	}
	err := os.MkdirAll(path, mode)
	for ; err == nil && path != existing; path = filepath.Dir(path) {
		err = SyncDir(filepath.Dir(path))
	}
	return err
}

// SyncDir waits until the names in a directory are on the disk. It does nothing where that is impossible: on Windows,
// on some file systems, and without the permission to read the directory.
func SyncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := os.Open(path)
	if err == nil {
		err = errors.Join(dir.Sync(), dir.Close())
	}
	if errors.Is(err, errors.ErrUnsupported) || errno.Is(err, syscall.EBADF) || !errno.IsSystemFault(err) {
		return nil
	}
	return err
}
