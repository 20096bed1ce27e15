// Package roomfile has the file format of `room export`, and fills a room from such a file or from a backup, for
// `room import` and `snapshot restore`.
//
// Apps may use the room meanwhile. So every request after the first names its session, and no entry is written again
// after an app has changed it. The package prints nothing, and starts no goroutines.
package roomfile

import (
	"context"
	"errors"
	"slices"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// Request says what to fill a room with. It is a restore if it has Backup, and otherwise an import.
type Request struct {
	Room    string
	File    *File
	Prune   bool // an import deletes the keys that File lacks
	Backup  *Settings
	Replace bool // a restore overwrites the entries of a live session, and deletes its other keys

	NeedsSession bool          // an import opens none
	Idle         time.Duration // of a temporary session that an import opens; 0 is the servers' default
	Guard        Guard         // of the transactions; all other changes have only the fences of the client
}

// Settings are those of a backup's session that a File does not have.
type Settings struct {
	Grace, Linger, Idle time.Duration
	Limits              wire.Limits
}

// filler is one call of Fill.
type filler struct {
	Outcome
	h    *client.HTTP
	size roomSize // of the room, once it is filled
}

// Fill writes the entries of a request into its room. Without an error, and unless the room was Kept, each entry was
// written once or had its value already, whoever has opened the session. A failure leaves this behind:
//
//   - A refusal that a check foresees, or that of the first write, changes no entry. A room that an import has
//     opened stays, because others may write to it at any moment.
//   - If a limit or a missing right stops an import later, its writes are Undone, unless others have written since.
//     If the undo fails, the former entries are in the RescueFile.
//   - If a lock, a signal, an outage or the end of the session stops an import, it is Partial. A repeat finishes it.
//   - A restore is never undone. Once it may have changed the room it is Partial, and the RescueFile has the entries
//     that it was to replace. If keys are locked after its check, and stay so, it writes all others first.
//
// A room that has become persistent stays so.
func Fill(ctx context.Context, h *client.HTTP, req Request) (Outcome, error) {
	f := &filler{Outcome: Outcome{Request: req}, h: h, size: newRoomSize(req.File.Stores)}
	err := f.fill(ctx)
	if err != nil && f.Backup == nil {
		f.advise(ctx, err)
	}
	f.Keys = f.size.keys
	return f.Outcome, err
}

func (f *filler) fill(ctx context.Context) (err error) {
	if f.Backup == nil {
		if err := f.File.Check(); err != nil {
			return err
		}
	}
	f.Session, err = f.h.Room(ctx, f.Room)
	switch {
	case errors.Is(err, client.ErrNoSession) && !f.NeedsSession:
		return f.openAndWrite(ctx)
	case err != nil:
		return err
	case f.Backup == nil:
		return f.write(ctx, f.File)
	case f.Replace:
		return f.replace(ctx)
	}
	f.Kept = true
	return nil
}

// openAndWrite fills a room that had no session a moment ago.
func (f *filler) openAndWrite(ctx context.Context) (err error) {
	content, rest := f.split()
	// `lasting` also applies to a rival's session. So if that must stay as it is, the new one becomes persistent in a
	// second request. Content that needs the limits of a persistent room follows after that.
	keeps := f.Backup != nil && !f.Replace
	lasting := f.File.Lasting && !keeps
	f.Session, f.Opened, err = f.h.EnsureRoom(ctx, f.Room, append(f.settings(lasting), content...)...)
	if f.File.Lasting && keeps && isOverProfile(err) {
		rest = f.File
		f.Session, f.Opened, err = f.h.EnsureRoom(ctx, f.Room, f.settings(false)...)
	}
	f.Partial = f.Backup != nil || client.MayHaveApplied(err)
	switch {
	case err != nil:
		return err
	case !f.Opened: // the servers have ignored the content
		f.Kept, f.MadeLasting, rest = keeps, lasting && f.Backup == nil, f.File
	case f.Session.StartedAt == "":
		return wire.Errorf(wire.SessionEnded, "somebody has ended the room's new session")
	}
	if f.Kept {
		return nil
	}
	f.Written = f.File.Len() - rest.Len()
	return f.write(ctx, rest)
}

// write gives the live session those entries that did not come with it.
func (f *filler) write(ctx context.Context, rest *File) (err error) {
	var present entries
	if !f.Opened { // whatever else a new session has is newer than the file
		present, err = f.allEntries(ctx)
		if err != nil {
			return err
		}
	}
	if f.Backup != nil {
		return f.restore(ctx, rest, present)
	}
	if f.Opened && rest.Len() == 0 {
		return nil
	}
	return f.importFile(ctx, present)
}

// split returns the content that opens the room, and the other entries. An import sends all or none,
// because only the open room can tell whether a larger file fits.
func (f *filler) split() (content []client.OpenOption, rest *File) {
	first, rest, size := map[string]map[string]any{}, New("", false, 0), 0
	for store, key := range f.File.keys() {
		value, ttlMs := f.File.Stores[store][key], f.File.TTLMs[store][key]
		more := openingEntryBytes + len(key) + len(value)
		switch {
		case size+more < requestBytes && ttlMs == 0 && !isDeep(value):
			size += more
			setIn(first, store, key, any(value))
		case f.Backup == nil:
			return nil, f.File
		default:
			rest.Set(store, key, value, ttlMs)
		}
	}
	for store, values := range first {
		content = append(content, client.Content(store, values))
	}
	return content, rest
}

// settings returns the options that open the session.
func (f *filler) settings(lasting bool) []client.OpenOption {
	opts := append(f.lifetime(lasting), client.Profile(f.File.Profile))
	if f.Backup != nil {
		opts = append(opts, client.Grace(f.Backup.Grace))
	}
	return opts
}

// lifetime returns the options that say when the session ends.
func (f *filler) lifetime(lasting bool) []client.OpenOption {
	switch {
	case lasting && (f.File.SilenceMs != 0 || f.Backup != nil):
		return []client.OpenOption{client.LastingFor(millis(f.File.SilenceMs))}
	case lasting:
		return []client.OpenOption{client.Lasting()}
	case f.Backup == nil:
		return []client.OpenOption{client.IdleTimeout(f.Idle)}
	case f.File.Lasting: // it must outlive a short visit until it is persistent
		return []client.OpenOption{client.Linger(time.Minute), client.IdleTimeout(time.Hour)}
	}
	return []client.OpenOption{client.Linger(f.Backup.Linger), client.IdleTimeout(f.Backup.Idle)}
}

// change sets options of the session that is being filled.
func (f *filler) change(ctx context.Context, opts ...client.OpenOption) error {
	changed, err := f.h.OpenRoom(ctx, f.Room, append(opts, client.OnlySession(f.Session.Session))...)
	if err == nil {
		f.Session = changed
	}
	return err
}

// entries are those of a room, by store and key.
type entries = map[string]map[string]client.Entry

func (f *filler) allEntries(ctx context.Context) (entries, error) {
	stores, err := f.h.Stores(ctx, f.Room)
	all := entries{}
	for _, s := range stores {
		keys, err := f.entriesIn(ctx, s.Store)
		if err != nil {
			return nil, err
		}
		if len(keys) > 0 {
			all[s.Store] = keys
		}
	}
	return all, err
}

func (f *filler) entriesIn(ctx context.Context, store string) (map[string]client.Entry, error) {
	keys, session := map[string]client.Entry{}, client.InSession(f.Session.Session)
	for e, err := range f.h.AllEntries(ctx, f.Room, client.InStore(store), session) {
		switch {
		case errors.Is(err, client.ErrNotFound): // an app has deleted the store's last key
			clear(keys)
		case err != nil:
			return nil, err
		default:
			keys[e.Key] = e
		}
	}
	return keys, nil
}

// checkLocks refuses a plan that changes a locked key.
func (f *filler) checkLocks(ctx context.Context, p *plan) error {
	held, err := f.heldLocks(ctx)
	for _, c := range changesOf(slices.Concat(p.writes, p.prunes)) {
		if l := held[entryName{c.Store, c.Key}]; l != nil {
			return wire.Errorf(wire.Locked, "the key is locked; see conclave locks %s", cli.ShellWords(f.Room)).
				With("store", l.Store).With("key", l.Key).With("owner", l.Holders[0].Owner).With("fence", l.Holders[0].Fence)
		}
	}
	return err
}

// heldLocks returns the locks that have a holder.
func (f *filler) heldLocks(ctx context.Context) (map[entryName]*client.LockInfo, error) {
	locks, err := f.h.Locks(ctx, f.Room)
	held := map[entryName]*client.LockInfo{}
	for _, l := range locks {
		if len(l.Holders) > 0 {
			held[entryName{l.Store, l.Key}] = &l
		}
	}
	return held, err
}

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
