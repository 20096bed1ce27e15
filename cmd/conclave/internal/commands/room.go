package commands

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/roomfile"
)

// newRoom makes `conclave room`.
func newRoom() *cobra.Command {
	var conn cli.Connection
	cmd := &cobra.Command{
		Use:     "room",
		Short:   "Open, show, list, export, import and end rooms",
		Example: `  conclave room show demo`,
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return cli.Usagef("want one of open, show, list, export, import, end, ended, find, refusals")
		},
	}
	conn.Flags(cmd)
	cmd.AddCommand(newRoomOpen(&conn), newRoomShow(&conn), newRoomList(&conn), newRoomEnd(&conn),
		newRoomExport(&conn), newRoomImport(&conn), newRoomEnded(&conn), newRoomFind(&conn), newRoomRefusals(&conn))
	return cmd
}

// newRoomOpen makes `room open`.
func newRoomOpen(conn *cli.Connection) *cobra.Command {
	var (
		profile, stores, silence string
		lasting, raise           bool
		idle, grace, linger      time.Duration
	)
	cmd := &cobra.Command{
		Use:   "open ROOM",
		Short: "Open a session before the first peer joins",
		Long: `Atomically open a session with the initial content of its stores. The session ends after
it has had no peers, locks or writes for --idle. If the room already has a session, that
session is shown and left unchanged.

--lasting makes the room persistent: the session survives its last peer, until somebody
ends it, or it has been inactive for --silence if you set that. This also works on a live
session.

--raise gives a live session the limits of --profile, even while peers are connected. It is
refused if a limit would shrink, or if the room's policy names another profile.`,
		Example: `  conclave room open demo --stores '{"default":{"stage":null},"polls":{"1":{"q":"Pizza?"}}}'`,
		Args:    cobra.ExactArgs(1),
		RunE: changesRooms(conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
			opts := []client.OpenOption{client.Profile(profile), client.IdleTimeout(idle)}
			// 0 is a valid value of these two, so it counts whether the flag was given.
			if cmd.Flags().Changed("grace") {
				opts = append(opts, client.Grace(grace))
			}
			if cmd.Flags().Changed("linger") {
				opts = append(opts, client.Linger(linger))
			}
			if lasting {
				opts = append(opts, client.Lasting())
			}
			if raise && profile == "" {
				return cli.Usagef("--raise needs --profile")
			}
			if raise {
				opts = append(opts, client.RaiseLimits())
			}
			if cmd.Flags().Changed("silence") {
				d, err := cli.ParseSilence(silence)
				if err != nil {
					return cli.Usagef("--silence: %w", err)
				}
				opts = append(opts, client.LastingFor(max(0, d)))
			}
			if stores != "" {
				content, err := Argument(stores, false, cmd.InOrStdin())
				if err != nil {
					return err
				}
				first, err := decodeStores(content)
				if err != nil {
					return err
				}
				for store, data := range first {
					opts = append(opts, client.Content(store, data))
				}
			}
			room, err := openRoom(cmd, h.HTTP, args[0], opts)
			if err != nil {
				return err
			}
			if !conn.AsJSON && deletion(room) != "" { // the response lacks the date
				room.EndsAt = cmp.Or(lookUp(cmd, h.HTTP, args[0]), room).EndsAt
			}
			return conn.Print(cmd.OutOrStdout(), room, func(w io.Writer) { printRoom(w, room) })
		}),
	}
	f := cmd.Flags()
	f.StringVar(&profile, "profile", "", "`name` of the limits profile; default: the server's --profile")
	f.BoolVar(&raise, "raise", false, "raise the limits of a live session to those of --profile")
	f.DurationVar(&idle, "idle", 0, "end the session when it is unused for this long; 0: the server's default")
	f.DurationVar(&grace, "grace", 0, "how long a disconnected peer has to reconnect; default: the profile's")
	f.DurationVar(&linger, "linger", 0,
		"how long the session lasts after its last peer has left; default: the profile's")
	f.BoolVar(&lasting, "lasting", false, "make the room persistent: keep the session after its last peer has left")
	f.StringVar(&silence, "silence", "",
		"like --lasting, but end the session after this `time` of inactivity: 30d, 12h or never; default: never")
	f.StringVar(&stores, "stores", "", "initial content as `JSON`: {store: {key: value}}; -: read it from standard input")
	conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}

