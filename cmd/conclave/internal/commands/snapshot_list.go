package commands

import (
	"io"
	"time"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/cli"
)

// listedBackup is a backup as `snapshot list --json` prints it. The fields are those of backupLine.
type listedBackup struct {
	File    string    `json:"file"`
	Bytes   int64     `json:"bytes"`
	Cluster string    `json:"cluster"`
	Rev     uint64    `json:"rev"`
	At      time.Time `json:"at"`
}

// newSnapshotList makes `snapshot list`.
func newSnapshotList(conn *cli.Connection) *cobra.Command {
	return &cobra.Command{
		Use:   "list DIRECTORY|URL",
		Short: "List the backups in a directory or in object storage",
		Long: `List backups, the newest first, with the time of the last change in each. This needs no
server, and verifies no checksum.

With --json, it prints {backups: [{file, bytes, cluster, rev, at}]}.`,
		Example: `  conclave snapshot list s3://my-bucket/rooms`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !backupfile.IsURL(args[0]) && !cli.Exists(args[0]) {
				return cli.Usagef("%s does not exist: name a directory, or s3://BUCKET/PREFIX", args[0])
			}
			if backupfile.IsSingle(args[0]) {
				return cli.Usagef("%s names one backup: use conclave snapshot inspect", args[0])
			}
			found, err := backupfile.Survey(cmd.Context(), args[0], backupfile.WarnOn(cmd.ErrOrStderr()))
			if err != nil {
				return err
			}
			all := make([]listedBackup, len(found))
			for i, b := range found {
				all[i] = listedBackup{b.Location, b.Bytes, b.Cluster, b.Rev, time.UnixMilli(b.Wall).UTC()}
			}
			return conn.Print(cmd.OutOrStdout(), map[string]any{"backups": all}, func(w io.Writer) {
				cli.Row(w, "LAST CHANGE", "REV", "BYTES", "CLUSTER", "BACKUP")
				for _, b := range all {
					cli.Row(w, b.At.Format("Mon 2006-01-02 15:04:05 MST"), b.Rev, b.Bytes, b.Cluster, b.File)
				}
			})
		},
	}
}
