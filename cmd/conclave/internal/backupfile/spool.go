package backupfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
)

// Spooled returns a function that lets write finish into a temporary file, and then copies that. A server ends a
// download that waits for a slow upload. If there is no space for the file, write runs again without it.
func Spooled(write func(to io.Writer) error) func(to io.Writer) error {
	return func(to io.Writer) error {
		file, err := os.CreateTemp("", "conclave-*"+Unfinished)
		if err != nil {
			return write(to)
		}
		if os.Remove(file.Name()) != nil { // Windows cannot delete an open file
			defer func() { _ = os.Remove(file.Name()) }()
		}
		defer func() { _ = file.Close() }()
		err = write(file)
		if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Path == file.Name() {
			_ = file.Truncate(0) // only to free the space
			return write(to)
		}
		if err != nil {
			return err
		}
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return err
		}
		_, err = io.Copy(to, file)
		return err
	}
}
