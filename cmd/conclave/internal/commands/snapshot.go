package commands

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/node"
	"conclave/fsm"
)

// newSnapshot makes `conclave snapshot`.
func newSnapshot() *cobra.Command {
	var conn cli.Connection
	cmd := &cobra.Command{
		Use:   "snapshot",
		Short: "Back up all rooms, and restore them",
		Args:  cobra.NoArgs,
		RunE:  func(*cobra.Command, []string) error { return cli.Usagef("want one of save, list, inspect, restore") },
	}
	conn.Flags(cmd)
	cmd.AddCommand(newSnapshotSave(&conn), newSnapshotList(&conn), newSnapshotInspect(&conn), newSnapshotRestore(&conn))
	return cmd
}

// newSnapshotSave makes `snapshot save`.
func newSnapshotSave(conn *cli.Connection) *cobra.Command {
	var stale bool
	cmd := &cobra.Command{
		Use:   "save FILE|URL",
		Short: "Write a backup of all rooms to a file or to object storage",
		Long: `Write a consistent, point-in-time backup of all rooms to a file. The cluster keeps
serving in the meantime. The backup is written to FILE.part, and is renamed to FILE once
it is complete and verified. A URL such as s3://BUCKET/PREFIX gets a new object, unless
it ends in .backup and so names one. The upload goes through a temporary file if there
is space for one.

Anyone who has the file can read all entries. It contains no locks, tokens or pending
webhook deliveries.

With --json, it prints {file, bytes, cluster, rev, at, rooms, peers, entries}.`,
		Example: `  conclave snapshot save rooms.backup
  conclave snapshot save s3://my-bucket/rooms`,
		Args: cobra.ExactArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			// With a signal the unfinished file is deleted.
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			store, name, err := placeToSave(ctx, h, args[0])
			if err != nil {
				return err
			}
			if backupfile.IsURL(args[0]) && backupfile.Exists(ctx, store, name) {
				return cli.Usagef("%s exists already: name a new object", store.Locate(name))
			}
			download := func(to io.Writer) error {
				progress := showProgress(cmd.ErrOrStderr(), to, "received")
				defer progress.end()
				return h.Snapshot(ctx, progress, stale)
			}
			if backupfile.IsURL(args[0]) {
				download = backupfile.Spooled(download)
			}
			info, err := store.Write(ctx, name, download)
			if err != nil {
				return err
			}
			if info.Format > fsm.FormatVersion {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: the backup has format %d, and this binary knows "+
					"formats up to %d. Its checksum is verified, but you need a newer binary to inspect or restore it",
					info.Format, fsm.FormatVersion)
			}
			return printBackup(conn, cmd.OutOrStdout(), store.Locate(name), info)
		}),
	}
	cmd.Flags().BoolVar(&stale, "stale", false,
		"back up one node's local state, even without a leader; it may lack the latest changes")
	return cmd
}

// placeToSave names a new backup under a prefix. No schedule deletes such a name.
func placeToSave(ctx context.Context, h *client.HTTP, location string) (s backupfile.Store, name string, err error) {
	if !backupfile.IsURL(location) && strings.HasPrefix(strings.ToLower(location), "s3:") {
		return nil, "", cli.Usagef("%s would be a local file: for object storage, write s3://BUCKET/PREFIX", location)
	}
	if s, err = backupfile.OpenStore(location); err != nil || !backupfile.IsURL(location) || backupfile.IsSingle(location) {
		return s, "", err
	}
	status, err := h.Cluster(ctx)
	if err != nil {
		return nil, "", err
	}
	return s, s.PlaceOf(status.Cluster) + "saved-" + time.Now().UTC().Format(backupfile.TimeLayout) + backupfile.Suffix, nil
}

// newSnapshotInspect makes `snapshot inspect`.
func newSnapshotInspect(conn *cli.Connection) *cobra.Command {
	return &cobra.Command{
		Use:   "inspect BACKUP",
		Short: "Verify a backup and summarize its contents",
		Long: `Read a whole backup and verify its checksum. This needs no server. BACKUP is a file, a
directory or an s3:// URL. Of several backups, the newest complete one is used.

With --json, it prints {file, bytes, cluster, rev, at, rooms, peers, entries}.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			found, err := backupfile.Find(cmd.Context(), args[0], backupfile.WarnOn(cmd.ErrOrStderr()))
			if err != nil {
				return err
			}
			return printBackup(conn, cmd.OutOrStdout(), found.Location, found.BackupInfo)
		},
	}
}

// backupLine is a backup as --json prints it.
type backupLine struct {
	File    string    `json:"file"`
	Bytes   int64     `json:"bytes"`
	Cluster string    `json:"cluster"`
	Rev     uint64    `json:"rev"`
	At      time.Time `json:"at"` // of the last log entry before it
	Rooms   int       `json:"rooms"`
	Peers   int       `json:"peers"`
	Entries int       `json:"entries"`
}

func printBackup(conn *cli.Connection, w io.Writer, path string, info fsm.BackupInfo) error {
	line := backupLine{
		path, info.Bytes, info.Cluster, info.Rev, time.UnixMilli(info.Wall).UTC(), info.Rooms, info.Peers, info.Entries,
	}
	return conn.Print(w, line, func(w io.Writer) {
		cli.Row(w, "file", path)
		cli.Row(w, "bytes", info.Bytes)
		cli.Row(w, "cluster", info.Cluster)
		cli.Row(w, "rev", info.Rev)
		cli.Row(w, "at", node.Since(info.Wall))
		cli.Row(w, "rooms", info.Rooms)
		cli.Row(w, "peers", info.Peers)
		cli.Row(w, "entries", info.Entries)
	})
}

// progress counts what is written through it, and on a terminal shows it every second.
type progress struct {
	io.Writer
	bytes   atomic.Int64
	done    chan struct{}
	showing sync.WaitGroup
}

func showProgress(terminal, to io.Writer, verb string) *progress {
	p := &progress{Writer: to, done: make(chan struct{})}
	if cli.IsTerminal(terminal) {
		p.showing.Go(func() {
			tick := time.NewTicker(time.Second)
			defer tick.Stop()
			for begun := time.Now(); ; {
				select {
				case <-p.done:
					return
				case <-tick.C:
					fmt.Fprintf(terminal, "%d MB %s after %v\n", p.bytes.Load()>>20, verb,
						time.Since(begun).Round(time.Second))
				}
			}
		})
	}
	return p
}

func (p *progress) Write(b []byte) (int, error) {
	n, err := p.Writer.Write(b)
	p.bytes.Add(int64(n))
	return n, err
}

func (p *progress) end() {
	close(p.done)
	p.showing.Wait()
}
