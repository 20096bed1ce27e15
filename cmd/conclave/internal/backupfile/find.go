package backupfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"conclave/cluster/disk"
	"conclave/cmd/conclave/cli"
	"conclave/fsm"
)

// Found is a backup with its path or URL.
type Found struct {
	fsm.BackupInfo
	Location string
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
// skipped for the damaged ones that it passes over. It does not choose between clusters.
func Find(ctx context.Context, location string, skipped func(error)) (Found, error) {
	if IsSingle(location) {
		return verify(ctx, location)
	}
	all, err := Survey(ctx, location, skipped)
	if err != nil {
		return Found{}, err
	}
	if choices := newestOfEach(all); len(choices) > 1 {
		return Found{}, cli.Usagef("%s has backups of %d clusters. These are the newest of each, so name one:\n%s",
			location, len(choices), strings.Join(choices, "\n"))
	}
	for _, b := range all {
		found, err := verify(ctx, b.Location)
		if !IsDamaged(err) {
			return found, err
		}
		skipped(err)
	}
	return Found{}, cli.Usagef("%s has no complete backup whose name ends in %s", location, Suffix)
}

// Survey returns the heads of the backups at a location, the newest first. Revisions decide, because the clock behind a
// name may have been wrong.
func Survey(ctx context.Context, location string, skipped func(error)) (all []Found, err error) {
	s, err := OpenStore(location)
	if err != nil {
		return nil, err
	}
	backups := []Backup{{}}
	if !IsSingle(location) {
		if backups, err = s.List(ctx); err != nil {
			return nil, err
		}
	}
	for _, b := range backups {
		switch info, err := Head(ctx, s, b.Name); {
		case err == nil:
			all = append(all, Found{info, s.Locate(b.Name)})
		case IsDamaged(err) || IsGone(err) || errors.Is(err, errArchived):
			skipped(err)
		default:
			return nil, err
		}
	}
	slices.SortFunc(all, func(a, b Found) int {
		return cmp.Or(cmp.Compare(b.Rev, a.Rev), cmp.Compare(b.Wall, a.Wall), strings.Compare(b.Location, a.Location))
	})
	return all, nil
}

// IsDamaged reports whether a backup was read, and is not whole.
func IsDamaged(err error) bool { return errors.As(err, new(*disk.DamagedError)) }

// IsGone reports whether a backup does not exist. A node may have deleted it since it was listed.
func IsGone(err error) bool { return errors.Is(err, os.ErrNotExist) }

func newestOfEach(sorted []Found) (lines []string) {
	seen := map[string]bool{}
	for _, b := range sorted {
		if !seen[b.Cluster] {
			seen[b.Cluster] = true
			lines = append(lines, fmt.Sprintf("  %s (cluster %s, last changed at %s)",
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
