package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/cli"
	"conclave/cmd/conclave/internal/backupfile"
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
the backup fits.

Restored: all stores and their entries, including the time left on each TTL; the room's
limits profile, grace and linger; and whether the room is persistent.

Not restored: versions, which restart at 1; the revisions, times and authors of entries;
peers and the entries bound to them; locks; bans, so banned users can join again; and
roles assigned to users in the room. The response counts what was left out.

A restored room stays open for at least an hour, even if nobody uses it. To bootstrap a
whole cluster from a backup, which keeps versions, peers and users, see conclave serve
--restore.`,
		Example: `  conclave snapshot restore rooms.backup demo --replace
  conclave snapshot restore rooms.backup --all`,
		Args: cobra.MinimumNArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			rooms := args[1:]
			if all == (len(rooms) > 0) {
				return cli.Usagef("name the rooms, or say --all")
			}
			view, err := readBackup(cmd.Context(), args[0], cmd.ErrOrStderr())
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
			err = runInterruptibly(cmd, func(ctx context.Context) error {
				for i, s := range sessions {
					err := result.restore(ctx, h, view, s, replace)
					if err != nil && len(sessions) > 1 {
						err = withNote(err, fmt.Sprintf("; in the order of their names, %d rooms before %s were "+
							"restored, and %d after it were not tried", len(result.Restored), s.Room, len(sessions)-i-1))
					}
					if err != nil {
						return err
					}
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

// readBackup reads a backup into memory.
func readBackup(ctx context.Context, path string, stderr io.Writer) (view *fsm.View, err error) {
	if !backupfile.IsSingle(path) {
		found, err := backupfile.Find(ctx, path, backupfile.WarnOn(stderr))
		if err != nil {
			return nil, err
		}
		path = found.Location
		cli.PrintLine(stderr, "using %s", path)
	}
	secret := make([]byte, 16)
	rand.Read(secret) // never returns an error
	err = backupfile.Read(ctx, path, func(from io.Reader) (err error) {
		view, err = fsm.ReadBackup(from, fsm.Continuation{Wall: time.Now().UnixMilli(), Secret: secret})
		return err
	})
	return view, err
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

// openingBytes is how much content a room is opened with, in one step. The rest follows in transactions.
const openingBytes = 1 << 20

// openingEntryBytes bounds what each of those entries takes in the log besides its key and value.
const openingEntryBytes = 256

// restore brings back a session, unless its room has a live one that should stay.
func (r *restored) restore(ctx context.Context, h *client.HTTP, view *fsm.View, s *fsm.Session, replace bool) error {
	present, err := h.Room(ctx, s.Room)
	switch {
	case errors.Is(err, client.ErrNoSession):
		return r.reopen(ctx, h, view, s, replace)
	case err != nil:
		return err
	case !replace:
		r.Kept = append(r.Kept, s.Room)
		return nil
	}
	if err := checkReplacement(ctx, h, s); err != nil {
		return err
	}
	if present.Lasting {
		r.wereLasting = append(r.wereLasting, s.Room)
	}
	return replaceRoom(ctx, h, present, func() error { return r.reopen(ctx, h, view, s, true) })
}

// reopen opens a room with the entries of a session.
func (r *restored) reopen(ctx context.Context, h *client.HTTP, view *fsm.View, s *fsm.Session, replace bool) error {
	var rest importPlan
	out := leftOut{Peers: s.Counts().Peers}
	s.Barred(func(string) bool { out.Barred++; return true })
	first, bytes := map[string]map[string]any{}, 0
	for _, store := range s.Stores() {
		first[store.Store] = map[string]any{}
		s.Entries(store.Store, "", "", func(e *fsm.Entry) bool {
			switch {
			case e.Bound != "":
				out.BoundEntries++
			case e.Expires == 0 && bytes+len(e.Value) < openingBytes && !isDeep(e.Value):
				bytes += openingEntryBytes + len(e.Key) + len(e.Value)
				first[store.Store][e.Key] = json.RawMessage(e.Value)
			case e.Expires == 0:
				rest.write(store.Store, e.Key, e.Value, 0)
			default:
				rest.write(store.Store, e.Key, e.Value, max(1000, e.Expires-view.Now()))
			}
			return true
		})
	}
	opts := settingsOfSession(s)
	for store, entries := range first {
		opts = append(opts, client.Content(store, entries))
	}
	opened, isNew, err := h.EnsureRoom(ctx, s.Room, opts...)
	if err == nil && !isNew { // somebody else was first, so the content was ignored
		if !replace {
			r.Kept = append(r.Kept, s.Room)
			return nil
		}
		for store, entries := range first {
			for key, value := range entries {
				rest.write(store, key, value.(json.RawMessage), 0)
			}
		}
		if opened.Profile != s.Profile {
			_, err = h.OpenRoom(ctx, s.Room, client.OnlySession(opened.Session), client.Profile(s.Profile), client.RaiseLimits())
		}
	}
	if err == nil {
		err = rest.run(ctx, h, opened)
	}
	if err != nil {
		return withNote(err, fmt.Sprintf("; %s is missing or incomplete. Remove the cause, and run: "+
			"conclave snapshot restore BACKUP %s --replace", s.Room, shellWords(s.Room)))
	}
	r.Restored = append(r.Restored, s.Room)
	r.Entries += s.Counts().Keys - out.BoundEntries
	r.LeftOut.Peers += out.Peers
	r.LeftOut.BoundEntries += out.BoundEntries
	r.LeftOut.Barred += out.Barred
	return nil
}

// settingsOfSession returns the options that open a session like s.
func settingsOfSession(s *fsm.Session) []client.OpenOption {
	opts := []client.OpenOption{client.Profile(s.Profile), client.Grace(millis(s.Grace))}
	if s.Lasting {
		return append(opts, client.LastingFor(millis(s.Idle)))
	}
	return append(opts, client.Linger(millis(s.Linger)), client.IdleTimeout(max(unusedFor, millis(s.Idle))))
}
