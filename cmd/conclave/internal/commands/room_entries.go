package commands

import (
	"io"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// listRoomEntries lists rooms with some of their entries, one on each line.
func listRoomEntries(
	cmd *cobra.Command, h *client.HTTP, conn *cli.Connection, prefix string, keys client.Filter,
	wanted func(client.RoomSummary) bool,
) error {
	rooms := h.AllRoomsWith(cmd.Context(), keys)
	if prefix != "" {
		rooms = h.RoomsWith(cmd.Context(), prefix, keys)
	}
	all := wire.RoomsEntries{Rooms: []client.RoomEntries{}} // not nil: JSON says [] of none
	for room, err := range rooms {
		if err != nil {
			return err
		}
		if wanted(room.RoomSummary) {
			all.Rooms = append(all.Rooms, room)
		}
	}
	return conn.Print(cmd.OutOrStdout(), all, func(w io.Writer) {
		if len(all.Rooms) > 0 {
			cli.Row(w, "ROOM", "KEY", "VALUE")
		}
		for _, r := range all.Rooms {
			if len(r.Entries) == 0 {
				cli.Row(w, r.Room, "-", "-")
			}
			for _, e := range r.Entries {
				cli.Row(w, r.Room, e.Key, shorten(e.Value))
			}
		}
	})
}
