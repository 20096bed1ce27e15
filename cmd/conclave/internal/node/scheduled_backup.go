package node

import (
	"context"
	"errors"
	"fmt"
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
	dir    string
	every  time.Duration
	keep   int
	prefix string // of the files' names
}

func (o *backupOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.dir, "backup-dir", "", "write scheduled backups of all rooms to this `directory`")
	f.DurationVar(&o.every, "backup-every", time.Hour, "the interval between backups")
	f.IntVar(&o.keep, "backup-keep", 24, "the `number` of this node's backups to keep; older ones are deleted")
}

// check refuses what cannot work, so that nobody finds out when a backup is needed.
func (o *backupOptions) check(node string) error {
	if o.dir == "" {
		return nil
	}
	if o.every < time.Second {
		return cli.Usagef("--backup-every: want 1s or more, got %v", o.every)
	}
	if o.keep < 1 {
		return cli.Usagef("--backup-keep: want 1 or more, got %d", o.keep)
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

const (
	backupTime   = "20060102T150405Z"
	backupSuffix = ".backup"
)

// run writes backups until ctx ends. The first one is due when the newest file is old enough, so a restart neither
// makes one too many nor puts one off.
func (o *backupOptions) run(ctx context.Context, node *cluster.Node, logger *slog.Logger) {
	if o.dir == "" {
		return
	}
	var wait time.Duration
	if made := o.made(); len(made) > 0 {
		wait = time.Until(made[len(made)-1].Add(o.every))
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		if len(node.WhyNotReady()) > 0 { // its state may be old
			wait = time.Second
			continue
		}
		path, info, err := o.write(node.View(), time.Now())
		if wait = o.every; err != nil {
			logger.Error("a scheduled backup failed", "error", err)
			wait = min(o.every, time.Minute)
			continue
		}
		logger.Info("wrote a backup",
			"file", path, "bytes", info.Bytes, "rev", info.Rev, "rooms", info.Rooms, "entries", info.Entries)
	}
}

// write makes a backup, and then deletes the oldest ones.
func (o *backupOptions) write(view *fsm.View, now time.Time) (path string, info fsm.BackupInfo, err error) {
	if err := o.deleteUnfinished(); err != nil {
		return "", info, err
	}
	path = filepath.Join(o.dir, o.prefix+now.UTC().Format(backupTime)+backupSuffix)
	if info, err = backupfile.Write(path, view.WriteBackup); err != nil {
		return "", info, err
	}
	made := o.made()
	for _, old := range made[:max(0, len(made)-o.keep)] {
		if err := os.Remove(filepath.Join(o.dir, o.prefix+old.Format(backupTime)+backupSuffix)); err != nil {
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
