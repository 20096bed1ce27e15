package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/cli"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/fsm"
)

// newRoomImport makes `room import`.
func newRoomImport(conn *cli.Connection) *cobra.Command {
	var lasting, prune bool
	cmd := &cobra.Command{
		Use:   "import ROOM FILE",
		Short: "Write the entries from room export into a room",
		Long: `Write the entries of FILE into a room, and open the room if it has no session. If FILE is -,
it is read from standard input. Only "stores" is required:

  {"lasting": true, "stores": {"default": {"checkout": true}}, "ttl_ms": {"default": {"checkout": 60000}}}

Keys that already have their value are not written, so a repeated import wakes no watcher.
TTLs count from the import. Up to about 1 MiB of changes, with up to 100 TTLs, reach a live
room in one transaction. A larger import checks limits, quotas and locks first, and undoes
its writes if it is refused later. If it is interrupted, repeat it. Imports that may overlap
need conclave lock.`,
		Example: `  conclave room import flags flags.json --lasting --prune`,
		Args:    cobra.ExactArgs(2),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			file, err := readRoomFile(args[1], cmd.InOrStdin())
			if err != nil {
				return cli.Usagef("%s: %w", args[1], err)
			}
			file.Lasting = file.Lasting || lasting
			var room *client.RoomInfo
			var done imported
			err = runInterruptibly(cmd, func(ctx context.Context) (err error) {
				room, done, err = importRoom(ctx, h, args[0], file, prune)
				return err
			})
			if err != nil {
				return err
			}
			if prune && isAttended(cmd) {
				if now := lookUp(cmd, h, args[0]); now != nil && now.Counts.Keys > done.keys {
					cli.PrintLine(cmd.ErrOrStderr(), "warning: somebody else has added keys during the import")
				}
			}
			if file.Profile != "" && file.Profile != room.Profile {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: the room keeps the profile %s (not %s)%s",
					room.Profile, file.Profile, howToRaise(file.Profile))
			}
			if room.Lasting && file.SilenceMs != 0 && file.SilenceMs != room.SilenceMs && isAttended(cmd) {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: the room keeps its silence; room open --silence changes it")
			}
			if !room.Lasting {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: the room is temporary; add --lasting to keep its entries")
			} else if file.Lasting {
				warnOfDeletion(cmd, h, args[0])
			}
			return conn.Print(cmd.OutOrStdout(), done, func(w io.Writer) {
				cli.Row(w, "entries", done.Entries)
				cli.Row(w, "deleted", done.Deleted)
			})
		}),
	}
	lastingFlag(cmd, &lasting)
	cmd.Flags().BoolVar(&prune, "prune", false, "delete the keys that FILE lacks, except those that are bound to peers")
	conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}

// imported counts the entries of the file, and the other keys that --prune has deleted.
type imported struct {
	Entries int `json:"entries"`
	Deleted int `json:"deleted"`
	keys    int // that the room should have now
}

// importRoom writes what differs from the file. It refuses a file that the room cannot hold before it changes an entry.
func importRoom(
	ctx context.Context, h *client.HTTP, name string, file *roomFile, prune bool,
) (room *client.RoomInfo, done imported, err error) {
	if err := file.check(); err != nil {
		return nil, done, err
	}
	room, err = h.Room(ctx, name)
	if errors.Is(err, client.ErrNoSession) {
		return file.intoNewRoom(ctx, h, name, prune)
	}
	if err != nil {
		return nil, done, err
	}
	return file.into(ctx, h, room, prune)
}

// intoNewRoom opens a room with a small file atomically. For a larger one only the open room can tell its limits, so it
// is opened empty, and ended again if the file is refused.
func (f *roomFile) intoNewRoom(
	ctx context.Context, h *client.HTTP, name string, prune bool,
) (room *client.RoomInfo, done imported, err error) {
	opts := append(f.lifetime(), client.Profile(f.Profile))
	content := f.content()
	opened, isNew, err := h.EnsureRoom(ctx, name, append(opts, content...)...)
	if isNew && content != nil {
		return opened, imported{Entries: opened.Counts.Keys, keys: opened.Counts.Keys}, nil
	}
	if err == nil {
		room, done, err = f.into(ctx, h, opened, prune)
	}
	if isNew && exitcode.Of(err) == cli.ExitRefused {
		if now, _ := h.Room(ctx, name); now != nil && now.Counts.Keys+now.Counts.Locks+now.Counts.Peers == 0 {
			if h.EndRoom(ctx, name, client.InSession(opened.Session)) != nil {
				err = withNote(err, "; the new room stays empty until a backend runs: conclave room end "+shellWords(name))
			}
		}
	}
	refusal, ok := errors.AsType[*wire.Error](err)
	if ok && refusal.Code == wire.LimitExceeded && refusal.Details["reason"] == nil { // a quota has a reason
		refusal.Message, _, _ = strings.Cut(refusal.Message, ";") // that advice is for a live room
		const remedy = "; unless the policy names a profile, a backend can add "
		if f.Profile == "" && newRoomSize(f.Stores).fitsLarge(f.Lasting) {
			refusal.Message += remedy + `"profile": "large" to the file`
		} else if !f.Lasting && newRoomSize(f.Stores).fitsLarge(true) {
			refusal.Message += remedy + "--lasting"
		}
	}
	return room, done, err
}

