package commands

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/roomfile"
)

// newRoomImport makes `room import`.
func newRoomImport(conn *cli.Connection) *cobra.Command {
	var lasting, prune bool
	var open time.Duration
	cmd := &cobra.Command{
		Use:   "import ROOM FILE",
		Short: "Write the entries from room export into a room",
		Long: `Write the entries of FILE into a room. A room without a session needs --lasting, --open or a
file that says "lasting". If FILE is -, it is read from standard input. Only "stores" is required:

  {"lasting": true, "stores": {"default": {"checkout": true}}, "ttl_ms": {"default": {"checkout": 60000}}}

Keys that already have their value are not written, so a repeated import wakes no watcher.
TTLs count from the import. Up to about 1 MiB of changes, with up to 100 TTLs, reach a live
room in one transaction. A larger import checks limits, quotas and locks first, and undoes
its writes if a limit or a missing right stops it later. If a new lock or an interruption
stops it, its writes stay: repeat it to finish. Imports that may overlap need conclave lock.`,
		Example: `  conclave room import flags flags.json --lasting --prune`,
		Args:    cobra.ExactArgs(2),
		RunE: changesRooms(conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
			file, err := roomfile.Read(args[1], cmd.InOrStdin())
			if err != nil {
				return cli.Usagef("%s: %w", args[1], err)
			}
			file.Lasting = file.Lasting || lasting
			req := roomfile.Request{Room: args[0], File: file, Prune: prune, Idle: open, Guard: h.guard("")}
			req.NeedsSession = !file.Lasting && open == 0
			var outcome roomfile.Outcome
			err = runInterruptibly(cmd, outcome.Explain, func(ctx context.Context) (err error) {
				outcome, err = roomfile.Fill(ctx, h.HTTP, req)
				return explainNoSession(err)
			})
			if err != nil {
				return err
			}
			room, done := outcome.Session, imported{file.Len(), outcome.Deleted}
			if prune && isAttended(cmd) {
				if now := lookUp(cmd, h.HTTP, args[0]); now != nil && now.Counts.Keys > outcome.Keys {
					cli.PrintLine(cmd.ErrOrStderr(), "warning: somebody else has added keys during the import")
				}
			}
			if file.Profile != "" && file.Profile != room.Profile {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: the room keeps the profile %s (not %s)%s",
					room.Profile, file.Profile, roomfile.HowToRaise(cmd.Context(), h.HTTP, room, file.Profile))
			}
			if room.Lasting && file.SilenceMs != 0 && file.SilenceMs != room.SilenceMs && isAttended(cmd) {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: the room keeps its silence; room open --silence changes it")
			}
			return conn.Print(cmd.OutOrStdout(), done, func(w io.Writer) {
				cli.Row(w, "entries", done.Entries)
				cli.Row(w, "deleted", done.Deleted)
			})
		}),
	}
	lastingFlag(cmd, &lasting)
	openFlag(cmd, &open)
	cmd.Flags().BoolVar(&prune, "prune", false, "delete the keys that FILE lacks, except those that are bound to peers")
	conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}

// imported counts the entries of the file, and the other keys that --prune has deleted.
type imported struct {
	Entries int `json:"entries"`
	Deleted int `json:"deleted"`
}

// isAttended reports whether a person reads the warnings. Otherwise they would cost scripts a request, and cron a mail.
func isAttended(cmd *cobra.Command) bool {
	asJSON, _ := cmd.Flags().GetBool("json")
	return !asJSON && cli.IsTerminal(cmd.ErrOrStderr())
}
