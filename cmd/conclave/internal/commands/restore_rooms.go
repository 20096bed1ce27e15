package commands

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/roomfile"
	"conclave/fsm"
)

// newSnapshotRestore makes `snapshot restore`.
func newSnapshotRestore(conn *cli.Connection) *cobra.Command {
	var all, replace bool
	cmd := &cobra.Command{
		Use:   "restore BACKUP [ROOM…]",
		Short: "Restore rooms from a backup into a running cluster",
		Long: `Reopen rooms with the entries that they have in a backup. The whole file is read and
verified before anything changes. A room that has a live session is left unchanged,
unless you pass --replace, which ends that session. Nodes from 0.8.0 first check that
the backup fits. If an app opens the room again first, --replace writes the entries into
that session, whose other keys stay, and warns of settings that differ from the backup's.

Restored: all stores and their entries, including the time left on each TTL; the room's
limits profile, grace and linger; and whether the room is persistent.

Not restored: versions, which restart at 1; the revisions, times and authors of entries;
peers and the entries bound to them; locks; bans, so banned users can join again; and
roles assigned to users in the room. The response counts what was left out.

A restored room stays open for at least an hour, even if nobody uses it. To bootstrap a
whole cluster from a backup, which keeps versions, peers and users, and keeps fencing
tokens increasing, see conclave serve --restore.`,
		Example: `  conclave snapshot restore rooms.backup demo --replace
  conclave snapshot restore rooms.backup --all`,
		Args: cobra.MinimumNArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			rooms := args[1:]
			if all == (len(rooms) > 0) {
				return cli.Usagef("name the rooms, or say --all")
			}
			view, rev, err := readBackup(cmd.Context(), args[0], cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			for _, room := range rooms {
				if view.Session(room) == nil {
					return cli.Usagef("%s does not have the room %q", args[0], room)
				}
			}
			result := restored{Restored: []string{}, Kept: []string{}}
			var sessions []*fsm.Session
			view.Rooms("", "", func(s *fsm.Session) bool {
				if all || slices.Contains(rooms, s.Room) {
					sessions = append(sessions, s)
				}
				return true
			})
			var last roomfile.Outcome
			explain := func(err error) string {
				if len(sessions) == 1 {
					return last.Explain(err)
				}
				untried := len(sessions) - len(result.Restored) - len(result.Kept) - 1
				return fmt.Sprintf("%s; in the order of their names, %d rooms before %s were restored, and %d after it "+
					"were not tried", last.Explain(err), len(result.Restored), last.Room, untried)
			}
			err = runInterruptibly(cmd, explain, func(ctx context.Context) (err error) {
				for i, s := range sessions {
					last, err = roomfile.Fill(ctx, h, restoreRequest(view, s, replace))
					if err != nil {
						return err
					}
					if i == 0 && rev > last.Session.Rev { // any caller can read the cluster's revision from a room
						cli.PrintLine(cmd.ErrOrStderr(), "warning: the backup's revision %d is ahead of the cluster's %d, so "+
							"a system that checks fencing tokens may refuse new lock holders. To keep the tokens increasing, "+
							"bootstrap a new cluster with conclave serve --restore", rev, last.Session.Rev)
					}
					if warning := last.Warning(); warning != "" {
						cli.PrintLine(cmd.ErrOrStderr(), "warning: %s", warning)
					}
					result.add(s, &last)
				}
				return nil
			})
			if err != nil {
				return err
			}
			for _, room := range result.wereLasting {
				warnOfDeletion(cmd, h, room)
			}
			return conn.Print(cmd.OutOrStdout(), result, func(w io.Writer) {
				cli.Row(w, "restored", fmt.Sprintf("%d rooms with %d entries, whose versions begin at 1",
					len(result.Restored), result.Entries))
				if out := result.LeftOut; out != (leftOut{}) {
					cli.Row(w, "left out", fmt.Sprintf("%d peers, %d entries bound to peers, %d barred users",
						out.Peers, out.BoundEntries, out.Barred))
				}
				if len(result.Kept) > 0 {
					cli.Row(w, "kept", fmt.Sprintf("%d rooms that have a session now; --replace replaces them",
						len(result.Kept)))
				}
			})
		}),
	}
	cmd.Flags().BoolVar(&all, "all", false, "restore all rooms of the backup")
	cmd.Flags().BoolVar(&replace, "replace", false, "end a room's current session first")
	return cmd
}

// readBackup reads a backup into memory. It also returns the backup's revision, because the view has a later one.
func readBackup(ctx context.Context, path string, stderr io.Writer) (view *fsm.View, rev uint64, err error) {
	if !backupfile.IsSingle(path) {
		found, err := backupfile.Find(ctx, path, backupfile.WarnOn(stderr))
		if err != nil {
			return nil, 0, err
		}
		path = found.Location
		cli.PrintLine(stderr, "using %s", path)
	}
	secret := make([]byte, 16)
	rand.Read(secret) // never returns an error
	err = backupfile.Read(ctx, path, func(from io.Reader) (err error) {
		var head bytes.Buffer                                // a pipe cannot be opened twice
		info, _ := fsm.BackupHead(io.TeeReader(from, &head)) // ReadBackup reports the error
		rev = info.Rev
		view, err = fsm.ReadBackup(io.MultiReader(&head, from), fsm.Continuation{Wall: time.Now().UnixMilli(), Secret: secret})
		return err
	})
	return view, rev, err
}

// restored are the rooms that were opened again, and those that were left alone.
type restored struct {
	Restored []string `json:"restored"`
	Entries  int      `json:"entries"`
	LeftOut  leftOut  `json:"left_out"`
	Kept     []string `json:"kept"`

	wereLasting []string // before they were replaced
}

// leftOut counts what the backup has of the restored rooms, and does not come back. It has no locks.
type leftOut struct {
	Peers        int `json:"peers"`
	BoundEntries int `json:"bound_entries"`
	Barred       int `json:"barred"`
}

// unusedFor is how long a restored room lasts at least if nobody comes back to it.
const unusedFor = time.Hour

// restoreRequest returns what can be restored of a session.
func restoreRequest(view *fsm.View, s *fsm.Session, replace bool) roomfile.Request {
	file := roomfile.New(s.Profile, s.Lasting, s.Idle)
	for _, store := range s.Stores() {
		s.Entries(store.Store, "", "", func(e *fsm.Entry) bool {
			if e.Bound == "" && e.Expires == 0 {
				file.Set(store.Store, e.Key, e.Value, 0)
			} else if e.Bound == "" {
				file.Set(store.Store, e.Key, e.Value, max(1000, e.Expires-view.Now()))
			}
			return true
		})
	}
	return roomfile.Request{Room: s.Room, File: file, Replace: replace, Backup: &roomfile.Settings{
		Grace: millis(s.Grace), Linger: millis(s.Linger), Idle: max(unusedFor, millis(s.Idle)), Limits: wire.Limits(s.Limits),
	}}
}

// add counts a room that was restored or kept.
func (r *restored) add(s *fsm.Session, done *roomfile.Outcome) {
	if done.Kept {
		r.Kept = append(r.Kept, s.Room)
		return
	}
	if done.Ended != nil && done.Ended.Lasting {
		r.wereLasting = append(r.wereLasting, s.Room)
	}
	r.Restored = append(r.Restored, s.Room)
	r.Entries += done.File.Len()
	r.LeftOut.Peers += s.Counts().Peers
	r.LeftOut.BoundEntries += s.Counts().Keys - done.File.Len()
	s.Barred(func(string) bool { r.LeftOut.Barred++; return true })
}
