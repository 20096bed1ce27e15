package commands

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/roomfile"
)

// roomClient is the client of a command that changes rooms. Under conclave lock, each change names all locks of the
// job, and is applied only while they are held.
type roomClient struct {
	*client.HTTP
	held     grants
	unfenced *client.HTTP // for transactions that have the locks as their own conditions
}

// changesRooms is Connection.Call for a command that may change a room.
func changesRooms(
	conn *cli.Connection, f func(cmd *cobra.Command, h *roomClient, args []string) error,
) func(*cobra.Command, []string) error {
	return conn.CallWithConfig(func(cmd *cobra.Command, cfg client.Config, args []string) error {
		unfenced, err := cli.OpenHTTP(cfg)
		if err != nil {
			return err
		}
		defer unfenced.Close()
		h := &roomClient{HTTP: unfenced, unfenced: unfenced}
		h.held, err = inheritedGrants(cmd.Context(), unfenced)
		if err != nil {
			return err
		}
		if len(h.held) == 0 {
			return f(cmd, h, args)
		}
		for _, g := range h.held {
			cfg.Fences = append(cfg.Fences, g.asFence())
		}
		h.HTTP, err = cli.OpenHTTP(cfg)
		if err != nil {
			return err
		}
		defer h.Close()
		return h.held.explain(f(cmd, h, args))
	})
}

// guard returns the locks as conditions of a transaction by this owner, which defaults to that of the locks. Clusters
// take those even before their upgrade is finished. Without locks, or with one of another owner, the result is empty.
func (h *roomClient) guard(owner string) roomfile.Guard {
	guard := roomfile.Guard{Client: h.unfenced, Owner: owner}
	for _, g := range h.held {
		guard.Owner = cmp.Or(guard.Owner, g.owner)
		if g.owner != guard.Owner {
			return roomfile.Guard{}
		}
		guard.Held = append(guard.Held, g.asFence())
	}
	return guard
}

// explain says how to do without the locks, if one of them is the reason for a refusal.
func (all grants) explain(err error) error {
	no, ok := errors.AsType[*wire.Error](err)
	if !ok {
		return err
	}
	for _, g := range all {
		inRoom := no.Details["room"] == g.room
		if no.Code == wire.StaleFence && inRoom && no.Details["key"] == g.key ||
			no.Code == wire.Forbidden && (inRoom || no.Details["action"] == "other_rooms") {
			no.Message += fmt.Sprintf(". This command runs under conclave lock %s; to do without its locks, unset %s",
				cli.ShellWords(g.room, g.key), cli.HeldVariable)
			break
		}
	}
	return err
}
