package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/cluster"
	"conclave/cmd/conclave/cli"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/fsm"
)

// backupOptions are the flags of serve about scheduled backups. The names of the files have the node's id and the time,
// so several nodes can use one folder.
type backupOptions struct {
	dir     string
	every   time.Duration
	keep    int
	prefix  string // of the files' names
	data    string // the node's data directory
	earlier string // the cluster of the backups beside which the node started without data
	crowded bool   // backups were deleted for space. Only run uses it, once it has begun
}

func (o *backupOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.dir, "backup-dir", "", "write scheduled backups of all rooms to this `directory`")
	f.DurationVar(&o.every, "backup-every", time.Hour, "the interval between backups")
	f.IntVar(&o.keep, "backup-keep", 24, "the `number` of this node's backups to keep; older ones are deleted")
}

// check refuses what cannot work, so that nobody finds out when a backup is needed.
func (o *backupOptions) check(node, data string) error {
	if o.data = data; o.dir == "" {
		return nil
	}
	if err := o.checkSchedule(); err != nil {
		return err
	}
	o.prefix = "conclave-" + node + "-"
	if err := cli.CheckFolder("backup-dir", o.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(o.dir, 0o700); err != nil {
		return cli.Usagef("--backup-dir: %w", err)
	}
	return nil
}

func (o *backupOptions) checkSchedule() error {
	switch {
	case o.dir == "":
	case o.every < time.Second:
		return cli.Usagef("--backup-every: want 1s or more, got %v", o.every)
	case o.keep < 1:
		return cli.Usagef("--backup-keep: want 1 or more, got %d", o.keep)
	}
	return nil
}

const (
	backupTime   = "20060102T150405Z"
	backupSuffix = ".backup"
)

// beforeStart frees the space that a node with data needs to start. Its backups may have filled the disk.
func (o *backupOptions) beforeStart(logger *slog.Logger) {
	if o.dir == "" {
		return
	}
	if err := errors.Join(o.deleteUnfinished(), o.makeSpace(0)); err != nil {
		logger.Warn("make space for the data", "error", err)
	}
}

// run writes backups until ctx ends. The first one is due when the newest file is old enough, so a restart neither
// makes one too many nor puts one off.
func (o *backupOptions) run(ctx context.Context, node *cluster.Node, w *warnings, logger *slog.Logger) {
	if o.dir == "" {
		return
	}
	due, failure := time.Now(), ""
	if made := o.made(); len(made) > 0 {
		due = due.Add(time.Until(made[len(made)-1].Add(o.every)))
	}
	for {
		// The state of a node that is not ready may be old.
		if !time.Now().Before(due) && len(node.WhyNotReady()) == 0 {
			path, info, err := o.write(node.View(), time.Now())
			if due, failure = time.Now().Add(o.every), ""; err != nil {
				logger.Error("a scheduled backup failed", "error", err)
				due = time.Now().Add(min(o.every, time.Minute))
				failure = fmt.Sprintf("the last backup failed (%v): make %s writable, and free up space there or change "+
					"--backup-dir", withoutPath(err), o.dir)
			} else {
				logger.Info("wrote a backup",
					"file", path, "bytes", info.Bytes, "rev", info.Rev, "rooms", info.Rooms, "entries", info.Entries)
			}
		}
		_ = o.makeSpace(0) // the data grows between backups too; the next backup reports an error
		few := ""
		if o.crowded = o.crowded && len(o.made()) < o.keep; o.crowded {
			few = fmt.Sprintf("fewer than %d backups fit beside the data, so older ones were deleted: enlarge the disk, "+
				"move --backup-dir to another one, or lower --backup-keep", o.keep)
		}
		w.set(logger, "backups", failure, few)
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
}

// withoutPath leaves out the file of an error, whose name differs at each attempt.
func withoutPath(err error) error {
	if ofFile, ok := errors.AsType[*fs.PathError](err); ok {
		return ofFile.Err
	}
	return err
}

// path returns the file of the backup that was made at a time.
func (o *backupOptions) path(at time.Time) string {
	return filepath.Join(o.dir, o.prefix+at.UTC().Format(backupTime)+backupSuffix)
}

// write makes a backup, and then deletes the oldest ones.
func (o *backupOptions) write(view *fsm.View, now time.Time) (path string, info fsm.BackupInfo, err error) {
	if err := o.deleteUnfinished(); err != nil {
		return "", info, err
	}
	path = o.path(now)
	info, err = backupfile.Write(path, func(to io.Writer) error {
		return view.WriteBackup(&spaceWriter{to: to, backups: o})
	})
	if err != nil {
		return "", info, err
	}
	made := o.made()
	for _, old := range made[:max(0, len(made)-o.keep)] {
		if err := os.Remove(o.path(old)); err != nil {
			return path, info, fmt.Errorf("delete an old backup: %w", err)
		}
	}
	return path, info, nil
}

// deleteUnfinished deletes what a crash has left.
func (o *backupOptions) deleteUnfinished() error {
	files, err := os.ReadDir(o.dir)
	for _, f := range files {
		if strings.HasPrefix(f.Name(), o.prefix) && strings.HasSuffix(f.Name(), backupfile.Unfinished) {
			err = errors.Join(err, os.Remove(filepath.Join(o.dir, f.Name())))
		}
	}
	return err
}

// made returns when this node's backups were made, the oldest first.
func (o *backupOptions) made() (times []time.Time) {
	if o.dir == "" {
		return nil
	}
	files, _ := os.ReadDir(o.dir) // the next backup reports the error
	for _, f := range files {
		text, ours := strings.CutPrefix(f.Name(), o.prefix)
		text, whole := strings.CutSuffix(text, backupSuffix)
		if at, err := time.Parse(backupTime, text); ours && whole && err == nil {
			times = append(times, at)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}
