package backupfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// TestWriteBackup_leaves_nothing_unfinished: a backup that breaks off, or is not whole, has no file.
func TestWriteBackup_leaves_nothing_unfinished(t *testing.T) {
	dir := t.TempDir()
	for what, write := range map[string]func(io.Writer) error{
		"it breaks off": func(to io.Writer) error {
			_, err := io.WriteString(to, "conclave snapshot\n")
			return errors.Join(err, io.ErrUnexpectedEOF)
		},
		"it is not whole": func(to io.Writer) error {
			_, err := io.WriteString(to, "conclave snapshot\n")
			return err
		},
	} {
		if _, err := Write(filepath.Join(dir, "b"), write); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%s: %v", what, err)
		}
		if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
			t.Errorf("%s: it left %v, %v", what, files, err)
		}
	}
}