// into imports the file into a live session.
func (f *roomFile) into(
	ctx context.Context, h *client.HTTP, room *client.RoomInfo, prune bool,
) (_ *client.RoomInfo, done imported, _ error) {
	present, err := allEntries(ctx, h, room)
	if err != nil {
		return nil, done, err
	}
	plan := &importPlan{present: present}
	after, done := f.plan(plan, prune)
	if len(plan.steps) > 1 && prune {
		plan = &importPlan{present: present, prunesLast: true}
		f.plan(plan, prune)
	}
	size, persists := newRoomSize(after), f.Lasting && !room.Lasting
	if persists || len(plan.steps) > 1 {
		if err := plan.check(ctx, h, room, size, persists); err != nil {
			return nil, done, err
		}
	}
	// A room cannot become temporary again. So it becomes persistent last, unless the file needs the higher limits.
	final, early := room, persists && size.exceeds(room.Limits) != nil
	if early {
		final, err = h.OpenRoom(ctx, room.Room, f.lifetime()...)
		if err != nil {
			return nil, done, err
		}
	}
	err = plan.run(ctx, h, room)
	if err == nil && persists && !early {
		final, err = h.OpenRoom(ctx, room.Room, f.lifetime()...)
	}
	if err == nil && final.Session != room.Session {
		err = wire.Errorf(wire.SessionEnded, "the room's session has ended during the import")
	}
	if err != nil && early {
		err = withNote(err, "; the room is now persistent")
	}
	switch {
	case isFinal(err) && len(plan.ran) > 0:
		err = withNote(err, f.takeBack(ctx, h, room, plan))
	case err != nil && (len(plan.ran) > 0 || client.MayHaveApplied(err)):
		err = withNote(err, fmt.Sprintf("; the import has written at least %d keys and deleted at least %d: "+
			"repeat it to finish", plan.written, plan.deleted))
	}
	done.Deleted, done.keys = plan.deleted, size.keys
	return final, done, err
}

func allEntries(ctx context.Context, h *client.HTTP, room *client.RoomInfo) (map[string]map[string]client.Entry, error) {
	stores, err := h.Stores(ctx, room.Room)
	entries := map[string]map[string]client.Entry{}
	for _, s := range stores {
		for e, err := range h.AllEntries(ctx, room.Room, client.InStore(s.Store), client.InSession(room.Session)) {
			if err != nil {
				return nil, err
			}
			setIn(entries, s.Store, e.Key, e)
		}
	}
	return entries, err
}

// plan fills an empty plan, and returns the room's content after the import. Changes that free space come first, so that
// the room exceeds no limit on the way.
func (f *roomFile) plan(plan *importPlan, prune bool) (after map[string]map[string]json.RawMessage, done imported) {
	present, after := plan.present, map[string]map[string]json.RawMessage{}
	for store, entries := range present {
		for key, e := range entries {
			if prune && e.BoundTo == "" && f.Stores[store][key] == nil {
				plan.merge(store, key, nil)
			} else {
				setIn(after, store, key, e.Value)
			}
		}
	}
	if plan.prunesLast {
		plan.pruning = len(plan.steps)
	}
	var growing []entryName
	for store, key := range f.keys() {
		value := compactJSON(f.Stores[store][key])
		setIn(after, store, key, value)
		done.Entries++
		if len(value) > len(present[store][key].Value) {
			growing = append(growing, entryName{store, key})
		} else {
			plan.write(store, key, value, f.TTLMs[store][key])
		}
	}
	plan.keepOrder()
	for _, name := range growing {
		store, key := name.store, name.key
		plan.write(store, key, after[store][key], f.TTLMs[store][key])
	}
	return after, done
}

// lifetime always has content, which makes the request an import for the servers: a persistent room then has no default
// inactivity timeout.
func (f *roomFile) lifetime() []client.OpenOption {
	opts := []client.OpenOption{client.Content(fsm.DefaultStore, map[string]any{})}
	switch {
	case f.Lasting && f.SilenceMs != 0:
		return append(opts, client.LastingFor(millis(f.SilenceMs)))
	case f.Lasting:
		return append(opts, client.Lasting())
	}
	return opts
}

// content returns nothing unless one request can open a room with the whole file.
func (f *roomFile) content() (opts []client.OpenOption) {
	stores, size := map[string]map[string]any{}, 0
	for store, key := range f.keys() {
		value := f.Stores[store][key]
		size += openingEntryBytes + len(key) + len(value)
		if size >= openingBytes || f.TTLMs[store][key] != 0 || isDeep(value) {
			return nil
		}
		setIn(stores, store, key, any(value))
	}
	for store, entries := range stores {
		opts = append(opts, client.Content(store, entries))
	}
	return opts
}

func compactJSON(value json.RawMessage) []byte {
	var b bytes.Buffer
	_ = json.Compact(&b, value) // it was decoded from JSON
	return b.Bytes()
}
