package commands

import (
	"bytes"
	"context"
	"io"
	"iter"
	"strings"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/plainjson"
)

// watchedRooms are the flags with which `watch` follows many rooms.
type watchedRooms struct {
	prefix string
	all    bool
}

func (r *watchedRooms) many() bool { return r.all || r.prefix != "" }

func (r *watchedRooms) checkArgs(cmd *cobra.Command, args []string) error {
	switch hasPrefix := cmd.Flags().Changed("prefix"); {
	case hasPrefix && r.all:
		return cli.Usagef("--prefix and --all-rooms exclude each other")
	case hasPrefix && r.prefix == "":
		return cli.Usagef("--prefix is empty; to watch all rooms, use --all-rooms")
	case r.many() && len(args) > 0:
		return cli.Usagef("--prefix and --all-rooms select rooms, in place of ROOM; name their keys with --key. " +
			"To watch a prefix of keys, end it with *, as in: conclave watch demo 'poll/*'")
	case r.many():
		return nil
	}
	return cobra.MinimumNArgs(1)(cmd, args)
}

// split returns the room among the arguments, if one room is watched, and the keys.
func (r *watchedRooms) split(args []string) (room string, keys []string) {
	if r.many() {
		return "", nil
	}
	return args[0], args[1:]
}

func (r *watchedRooms) watch(ctx context.Context, h *client.HTTP, f client.Filter) iter.Seq2[client.RoomUpdate, error] {
	if r.all {
		return h.WatchAllRooms(ctx, f)
	}
	return h.WatchRooms(ctx, r.prefix, f)
}

// followRooms is follow for many rooms.
func followRooms(updates iter.Seq2[client.RoomUpdate, error], conn *cli.Connection, w io.Writer, count int) error {
	seen := 0
	for u, err := range updates {
		if err != nil {
			return err
		}
		if count > 0 {
			u.Events = u.Events[:min(len(u.Events), count-seen)]
		}
		seen += len(u.Events)
		if err := printRoomUpdate(w, &u, conn.AsJSON); err != nil || count > 0 && seen == count {
			return err
		}
	}
	return nil
}

// printRoomUpdate is printUpdate with the room in each line.
func printRoomUpdate(w io.Writer, u *client.RoomUpdate, asJSON bool) error {
	switch {
	case asJSON:
		return plainjson.WriteLine(w, struct {
			wire.PrefixFrame
			Session string `json:"session,omitempty"`
			Ended   bool   `json:"ended,omitempty"`
		}{wire.PrefixFrame{
			Room: u.Room, Reset: u.Reset, Snapshot: u.Snapshot, Events: u.Events, Synced: u.Synced, Rev: u.Rev,
			Missed: u.Missed,
		}, u.Session, u.Ended})
	case u.Synced:
		cli.PrintLine(w, "%-16s %-8d synced", "-", u.Rev)
	case u.Missed:
		cli.PrintLine(w, "%-16s %-8s missed   events of sessions that have ended", "-", "-")
	case u.Ended:
		cli.PrintLine(w, "%-16s %-8s gone     session %s", u.Room, "-", u.Session)
	default:
		var lines bytes.Buffer
		if err := printUpdate(&lines, &u.Update, false); err != nil {
			return err
		}
		for line := range strings.Lines(lines.String()) {
			cli.PrintLine(w, "%-16s %s", u.Room, strings.TrimSuffix(line, "\n"))
		}
	}
	return nil
}
