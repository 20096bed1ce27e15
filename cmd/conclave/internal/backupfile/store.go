package backupfile

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
)

// Suffix ends the name of every backup in a Store.
const Suffix = ".backup"

// TimeLayout is that of the time in the name of a backup.
const TimeLayout = "20060102T150405Z"

// Store is a directory, or a prefix in a bucket. Names are relative to it, with slashes. A name appears only once its
// backup is complete.
type Store interface {
	List(ctx context.Context) ([]Backup, error)
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	Write(ctx context.Context, name string, write func(to io.Writer) error) (fsm.BackupInfo, error)
	Remove(ctx context.Context, name string) error
	// RemoveUnfinished removes what interrupted writes of names with a prefix have left.
	RemoveUnfinished(ctx context.Context, prefix string) error
	// Locate returns the path or the URL of a name.
	Locate(name string) string
	// PlaceOf returns what the names of a cluster's backups begin with.
	PlaceOf(cluster string) string
}

// Backup is an item of a Store.
type Backup struct {
	Name  string
	Bytes int64
}

// IsURL reports whether a location is in object storage.
func IsURL(location string) bool { return strings.HasPrefix(strings.ToLower(location), "s3://") }

// OpenStore returns the store at a path or an s3:// URL. It sends no request.
func OpenStore(location string) (Store, error) {
	if IsURL(location) {
		return openBucket(location)
	}
	return directory(location), nil
}

// Exists reports whether a name is known to be taken. Credentials that can only write do not find out.
func Exists(ctx context.Context, s Store, name string) bool {
	body, err := s.Open(ctx, name)
	if err == nil {
		body.Close()
	}
	return err == nil || errors.Is(err, errArchived)
}

// Head returns the cluster, the revision and the time of a backup. It reads only the beginning.
func Head(ctx context.Context, s Store, name string) (info fsm.BackupInfo, err error) {
	err = readFrom(ctx, s, name, func(from io.Reader) (err error) {
		info, err = fsm.BackupHead(from)
		return err
	})
	return info, err
}

type directory string

func (d directory) Locate(name string) string {
	if name == "" {
		return string(d) // as the user has written it
	}
	return filepath.Join(string(d), name)
}

func (directory) PlaceOf(string) string { return "" }

func (d directory) List(context.Context) (all []Backup, err error) {
	files, err := os.ReadDir(string(d))
	for _, f := range files {
		if info, err := f.Info(); err == nil && !f.IsDir() && strings.HasSuffix(f.Name(), Suffix) {
			all = append(all, Backup{f.Name(), info.Size()})
		}
	}
	return all, err
}

func (d directory) Open(_ context.Context, name string) (io.ReadCloser, error) {
	file, err := os.Open(d.Locate(name))
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	return file, nil
}

func (d directory) Write(_ context.Context, name string, write func(io.Writer) error) (fsm.BackupInfo, error) {
	return Write(d.Locate(name), write)
}

func (d directory) Remove(_ context.Context, name string) error { return os.Remove(d.Locate(name)) }

func (d directory) RemoveUnfinished(ctx context.Context, prefix string) error {
	files, err := os.ReadDir(string(d))
	for _, f := range files {
		// The length tells the node n1 from the node n1-b.
		if rest, ok := strings.CutPrefix(f.Name(), prefix); ok && strings.HasSuffix(rest, Unfinished) &&
			len(rest) == len(TimeLayout+Suffix+Unfinished) {
			err = errors.Join(err, d.Remove(ctx, f.Name()))
		}
	}
	return err
}
