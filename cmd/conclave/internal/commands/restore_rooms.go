package commands

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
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
	var all, replace, otherCluster bool
	cmd := &cobra.Command{
		Use:   "restore BACKUP [ROOM…]",
		Short: "Restore rooms from a backup into a running cluster",
		Long: `Reopen rooms with the entries that they have in a backup. The whole file is read and
verified before anything changes. A named room that has a live session is refused, and
--all leaves such rooms unchanged. With --replace, their entries become those of the
backup, and their other keys are deleted. The session goes on, so its peers, locks and
bans stay, and versions keep growing. The command warns of settings that it keeps.
A room in which it would change a locked key is left unchanged. The command names that
lock, goes on with the other rooms, and then fails.

A backup of another cluster is refused, unless this one was restored or recovered from it.

Restored: all stores and their entries, including the time left on each TTL; the room's
limits profile, grace and linger; and whether the room is persistent.

Not restored: versions, which in a new session begin at 1; the revisions, times and
authors of entries; and the backup's peers, bound entries, locks, bans and assigned
roles. The response counts what was left out.

A reopened room stays open for at least an hour, even if nobody uses it. To bootstrap a
whole cluster from a backup, which keeps versions, peers and users, and keeps fencing
tokens increasing, see conclave serve --restore.`,
		Example: `  conclave snapshot restore rooms.backup demo --replace
  conclave snapshot restore rooms.backup --all`,
		Args: cobra.MinimumNArgs(1),
		RunE: changesRooms(conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
			rooms := args[1:]
			if all == (len(rooms) > 0) {
				return cli.Usagef("name the rooms, or say --all")
			}
			view, made, err := readBackup(cmd.Context(), args[0], cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			if !otherCluster {
				if err := checkOrigin(cmd.Context(), h.HTTP, made); err != nil {
					return err
				}
			}
			for _, room := range rooms {
				if view.Session(room) == nil {
					return cli.Usagef("%s does not have the room %q", args[0], room)
				}
				if !replace && lookUp(cmd, h.HTTP, room) != nil {
					return hasSession(room)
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
			var locked []*wire.Error
			explain := func(err error) string {
				if len(sessions) == 1 {
					return last.Explain(err)
				}
				untried := len(sessions) - len(result.Restored) - len(result.Kept) - len(locked) - 1
				return fmt.Sprintf("%s; in the order of their names, %d rooms before %s were restored, and %d after it "+
					"were not tried", last.Explain(err), len(result.Restored), last.Room, untried)
			}
			err = runInterruptibly(cmd, explain, func(ctx context.Context) (err error) {
				for _, s := range sessions {
					req := restoreRequest(view, s, replace)
					req.Guard = h.guard("")
					last, err = roomfile.Fill(ctx, h.HTTP, req)
					if no, ok := errors.AsType[*wire.Error](err); ok && no.Code == wire.Locked && !last.Partial {
						no.Message = last.Explain(err)
						locked = append(locked, no.With("room", s.Room))
						continue
					}
					if err != nil {
						return err
					}
					if last.Kept && !all {
						return hasSession(s.Room)
					}
					if warning := last.Warning(); warning != "" {
						cli.PrintLine(cmd.ErrOrStderr(), "warning: %s", warning)
					}
					result.add(s, &last)
				}
				return nil
			})
			if err != nil || locked != nil {
				return withLocked(cmd, locked, len(result.Restored), err)
			}
			return conn.Print(cmd.OutOrStdout(), result, func(w io.Writer) {
				cli.Row(w, "restored", fmt.Sprintf("%d rooms with %d entries", len(result.Restored), result.Entries))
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
	cmd.Flags().BoolVar(&replace, "replace", false, "overwrite the entries of a room that has a session")
	cmd.Flags().BoolVar(&otherCluster, "other-cluster", false,
		"accept another cluster's backup, although this cluster's fencing tokens may be lower than that one's")
	return cmd
}

// withLocked reports the rooms that a lock has kept from being restored. It returns err, or else the last of those.
func withLocked(cmd *cobra.Command, locked []*wire.Error, restored int, err error) error {
	if err == nil {
		last := locked[len(locked)-1]
		if restored > 0 {
			last.Message += fmt.Sprintf("; other rooms restored: %d", restored)
		}
		locked, err = locked[:len(locked)-1], last
	}
	asJSON, _ := cmd.Flags().GetBool("json")
	for _, no := range locked {
		report(cmd.ErrOrStderr(), no, asJSON)
	}
	return err
}

func hasSession(room string) error {
	return wire.Errorf(wire.Conflict,
		"%s has a live session, so it was not restored; --replace overwrites its entries", room)
}

// checkOrigin refuses the backup of an unrelated cluster. Systems that have seen that cluster's fencing tokens would
// refuse this one's holders, or accept a stale one.
func checkOrigin(ctx context.Context, h *client.HTTP, cluster string) error {
	info, err := h.Info(ctx)
	if err != nil || info.Cluster == cluster || slices.Contains(info.Former, cluster) {
		return err
	}
	return cli.Usagef("the backup is of the cluster %s, and this is %s, whose fencing tokens may be lower. To keep them "+
		"increasing, bootstrap a new cluster with conclave serve --restore. If nothing outside of Conclave checks them, "+
		"add --other-cluster", cluster, info.Cluster)
}

// readBackup reads a backup into memory. It also returns the backup's cluster, which the view lacks.
func readBackup(ctx context.Context, path string, stderr io.Writer) (view *fsm.View, cluster string, err error) {
	if !backupfile.IsSingle(path) {
		found, err := backupfile.Find(ctx, path, backupfile.WarnOn(stderr))
		if err != nil {
			return nil, "", err
		}
		path = found.Location
		cli.PrintLine(stderr, "using %s", path)
	}
	secret := make([]byte, 16)
	rand.Read(secret) // never returns an error
	err = backupfile.Read(ctx, path, func(from io.Reader) (err error) {
		var head bytes.Buffer                                // a pipe cannot be opened twice
		info, _ := fsm.BackupHead(io.TeeReader(from, &head)) // ReadBackup reports the error
		cluster = info.Cluster
		view, err = fsm.ReadBackup(io.MultiReader(&head, from), fsm.Continuation{Wall: time.Now().UnixMilli(), Secret: secret})
		return err
	})
	return view, cluster, err
}

// restored are the rooms that were opened again, and those that were left alone.
type restored struct {
	Restored []string `json:"restored"`
	Entries  int      `json:"entries"`
	LeftOut  leftOut  `json:"left_out"`
	Kept     []string `json:"kept"`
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
	file := roomfile.New(s.Profile, s.Lasting, view.Silence(s))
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
	r.Restored = append(r.Restored, s.Room)
	r.Entries += done.File.Len()
	r.LeftOut.Peers += s.Counts().Peers
	r.LeftOut.BoundEntries += s.Counts().Keys - done.File.Len()
	s.Barred(func(string) bool { r.LeftOut.Barred++; return true })
}
