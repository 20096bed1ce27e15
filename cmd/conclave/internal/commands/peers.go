package commands

import (
	"context"
	"errors"
	"io"
	"slices"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"

	"github.com/spf13/cobra"
)

// peerActions has the number of arguments that `peers` takes with each action.
var peerActions = map[string]int{"remove": 3, "barred": 2, "unbar": 3, "message": 5}

// newPeers makes `conclave peers`.
func newPeers() *cobra.Command {
	var (
		conn cli.Connection
		text bool
	)
	cmd := &cobra.Command{
		Use:   "peers ROOM [remove PEER | barred | unbar USER | message PEER TOPIC DATA]",
		Short: "List the peers of a room, remove a peer, or send it a message",
		Long: `List the peers of a room, with each peer's id in your app (ref) and the data that it
joined with. A detached peer has lost its connection and may still reconnect.

remove disconnects a peer and bans its user until the session ends, or for 24 hours in
a persistent room. Removing a backend's peer bans nobody.
barred lists the banned users, and unbar lifts a ban.
message sends JSON to one peer, like conclave send.`,
		Example: `  conclave peers demo`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 || len(args) > 1 && len(args) != peerActions[args[1]] {
				return errors.New("want ROOM, alone or before remove PEER, barred, unbar USER, or message PEER TOPIC DATA, " +
					"as in: conclave peers demo")
			}
			return nil
		},
		RunE: changesRooms(&conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
			ctx, room := cmd.Context(), args[0]
			switch {
			case len(args) == 1:
				return listPeers(cmd, h.HTTP, &conn, room)
			case args[1] == "remove":
				return conn.PrintDone(cmd, "removed", args[2], h.RemovePeer(ctx, room, args[2]))
			case args[1] == "barred":
				return listBans(cmd, h.HTTP, &conn, room)
			case args[1] == "unbar":
				return conn.PrintDone(cmd, "unbarred", args[2], h.Unbar(ctx, room, args[2]))
			}
			data, err := Argument(args[4], text, cmd.InOrStdin())
			if err != nil {
				return err
			}
			if _, err := h.Peer(ctx, room, args[2]); err != nil { // a message to nobody would be no error
				return err
			}
			_, err = h.Send(ctx, room, args[3], data, client.ToPeers(args[2]))
			return conn.PrintDone(cmd, "sent", args[2], err)
		}),
	}
	conn.Flags(cmd)
	cmd.Flags().BoolVar(&text, "string", false, "with message: treat DATA as a plain string instead of JSON")
	conn.Completes(cmd, cli.CompleteRooms, cli.CompleteWords("remove", "barred", "unbar", "message"),
		func(ctx context.Context, h *client.HTTP, line cli.CommandLine) ([]string, error) {
			if line.Args[1] == "barred" || line.Args[1] == "unbar" {
				return nil, nil
			}
			return cli.CompletePeers(ctx, h, line)
		})
	return cmd
}

func listPeers(cmd *cobra.Command, h *client.HTTP, conn *cli.Connection, room string) error {
	peers, err := h.Peers(cmd.Context(), room)
	if err != nil {
		return err
	}
	answer := struct {
		Peers []wire.Peer `json:"peers"`
	}{peers}
	users := slices.ContainsFunc(peers, func(p wire.Peer) bool { return p.User != "" })
	return conn.Print(cmd.OutOrStdout(), answer, func(w io.Writer) {
		line := func(cells ...any) {
			if !users { // there are none without tokens
				cells = cells[:len(cells)-1]
			}
			cli.Row(w, cells...)
		}
		if len(peers) > 0 {
			line("PEER", "NAME", "REF", "ROLE", "STATE", "JOINED", "DATA", "USER")
		}
		for _, p := range peers {
			line(p.Peer, cli.Cell(p.Name), cli.Cell(p.Ref), cli.Cell(p.Role), p.State, p.JoinedAt,
				cli.Cell(shorten(p.Data)), cli.Cell(p.User))
		}
	})
}