// decodeStores decodes --stores. The values stay as they were typed.
func decodeStores(content []byte) (map[string]map[string]any, error) {
	var typed map[string]map[string]json.RawMessage
	if err := json.Unmarshal(content, &typed); err != nil {
		return nil, cli.Usagef("--stores: want JSON like {\"default\": {\"key\": \"value\"}}: %w",
			roomfile.ExplainDecoding(err))
	}
	stores := make(map[string]map[string]any, len(typed))
	for store, entries := range typed {
		stores[store] = make(map[string]any, len(entries))
		for key, value := range entries {
			stores[store][key] = value
		}
	}
	return stores, nil
}

// newRoomShow makes `room show`.
func newRoomShow(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "show ROOM",
		Short:   "Show a room's session, with its usage and limits",
		Example: `  conclave room show demo`,
		Args:    cobra.ExactArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			room, err := h.Room(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return conn.Print(cmd.OutOrStdout(), room, func(w io.Writer) { printRoom(w, room) })
		}),
	}
	conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}

// printRoom prints a session with its numbers and their limits.
func printRoom(w io.Writer, r *client.RoomInfo) {
	cli.Row(w, "room", r.Room)
	cli.Row(w, "session", r.Session)
	cli.Row(w, "started", r.StartedAt)
	cli.Row(w, "rev", r.Rev)
	cli.Row(w, "profile", r.Profile)
	cli.Row(w, "grace", millis(r.GraceMs))
	if r.Lasting {
		cli.Row(w, "lasting", "yes")
		cli.Row(w, "silence", cli.FormatSilence(millis(r.SilenceMs)))
		cli.Row(w, "silent since", cmp.Or(r.SilentSince, "in use"))
	} else {
		cli.Row(w, "linger", millis(r.LingerMs))
	}
	if r.IdleMs != 0 {
		cli.Row(w, "idle", millis(r.IdleMs))
	}
	if when := deletion(r); r.Lasting && r.EndsAt != "" {
		cli.Row(w, "deleted at", when)
	} else if when != "" {
		cli.Row(w, "deleted", when)
	}
	cli.Row(w)
	cli.Row(w, "", "NOW", "LIMIT")
	cli.Row(w, "peers", r.Counts.Peers, r.Limits.Peers)
	cli.Row(w, "stores", r.Counts.Stores, r.Limits.Stores)
	if roomfile.HasBackendLimits(r.Limits) {
		cli.Row(w, "keys", r.Counts.Keys, fmt.Sprintf("%d in all, for a backend", r.Limits.KeysPerStore))
	} else {
		cli.Row(w, "keys", r.Counts.Keys, fmt.Sprintf("%d a store", r.Limits.KeysPerStore))
	}
	cli.Row(w, "bytes", r.Counts.Bytes, r.Limits.SessionBytes)
	cli.Row(w, "locks", r.Counts.Locks, r.Limits.Locks)
	cli.Row(w, "writes", "", fmt.Sprintf("%d a second and peer, %d at once", r.Limits.WritesPerS, r.Limits.WritesBurst))
}

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// newRoomList makes `room list`.
func newRoomList(conn *cli.Connection) *cobra.Command {
	var prefix, order string
	var lasting, expiring bool
	var keys client.Filter
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the rooms with a live session",
		Example: `  conclave room list
  conclave room list --prefix acme/ --key price --key open`,
		Args: cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			if cmd.Flags().Changed("prefix") && prefix == "" { // as from a tenant's name that is not set
				return cli.Usagef("--prefix is empty; to list all rooms, leave it out")
			}
			lasting = lasting || expiring
			wanted := func(r client.RoomSummary) bool { return (r.Lasting || !lasting) && (r.SilenceMs != 0 || !expiring) }
			if cmd.Flags().Changed("key") || cmd.Flags().Changed("store") {
				if order != "" {
					return cli.Usagef("--sort is not possible with --key or --store")
				}
				return listRoomEntries(cmd, h, conn, prefix, keys, wanted)
			}
			if order != "" {
				if lasting {
					return cli.Usagef("--lasting and --sort exclude each other")
				}
				return listRoomsBy(cmd, h, conn, order, prefix)
			}
			all := client.RoomsPage{Rooms: []client.RoomSummary{}} // not nil: JSON says [] of none
			for room, err := range h.AllRooms(cmd.Context(), client.Prefix(prefix)) {
				if err != nil {
					return err
				}
				if wanted(room) {
					all.Rooms = append(all.Rooms, room)
				}
			}
			return conn.Print(cmd.OutOrStdout(), all, func(w io.Writer) {
				if lasting {
					printLasting(w, all.Rooms)
					return
				}
				if len(all.Rooms) > 0 {
					cli.Row(w, "ROOM", "PEERS", "STARTED", "SESSION")
				}
				for _, r := range all.Rooms {
					cli.Row(w, r.Room, r.Peers, r.StartedAt, r.Session)
				}
			})
		}),
	}
	cmd.Flags().StringVar(&prefix, "prefix", "", "list only rooms whose names begin with this prefix")
	cmd.Flags().StringVar(&order, "sort", "",
		"also show bytes and writes, and sort by this `column`: name, or peers, bytes or writes for the top 1000")
	cmd.Flags().StringArrayVar(&keys.Keys, "key", nil,
		"show this `key` of each room, or the keys with a prefix followed by *; may be repeated")
	cmd.Flags().StringVar(&keys.Store, "store", "", "`name` of the store of --key; alone, it shows all keys of that store")
	cmd.Flags().BoolVar(&lasting, "lasting", false, "list only persistent rooms, with the time of their last use")
	cmd.Flags().BoolVar(&expiring, "expiring", false,
		"like --lasting, but only those that inactivity deletes; room open ROOM --silence never keeps one")
	return cmd
}

