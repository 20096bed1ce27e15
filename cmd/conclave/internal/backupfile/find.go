package backupfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"conclave/cluster/disk"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
)

// Found is a backup with its path or URL.
type Found struct {
	fsm.BackupInfo
	Location string
	name     string // in the store, if it was listed
}

// IsSingle reports whether a location names one backup, and not a directory or a prefix.
func IsSingle(location string) bool {
	if IsURL(location) {
		object, _, _ := strings.Cut(location, "?")
		return strings.HasSuffix(object, Suffix)
	}
	info, err := os.Stat(location)
	return err != nil || !info.IsDir()
}

// Find verifies the backup at a location. In a directory or under a prefix, it takes the newest complete one, and calls
// skipped for those that it passes over. It does not choose between clusters, and does not pass over an unreadable
// backup that may be the newest.
func Find(ctx context.Context, location string, skipped func(error)) (Found, error) {
	if IsSingle(location) {
		return verify(ctx, location)
	}
	all, unread, err := survey(ctx, location, skipped)
	if err != nil {
		return Found{}, err
	}
	if choices := NewestOfEach(all); len(choices) > 1 {
		return Found{}, cli.Usagef("%s has backups of %d clusters. These are the newest of each, so name one:\n  %s",
			location, len(choices), strings.Join(choices, "\n  "))
	}
	for _, b := range all {
		found, err := verify(ctx, b.Location)
		if IsDamaged(err) {
			skipped(err)
			continue
		}
		i := slices.IndexFunc(unread, func(u unreadable) bool { return !b.supersedes(u.name) })
		if err == nil && i >= 0 {
			return Found{}, fmt.Errorf("%w. That backup may be the newest. To use the newest readable one, name it: %s",
				unread[i].err, b.Location)
		}
		return found, err
	}
	if len(unread) > 0 {
		return Found{}, unread[0].err
	}
	return Found{}, cli.Usagef("%s has no complete backup whose name ends in %s", location, Suffix)
}

// unreadable is a backup that may be whole.
type unreadable struct {
	name string
	err  error
}

// supersedes reports whether the name of another backup shows that it is an earlier one in the same place.
func (b Found) supersedes(other string) bool {
	made, dated := timeIn(b.name)
	if !dated || made.After(time.Now()) {
		made = time.UnixMilli(b.Wall)
	}
	at, dated := timeIn(other)
	return dated && at.Before(made) && path.Dir(other) == path.Dir(b.name)
}

func timeIn(name string) (time.Time, bool) {
	at, err := time.Parse(TimeLayout+Suffix, name[strings.LastIndex(name, "-")+1:])
	return at, err == nil
}

// Survey returns the heads of the readable backups at a location, the newest first. Revisions decide, because the clock
// behind a name may have been wrong.
func Survey(ctx context.Context, location string, skipped func(error)) ([]Found, error) {
	all, _, err := survey(ctx, location, skipped)
	return all, err
}

func survey(ctx context.Context, location string, skipped func(error)) (all []Found, unread []unreadable, err error) {
	s, err := OpenStore(location)
	if err != nil {
		return nil, nil, err
	}
	backups := []Backup{{}}
	if !IsSingle(location) {
		if backups, err = s.List(ctx); err != nil {
			return nil, nil, err
		}
	}
	for _, b := range backups {
		switch info, err := Head(ctx, s, b.Name); {
		case err == nil:
			info.Bytes = b.Bytes
			all = append(all, Found{info, s.Locate(b.Name), b.Name})
		case IsDamaged(err) || IsGone(err) || errors.Is(err, errArchived):
			skipped(err)
		case ctx.Err() != nil || errors.As(err, new(*net.OpError)): // each of the others would take as long to fail
			return nil, nil, err
		default:
			unread = append(unread, unreadable{b.Name, err})
		}
	}
	if len(all) == 0 && len(unread) > 0 {
		return nil, nil, unread[0].err
	}
	for _, u := range unread {
		skipped(u.err)
	}
	slices.SortFunc(all, func(a, b Found) int {
		return cmp.Or(cmp.Compare(b.Rev, a.Rev), cmp.Compare(b.Wall, a.Wall), strings.Compare(b.Location, a.Location))
	})
	return all, unread, nil
}

// IsDamaged reports whether a backup was read, and is not whole.
func IsDamaged(err error) bool { return errors.As(err, new(*disk.DamagedError)) }

// IsGone reports whether a backup does not exist. A node may have deleted it since it was listed.
func IsGone(err error) bool { return errors.Is(err, os.ErrNotExist) }

// NewestOfEach describes the newest backup of each cluster in a result of Survey.
func NewestOfEach(sorted []Found) (lines []string) {
	seen := map[string]bool{}
	for _, b := range sorted {
		if !seen[b.Cluster] {
			seen[b.Cluster] = true
			lines = append(lines, fmt.Sprintf("%s (cluster %s, last changed at %s)",
				b.Location, b.Cluster, time.UnixMilli(b.Wall).UTC().Format(time.RFC3339)))
		}
	}
	return lines
}

func verify(ctx context.Context, location string) (Found, error) {
	found := Found{Location: location}
	err := Read(ctx, location, func(from io.Reader) (err error) {
		found.BackupInfo, err = fsm.CheckBackup(from)
		return err
	})
	return found, err
}
