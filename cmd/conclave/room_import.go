package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"conclave/access/usertext"
	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/cli"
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
room in one transaction. If a larger import is interrupted, repeat it.`,
		Example: `  conclave room import flags flags.json --lasting --prune`,
		Args:    cobra.ExactArgs(2),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			file, err := readRoomFile(args[1], cmd.InOrStdin())
			if err != nil {
				return cli.Usagef("%s: %w", args[1], err)
			}
			file.Lasting = file.Lasting || lasting
			room, done, err := importRoom(cmd.Context(), h, args[0], file, prune)
			if err != nil {
				return err
			}
			if file.Profile != "" && file.Profile != room.Profile {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: the room keeps the profile %s (not %s)%s",
					room.Profile, file.Profile, howToRaise(file.Profile))
			}
			if !room.Lasting {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: the room is temporary; add --lasting to keep its entries")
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

func readRoomFile(path string, stdin io.Reader) (*roomFile, error) {
	read := func() ([]byte, error) { return usertext.ReadFile(path) }
	if path == "-" {
		read = func() ([]byte, error) { return usertext.Read(stdin) }
	}
	text, err := read()
	if err != nil {
		return nil, err
	}
	const want = `want JSON like {"stores": {"default": {"key": "value"}}}`
	if wrong, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
		return nil, fmt.Errorf("line %d: %w; %s", 1+bytes.Count(text[:wrong.Offset], []byte("\n")), wrong, want)
	}
	var file roomFile
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	if err := strict.Decode(&file); err != nil {
		return nil, fmt.Errorf("%w; %s", err, want)
	}
	if file.Stores == nil {
		return nil, errors.New(want)
	}
	for store, ttls := range file.TTLMs {
		for key, ms := range ttls {
			if file.Stores[store][key] == nil || ms < 1 {
				return nil, fmt.Errorf(`ttl_ms of %q in %q: want at least 1, for a key that "stores" has`, key, store)
			}
		}
	}
	return &file, nil
}

// imported counts the entries of the file, and the other keys that --prune has deleted.
type imported struct {
	Entries int `json:"entries"`
	Deleted int `json:"deleted"`
}

// importRoom opens a new room with as much as one request holds, and then writes what still differs from the file.
func importRoom(
	ctx context.Context, h *client.HTTP, name string, file *roomFile, prune bool,
) (room *client.RoomInfo, done imported, err error) {
	if room, err = file.open(ctx, h, name); err != nil {
		return nil, done, err
	}
	stores, err := h.Stores(ctx, name)
	if err != nil {
		return nil, done, err
	}
	plan, after := importPlan{present: map[string]map[string]client.Entry{}}, map[string]map[string]json.RawMessage{}
	for _, s := range stores {
		for e, err := range h.AllEntries(ctx, name, client.InStore(s.Store), client.InSession(room.Session)) {
			if err != nil {
				return nil, done, err
			}
			switch {
			case file.Stores[s.Store][e.Key] != nil:
				setIn(plan.present, s.Store, e.Key, e)
			case prune && e.BoundTo == "":
				plan.merge(s.Store, e.Key, nil)
				done.Deleted++
			default:
				setIn(after, s.Store, e.Key, e.Value)
			}
		}
	}
	for store, key := range file.keys() {
		plan.write(store, key, file.Stores[store][key], file.TTLMs[store][key])
		setIn(after, store, key, file.Stores[store][key])
		done.Entries++
	}
	if len(plan.steps) > 1 { // the servers would refuse only the step that exceeds a limit
		if err := checkFits(after, room.Limits); err != nil {
			return nil, done, err
		}
	}
	return room, done, plan.run(ctx, h, room)
}

// keys yields the stores and keys of the file in order.
func (f *roomFile) keys() iter.Seq2[string, string] {
	return func(yield func(store, key string) bool) {
		for _, store := range slices.Sorted(maps.Keys(f.Stores)) {
			for _, key := range slices.Sorted(maps.Keys(f.Stores[store])) {
				if !yield(store, key) {
					return
				}
			}
		}
	}
}

// open returns the room's session, which it opens if there is none.
func (f *roomFile) open(ctx context.Context, h *client.HTTP, name string) (*client.RoomInfo, error) {
	switch live, err := h.Room(ctx, name); {
	case errors.Is(err, client.ErrNoSession):
	case err != nil:
		return nil, err
	case live.Lasting || !f.Lasting:
		return live, nil
	default: // without content, which the servers would hold against the limits of a new session
		return h.OpenRoom(ctx, name, (&roomFile{Lasting: true}).opening()...)
	}
	room, err := h.OpenRoom(ctx, name, f.opening()...)
	if refusal, ok := errors.AsType[*wire.Error](err); ok && refusal.Code == wire.LimitExceeded && f.Profile == "" {
		problem, _, _ := strings.Cut(refusal.Message, ";") // the servers' advice is for a live room
		refusal.Message = problem + `; for higher limits, add "profile": "large" to the file`
	}
	return room, err
}

// opening returns the options of a new session. They always have content, which makes the request an import for the
// servers: a persistent room then has no inactivity timeout.
func (f *roomFile) opening() []client.OpenOption {
	first, size := map[string]map[string]any{fsm.DefaultStore: {}}, 0
	for store, key := range f.keys() {
		value := f.Stores[store][key]
		if more := openingEntryBytes + len(key) + len(value); f.TTLMs[store][key] == 0 && size+more < openingBytes {
			setIn(first, store, key, any(value))
			size += more
		}
	}
	opts := []client.OpenOption{client.Profile(f.Profile)}
	for store, entries := range first {
		opts = append(opts, client.Content(store, entries))
	}
	if f.Lasting {
		opts = append(opts, client.Lasting())
	}
	return opts
}

// checkFits refuses content that a room cannot hold.
func checkFits(stores map[string]map[string]json.RawMessage, limits wire.Limits) error {
	var keys, largest, total int
	for _, entries := range stores {
		keys = max(keys, len(entries))
		for key, value := range entries {
			size := len(compactJSON(value))
			largest, total = max(largest, size), total+len(key)+size
		}
	}
	for _, l := range []struct {
		name         string
		actual, most int
	}{
		{"stores", len(stores), limits.Stores},
		{"keys_per_store", keys, limits.KeysPerStore},
		{"value_bytes", largest, limits.ValueBytes},
		{"session_bytes", total, limits.SessionBytes},
	} {
		if l.actual > l.most {
			return wire.Errorf(wire.LimitExceeded, "over the limit %s: %d is more than %d%s", l.name, l.actual, l.most,
				howToRaise("large")).With("limit", l.name).With("max", l.most).With("actual", l.actual)
		}
	}
	return nil
}

func compactJSON(value json.RawMessage) []byte {
	var b bytes.Buffer
	_ = json.Compact(&b, value) // it was decoded from JSON
	return b.Bytes()
}
