package node

import (
	"context"
	"log/slog"
	"os"
	"regexp"
	"time"

	"github.com/spf13/cobra"

	"conclave/cluster"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/backups"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
)

// backupOptions are the flags of serve about scheduled backups. The schedule has no store without --backup-dir.
type backupOptions struct {
	backups.Schedule
	dir string

	restoreAdvice map[string]string // the last result of howToRestore, by its argument
}

func (o *backupOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.dir, "backup-dir", "",
		"write scheduled backups of all rooms to this `directory`, or to s3://BUCKET/PREFIX")
	f.DurationVar(&o.Every, "backup-every", time.Hour, "the interval between backups")
	f.IntVar(&o.Keep.Latest, "backup-keep", 24, "the `number` of this node's latest backups to keep")
	f.IntVar(&o.Keep.Daily, "backup-keep-daily", 0, "also keep the last backup of this `number` of days")
	f.IntVar(&o.Keep.Weekly, "backup-keep-weekly", 0, "also keep the last backup of this `number` of weeks")
}

// check refuses what cannot work, so that nobody finds out when a backup is needed.
func (o *backupOptions) check(node, data string) error {
	o.Node, o.Data = node, data
	if err := o.checkSchedule(); err != nil || o.dir == "" || backupfile.IsURL(o.dir) {
		return err
	}
	if err := cli.CheckFolder("backup-dir", o.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(o.dir, 0o700); err != nil {
		return cli.Usagef("--backup-dir: %w", err)
	}
	return nil
}

func (o *backupOptions) checkSchedule() (err error) {
	switch {
	case o.dir == "":
		return nil
	case !backupfile.IsURL(o.dir) && urlInPath.MatchString(o.dir): // backups that should leave the machine would stay
		return cli.Usagef("--backup-dir looks like a URL, but names a local directory: for object storage, write " +
			"s3://BUCKET/PREFIX, with ?endpoint=URL for another store than Amazon's")
	case o.Every < time.Second:
		return cli.Usagef("--backup-every: want 1s or more, got %v", o.Every)
	case o.Keep.Latest < 1:
		return cli.Usagef("--backup-keep: want 1 or more, got %d", o.Keep.Latest)
	case o.Keep.Daily < 0:
		return cli.Usagef("--backup-keep-daily: want 0 or more, got %d", o.Keep.Daily)
	case o.Keep.Weekly < 0:
		return cli.Usagef("--backup-keep-weekly: want 0 or more, got %d", o.Keep.Weekly)
	}
	if o.Store, err = backupfile.OpenStore(o.dir); err != nil {
		return cli.Usagef("--backup-dir: %w", err)
	}
	return nil
}

func (o *backupOptions) checkPath() error {
	if backupfile.IsURL(o.dir) {
		return nil
	}
	return cli.CheckPath("backup-dir", o.dir)
}

// urlInPath matches a URL's scheme, also in a path that was made absolute. A drive letter is too short.
// Other tools write the schemes of object storage without slashes.
var urlInPath = regexp.MustCompile(`(?i)(^|[/\\])([a-z][a-z0-9]+:[/\\]|(s3|gs|r2|b2):)`)

func (o *backupOptions) beforeStart(ctx context.Context, logger *slog.Logger) {
	if o.dir == "" {
		return
	}
	if err := o.BeforeStart(ctx, logger); err != nil {
		logger.Warn("make space for the data", "error", err)
	}
}

// run writes backups until ctx ends.
func (o *backupOptions) run(ctx context.Context, node *cluster.Node, w *warnings, logger *slog.Logger) {
	if o.dir == "" {
		return
	}
	current := func() *fsm.View {
		if len(node.WhyNotReady()) > 0 {
			return nil
		}
		return node.View()
	}
	o.Run(ctx, current, func(failure string, advice ...string) {
		w.set(logger, "backups", failure)
		w.advise(logger, "backups", advice...)
	}, logger)
}

// newest returns the last backup that a node with this id has made, or nil. The start waits for it, but not for long.
func (o *backupOptions) newest(ctx context.Context) (newest *backups.Made, err error) {
	if o.dir == "" {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	made, err := o.List(ctx)
	revOf := func(b *backups.Made) uint64 {
		head, _ := backupfile.Head(ctx, o.Store, b.Name) // an unreadable one has 0
		return head.Rev
	}
	for i, b := range made {
		if newest == nil || b.At.Before(time.Now()) || revOf(&b) > revOf(newest) { // a future date says nothing
			newest = &made[i]
		}
	}
	return newest, err
}