// printLasting prints lasting rooms with their silence.
func printLasting(w io.Writer, rooms []client.RoomSummary) {
	if len(rooms) > 0 {
		cli.Row(w, "ROOM", "PEERS", "SILENT SINCE", "ENDS AFTER", "SESSION")
	}
	for _, r := range rooms {
		cli.Row(w, r.Room, r.Peers, cmp.Or(r.SilentSince, "in use"), cli.FormatSilence(millis(r.SilenceMs)), r.Session)
	}
}

// listRoomsBy lists rooms with their figures.
func listRoomsBy(cmd *cobra.Command, h *client.HTTP, conn *cli.Connection, order, prefix string) error {
	if err := checkOrder(order, "name", "peers", "bytes", "writes"); err != nil {
		return err
	}
	rooms, err := h.RoomsBy(cmd.Context(), order, client.Prefix(prefix))
	if err != nil {
		return err
	}
	return conn.Print(cmd.OutOrStdout(), client.RoomsPage{Rooms: rooms}, func(w io.Writer) {
		if len(rooms) > 0 {
			cli.Row(w, "ROOM", "PEERS", "BYTES", "WRITES/MIN", "STARTED", "SESSION")
		}
		for _, r := range rooms {
			cli.Row(w, r.Room, r.Peers, *cmp.Or(r.Bytes, new(0)), *cmp.Or(r.Writes, new(0)), r.StartedAt, r.Session)
		}
	})
}

// newRoomEnd makes `room end`.
func newRoomEnd(conn *cli.Connection) *cobra.Command {
	var session string
	cmd := &cobra.Command{
		Use:     "end ROOM",
		Short:   "End a room's session now, with its peers, entries and locks",
		Example: `  conclave room end demo`,
		Args:    cobra.ExactArgs(1),
		RunE: changesRooms(conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
			if err := h.EndRoom(cmd.Context(), args[0], withSession[client.RequestOption](session)...); err != nil {
				return err
			}
			answer := struct {
				Ended string `json:"ended"`
			}{args[0]}
			return conn.Print(cmd.OutOrStdout(), answer, func(w io.Writer) { cli.Row(w, "ended", args[0]) })
		}),
	}
	cmd.Flags().StringVar(&session, "session", "", "proceed only if this is the room's current `session`")
	conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}
